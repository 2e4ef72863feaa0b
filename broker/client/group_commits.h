#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/client/cluster.h"

namespace braid::client {

struct GroupCommit {
  std::string topic = {};
  std::int32_t partition = 0;
  std::int64_t offset = -1;
  std::string metadata = {};
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
};

/// One OffsetFetch request for all commits of a group. With `require_stable`, a commit that an open transaction may
/// replace has the error UNSTABLE_OFFSET_COMMIT.
Outcome<std::vector<GroupCommit>> fetch_commits_on(Connection& coordinator, const std::string& group,
                                                   bool require_stable, const Deadline& deadline);

}  // namespace braid::client
