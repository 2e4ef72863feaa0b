#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

#include "broker/api/request.h"
#include "broker/api/topic_results.h"
#include "protocol/base/arena.h"
#include "protocol/messages/00_produce.h"

namespace braid::broker {

using PartitionProduceResult = protocol::ProduceResponse::PartitionProduceResponse;

/// The response to a Produce request before it is encoded: a result for each partition. It borrows nothing from the
/// request, and moving it leaves pointers to the results valid. One thread at a time.
class ProduceResults {
 public:
  /// Takes the request's promise. Every result begins without an error.
  ProduceResults(const RequestContext& context, const protocol::ProduceRequest& request);

  /// In the order of the request.
  std::span<PartitionProduceResult> partitions() { return results_.partitions(); }
  /// Memory for error messages and record errors, which lives as long as the results.
  protocol::Arena& error_details();
  /// Whether the error details have exceeded the per-request limit, so that some are missing.
  bool is_too_large() const { return error_details_ != nullptr && error_details_->exhausted(); }
  std::size_t memory_bytes() const;

  // Exactly one of the following functions completes the request.

  /// Encodes and sends the response. Lane only.
  void send(const Node& node);
  /// For acks=0, which has no response. An error closes the connection, because that is all the producer can notice.
  void complete_without_response();
  /// Closes the connection.
  void reject_as_too_large();

 private:
  ReplyPromise promise_;
  ReplyHead head_;
  std::string_view listener_;  // owned by the broker
  TopicResults<protocol::ProduceResponse::TopicProduceResponse, PartitionProduceResult> results_;
  std::unique_ptr<protocol::Arena> error_details_;  // created by the first error that needs it
};

}  // namespace braid::broker
