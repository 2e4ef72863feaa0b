#include "tools/rebalance/plan/move.h"

namespace braid::rebalance {

BrokerIds Move::receivers() const {
  BrokerIds ids = without(to, from);
  for (const DirectoryMove& each : directories)
    if (!has(ids, each.broker)) ids.push_back(each.broker);
  return ids;
}

std::vector<Move> running_moves(const ClusterState& state) {
  std::vector<Move> moves;
  for (const auto& [name, topic] : state.topics) {
    for (std::size_t index = 0; index < topic.partitions.size(); ++index) {
      const PartitionState& partition = topic.partitions[index];
      if (!partition.is_moving()) continue;
      Move& move = moves.emplace_back(Move{.partition = {name, static_cast<std::int32_t>(index)},
                                           .topic_id = topic.id,
                                           .from = partition.original(),
                                           .to = partition.target(),
                                           .partition_bytes = partition.bytes(),
                                           .running = true});
      for (const StoredReplica& stored : partition.stored)
        if (!stored.future_directory.empty() && has(move.to, stored.broker))
          move.directories.push_back({stored.broker, stored.directory, stored.future_directory});
    }
  }
  return moves;
}

}  // namespace braid::rebalance
