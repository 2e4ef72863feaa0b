#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/client/offsets.h"
#include "tools/cli/client/record_selection.h"
#include "tools/cli/client/record_text.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

struct ConsumeOptions {
  std::vector<std::string> topics;
  RecordConditions conditions;
  std::optional<std::int32_t> partition;
  bool follow = false;
  bool waits_for_topic = false;
  bool joins_group = false;  // it then reads only the partitions that `group` assigns to it
  bool prints_count = false;
  std::optional<std::int64_t> idle_timeout_ms;
  std::int64_t records_max = INT64_MAX;
  bool read_committed = true;
  std::vector<RecordField> fields{RecordField::kValue};
  std::optional<std::string> separator;  // the default is a tab
  std::optional<RecordFormat> format;    // replaces the fields
  bool has_iso_times = false;

  // Where to start: at the offset that `group` has committed, else at `offset`, else at `timestamp`.
  std::optional<std::string> group;
  std::optional<std::int64_t> offset;
  std::int64_t timestamp = client::kEarliest;

  std::optional<std::int64_t> last;   // skips all but this many of each topic's newest records
  std::optional<std::int64_t> until;  // each partition ends before its first later record
};

/// `braid topic consume`. An offset is committed only after its record was written to standard output.
Outcome<> run_topic_consume(ClientSession& session, const ConsumeOptions& options);

}  // namespace braid::broker
