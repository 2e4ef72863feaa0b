#include "broker/partition/read/remote_turns.h"

#include <optional>

#include "broker/partition/read/remote_reader.h"

namespace braid::broker {

void RemoteTurns::consider_tiered(const Partition& partition, const storage::ReadRequest& request) {
  const std::optional<OverdueRead> overdue = registry_.remote_reader()->find_overdue(partition, request.from);
  if (!overdue) return;
  const Turn turn{partition.topic().id, partition.place().index, request, overdue->deadline, overdue->turn_at};
  if (turns_.size() < 2) {
    turns_.push_back(turn);
  } else if (turn.previous_at < turns_.back().previous_at) {
    turns_.back() = turn;
  }
}

boost::asio::awaitable<void> RemoteTurns::wait() {
  for (const Turn& turn : turns_) {
    Partition* const partition = registry_.find(turn.topic, turn.partition);
    if (partition != nullptr) co_await registry_.remote_reader()->load_overdue(*partition, turn.request, turn.deadline);
  }
}

}  // namespace braid::broker
