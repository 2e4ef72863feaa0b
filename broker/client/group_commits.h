#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "broker/client/cluster.h"

namespace braid::client {

/// A committed offset, or the start offset of a share group. The latter is -1 until the group has stored one.
struct GroupCommit {
  std::string topic = {};
  std::int32_t partition = 0;
  std::int64_t offset = -1;
  std::string metadata = {};
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::int64_t lag = -1;  // only of a share group, if the broker knows it
};
using GroupCommits = Outcome<std::vector<GroupCommit>>;

struct GroupToFetch {
  std::string id = {};
  bool is_share = false;
};

/// All offsets of each group, in order, and none for a group that does not exist. It makes one attempt. With any
/// version of Kafka that takes two round trips, and one more for each coordinator and kind of group.
///
/// With `require_stable`, a commit that an open transaction may replace has the error UNSTABLE_OFFSET_COMMIT.
std::vector<GroupCommits> fetch_group_commits(Cluster& cluster, std::span<const GroupToFetch> groups,
                                              bool require_stable, const Deadline& deadline);

/// The same with retries until the deadline. The error of a partition is that of its group.
ResultsByName<std::vector<GroupCommit>> load_group_commits(Cluster& cluster, std::span<const GroupToFetch> groups,
                                                           const Deadline& deadline);

}  // namespace braid::client
