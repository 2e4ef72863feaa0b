#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/directories/disks/directory_survey.h"
#include "protocol/records/record_batch.h"
#include "storage/inspect/inspect.h"

namespace braid::broker {

/// Records that a data directory keeps but that are not served.
struct SetAsideRecords {
  enum class Kind : std::uint8_t {
    kFile,     // a file below discarded/
    kUnknown,  // a partition in the log that the metadata directory does not know
    kSpare,    // a second copy in the log, which the broker has not compared or saved yet
  };

  std::string id = {};  // for the operator; it stays the same while the records do
  Kind kind = Kind::kFile;
  std::string directory = {};
  std::string file = {};  // in the shard's directory
  std::string topic = {};
  std::string topic_id = {};
  std::int32_t partition = 0;
  storage::Offset start = {};
  storage::Offset end = {};
  std::int64_t bytes = 0;
};

/// Reads the directories without a lock. Partitions in the log are found only if the metadata directory is among them.
std::vector<SetAsideRecords> list_set_aside(const std::vector<SurveyedDirectory>& directories,
                                            storage::InspectOutput& out);

using BatchVisitor = std::function<protocol::Result<void>(const protocol::RecordBatch&)>;
/// Passes each batch to `visit`, and shows progress. Errors become findings.
void scan_set_aside(const SetAsideRecords& records, storage::InspectOutput& out, const BatchVisitor& visit);

}  // namespace braid::broker
