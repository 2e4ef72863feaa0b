#include "broker/directories/placement/pending_replicas.h"

#include <chrono>
#include <utility>

#include "broker/partition/replication_hooks.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"

namespace braid::broker {

boost::asio::awaitable<void> yield_between_rounds(const ReplicationHooks* replication) {
  constexpr std::chrono::milliseconds kPause{1};
  constexpr int kPausesMax = 100;  // the rounds must go on while a stream resets many logs
  co_await yield_to_own_loop();
  for (int pauses = 0; replication != nullptr && replication->is_behind() && pauses < kPausesMax; ++pauses)
    co_await delay(kPause);
}

void PendingReplicas::add(const PartitionName& key) {
  if (next_.size() == next_.capacity()) {  // repetitions must not pile up while a round waits
    make_distinct(next_);
    next_.reserve(2 * next_.size());
  }
  next_.push_back(key);
}

std::vector<PartitionName> PendingReplicas::take() {
  make_distinct(next_);
  return std::exchange(next_, {});
}

bool PendingReplicas::add_or_defer(const std::vector<PartitionName>& keys) {
  if (!backlog_.empty() || keys.size() > kPerRoundMax) {
    backlog_.insert(backlog_.end(), keys.begin(), keys.end());
    return false;
  }
  for (const PartitionName& key : keys) add(key);
  return true;
}

void PendingReplicas::admit(std::size_t count) {
  for (; count > 0 && !backlog_.empty(); --count) {
    add(backlog_.front());
    backlog_.pop_front();
  }
}

}  // namespace braid::broker
