#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/client/offsets.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

struct ResetOffsetsOptions {
  struct Topic {
    std::string name;
    std::optional<std::vector<std::int32_t>> partitions;  // none: all
  };

  std::string group;
  std::vector<Topic> topics;  // empty: the partitions for which the group has offsets
  bool execute = false;

  // The new offset: `offset`, else the committed one plus `shift`, else the one at `timestamp`.
  std::optional<std::int64_t> offset;
  std::optional<std::int64_t> shift;
  std::int64_t timestamp = client::kLatest;
};

/// `braid group reset-offsets`. An offset outside a partition becomes its start or end.
Outcome<> run_group_reset_offsets(ClientSession& session, const ResetOffsetsOptions& options);

}  // namespace braid::broker
