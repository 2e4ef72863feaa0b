#include "broker/api/held_reply.h"

#include <memory>
#include <utility>

namespace braid::broker {

void HeldReply::acknowledged(bool reached) {
  all_reached_ = all_reached_ && reached;
  if (--left_ > 0) return;
  const std::unique_ptr<HeldReply> self(this);
  if (answered_) return;
  promise_.complete(all_reached_ ? std::move(reply_) : instead_.when_lost(head_, reply_));
}

void HeldReply::disk_is_full() {
  if (!std::exchange(answered_, true)) promise_.complete(instead_.when_lost(head_, reply_));
}

void HeldReply::passed() {
  if (std::exchange(answered_, true)) return;
  promise_.complete(instead_.when_late(head_, reply_));
}

}  // namespace braid::broker
