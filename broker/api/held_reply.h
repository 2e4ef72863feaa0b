#pragma once

#include <cstddef>

#include "broker/api/request.h"
#include "broker/partition/ack_queue.h"
#include "broker/partition/deadlines.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

/// A finished answer that is held back until the log is as durable as it must be: nothing of its request has to live as
/// long as the disk takes. The lane's.
class HeldReply final : public AckWaiter, public Deadline {
 public:
  /// What is told instead.
  struct Instead {
    Completion (*when_lost)(const ReplyHead& head, const Reply& reply);  // the store has failed or the disk is full
    Reply (*when_late)(const ReplyHead& head, const Reply& reply);       // its deadline has passed; what it tells may
                                                                         // become durable all the same
  };

  /// One that ends itself when it was acknowledged `waits` times: the caller lets it wait at so many places. A deadline
  /// is set before that. `instead` outlives it.
  static HeldReply& hold(ReplyPromise promise, const ReplyHead& head, Reply reply, const Instead& instead, int waits) {
    return *new HeldReply(std::move(promise), head, std::move(reply), instead, waits);
  }

  // One comes and goes with each request.
  static void* operator new(std::size_t bytes) { return protocol::take_recycled(bytes); }
  static void operator delete(void* block, std::size_t bytes) noexcept { protocol::give_recycled(block, bytes); }

  void acknowledged(bool reached) override;
  void passed() override;
  void disk_is_full() override;

 private:
  HeldReply(ReplyPromise promise, const ReplyHead& head, Reply reply, const Instead& instead, int waits)
      : promise_(std::move(promise)), head_(head), reply_(std::move(reply)), instead_(instead), left_(waits) {}

  ReplyPromise promise_;
  const ReplyHead head_;
  Reply reply_;
  const Instead& instead_;
  int left_;
  bool all_reached_ = true;
  bool answered_ = false;  // too late for what the log says
};

}  // namespace braid::broker
