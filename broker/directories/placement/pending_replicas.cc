#include "broker/directories/placement/pending_replicas.h"

#include <utility>

namespace braid::broker {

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

void PendingReplicas::admit(std::size_t count) {
  for (; count > 0 && !backlog_.empty(); --count) {
    add(backlog_.front());
    backlog_.pop_front();
  }
}

}  // namespace braid::broker
