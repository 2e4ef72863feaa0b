#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/client/offsets.h"
#include "tools/cli/admin/change_plan.h"
#include "tools/cli/client/reset_offsets.h"

namespace braid::broker {

struct DeleteRecordsOptions {
  std::string topic;
  std::set<std::int32_t> partitions;  // empty: all
  // The first record to keep: the one at `offset`, else the first at or after `timestamp`.
  std::optional<std::int64_t> offset;
  std::int64_t timestamp = client::kLatest;
  ChangeMode mode = ChangeMode::kDryRun;
};

/// `braid topic delete-records`. An offset beyond the end of a partition fails for that partition.
Outcome<> run_topic_delete_records(ClientSession& session, const DeleteRecordsOptions& options);

struct DeleteOffsetsOptions {
  std::string group;
  std::vector<ResetOffsetsOptions::Topic> topics;  // empty: all in which the group has offsets
  ChangeMode mode = ChangeMode::kDryRun;
};

/// `braid group delete-offsets`. A share group's offsets can be deleted only for whole topics.
Outcome<> run_group_delete_offsets(ClientSession& session, const DeleteOffsetsOptions& options);

}  // namespace braid::broker
