#include "broker/partition/partition.h"

#include <algorithm>

#include "broker/partition/partition_errc.h"

namespace braid::broker {

void Partition::raise_high_watermark(storage::Offset end, std::size_t bytes) {
  // Where the topic has stopped waiting for syncs, what still waits for one became visible with what came behind it.
  high_watermark_ = std::max(high_watermark_, end);
  if (!producers_.empty()) {
    const auto unstable = producers_.first_unstable_offset();
    producers_.commit(high_watermark_);
    if (producers_.first_unstable_offset() != unstable) bytes = 0;  // a whole transaction has become readable
  }
  for (auto next = followers_.begin(); next != followers_.end();) (next++)->partition_changed(bytes);
}

protocol::Result<void> Partition::check_leader_epoch(std::int32_t known) const {
  constexpr std::int32_t kNotChecked = -1;
  if (known == kNotChecked || known == leader_epoch_.value) return protocol::ok();
  return make_error_code(known < leader_epoch_.value ? PartitionErrc::fenced_leader_epoch
                                                     : PartitionErrc::unknown_leader_epoch);
}

storage::Offset Partition::last_stable_offset() const {
  return std::min(high_watermark_, producers_.first_unstable_offset().value_or(high_watermark_));
}

void Partition::changed() {
  for (auto next = followers_.begin(); next != followers_.end();) (next++)->partition_changed(0);
}

void Partition::removed() {
  UnkeptHook::unlink();
  while (!followers_.empty()) {
    Follower& follower = followers_.front();
    followers_.pop_front();
    follower.partition_removed();
  }
}

}  // namespace braid::broker
