#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/api/node.h"
#include "broker/share/members/share_group.h"

namespace braid::broker {

/// How far a share group has come in one partition. Offsets and the lag are -1 where they are unknown.
struct ShareProgress {
  std::string topic = {};
  protocol::Uuid topic_id = {};  // unset if the topic does not exist
  std::int32_t partition = 0;
  std::int64_t start_offset = -1;
  std::int32_t leader_epoch = 0;
  std::int64_t end_offset = -1;
  std::int64_t lag = -1;
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::optional<std::int64_t> shown_lag = {};  // by share_lag(); `lag` follows Kafka's protocol instead
};

/// One entry for each initialized partition of the group, to be filled in by load_share_progress().
std::vector<ShareProgress> initialized_partitions(const ShareGroup& group);

/// Asks the share coordinators and the partitions' leaders about the entries that have a topic id and no error. Lane.
/// Without a deadline, it waits for the coordinators as long as a write does.
boost::asio::awaitable<void> load_share_progress(const Node& node, std::string_view group_id,
                                                 std::vector<ShareProgress>& partitions,
                                                 std::optional<protocol::Instant> deadline = std::nullopt);

}  // namespace braid::broker
