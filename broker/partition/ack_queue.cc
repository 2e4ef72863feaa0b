#include "broker/partition/ack_queue.h"

#include "protocol/base/check.h"

namespace braid::broker {

void AckQueue::push(const Entry& entry) {
  protocol::check(entries_.empty() || entries_.back().position <= entry.position,
                  "what waits for the log is queued in its order");
  if (entries_.full()) entries_.set_capacity(2 * entries_.capacity());
  entries_.push_back(entry);
}

bool AckQueue::pop(storage::LogPosition reached, Entry& out) {
  return !entries_.empty() && entries_.front().position <= reached && pop_any(out);
}

void AckQueue::report_full_disk() {
  // By index, because a waiter may push further entries.
  for (std::size_t i = 0; i < entries_.size(); ++i)
    if (entries_[i].waiter != nullptr) entries_[i].waiter->disk_is_full();
}

bool AckQueue::pop_any(Entry& out) {
  if (entries_.empty()) return false;
  out = entries_.front();
  entries_.pop_front();
  return true;
}

}  // namespace braid::broker
