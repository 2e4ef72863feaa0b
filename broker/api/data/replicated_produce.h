#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "broker/api/data/produce_run.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

/// Holds a Produce response until other replicas have its batches. Unlike with a HeldReply, each partition succeeds or
/// fails on its own. It lives on the lane and deletes itself.
class ReplicatedProduce final : private AckWaiter, private Deadline {
 public:
  struct Response {
    ReplyPromise promise;
    ReplyHead head;
    Reply reply;                // as if all waits succeed
    std::string_view listener;  // outlives the request
  };

  /// `parts` are in the order of the response. Call it in the job that appended them.
  static void hold(Node& node, Response response, std::span<const ProducePart> parts, const ProduceAppender& appender,
                   protocol::Instant deadline);

 private:
  struct PartWait final : CommitWaiter {
    void committed(const boost::system::error_code& outcome) override;

    ReplicatedProduce* owner = nullptr;  // null if the part waits only for the local log
    protocol::ErrorCode error = protocol::ErrorCode::kRequestTimedOut;
  };

  ReplicatedProduce(Node& node, Response response, std::size_t part_count);

  void acknowledged(bool reached) override;
  void disk_is_full() override;
  void passed() override;
  void advance();
  Reply final_reply();

  Node& node_;
  Response response_;
  protocol::RecycledVector<PartWait> parts_;
  std::size_t commits_left_ = 0;
  int local_waits_left_ = 0;
  bool store_failed_ = false;
  bool answered_ = false;
};

}  // namespace braid::broker
