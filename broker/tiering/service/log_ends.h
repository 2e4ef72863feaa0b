#pragma once

#include <optional>
#include <vector>
#include "broker/peer/leader_offsets.h"
#include "broker/tiering/service/offset_checkpoints.h"
#include "broker/tiering/service/tiering_context.h"

namespace braid::broker {

/// The ends of all partitions in the cluster that have records to upload. Nothing if one has no leader that responds.
boost::asio::awaitable<std::optional<std::vector<LogEnd>>> load_log_ends(TieringContext& context, Peers& peers);

/// Whether the bucket has the partition up to there, or the topic is no longer uploaded.
bool is_uploaded(const MetadataImage& image, const LogEnd& log_end);

}  // namespace braid::broker
