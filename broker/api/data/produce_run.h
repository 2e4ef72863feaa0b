#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "broker/api/data/produce_batch.h"
#include "broker/api/data/produce_results.h"
#include "broker/api/loop_tools.h"
#include "broker/api/node.h"
#include "broker/api/request.h"
#include "broker/partition/produce_appender.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/recycled.h"
#include "protocol/base/recycled_memory.h"
#include "protocol/messages/00_produce.h"
#include "storage/batches/batch_loan.h"

namespace braid::broker {

/// A Produce request from its decoding until its batches are appended. The steps are validate(), for a request with a
/// transactional id verify_transaction(), and append(), which passes the response on to a PendingProduce.
///
/// It borrows only the request's frame, and only until take_frame(). One thread at a time.
class ProduceRun final : public RoomWaiter, public Recycled {
 public:
  /// Whether the state of a run for this request stays within the per-request memory limit.
  static bool fits_in_memory(const protocol::ProduceRequest& request);

  /// Looks up and authorizes the request's topics, and takes its promise.
  ProduceRun(const RequestContext& context, const protocol::ProduceRequest& request);

  /// Call it before the handler returns, if the run outlives it.
  void take_frame(const RequestContext& context);
  /// Any thread. Returns false if it has closed the connection, because the errors exceed the per-request limit.
  bool validate(LoopTools& tools, const Permissions& permissions);
  /// Lane only.
  boost::asio::awaitable<void> verify_transaction();
  /// Returns false and changes nothing if a log has no space now. Lane only.
  bool append();

  Node& node() const { return node_; }
  bool has_transactional_id() const { return transactional_id_.has_value(); }
  /// Whether a compressed batch is so large that its validation would hold up an event loop.
  bool needs_worker() const;
  /// Without the frame.
  std::size_t memory_bytes() const;

  StoreMask stores() const override;
  bool try_again() override { return append(); }
  bool needs_space() const override;

 private:
  void add_batches(const RequestContext& context, const protocol::ProduceRequest::TopicProduceData& topic);
  bool is_transaction_authorized(const Permissions& permissions) const;
  Acks required_acks() const;
  Partition* find_partition(const ProduceBatch& batch) const;
  void append_batch(ProduceBatch& batch, ProduceAppender& appender);
  std::optional<protocol::Instant> response_deadline() const;

  Node& node_;
  const std::shared_ptr<const MetadataImage> image_;
  const protocol::WallTime received_at_;
  const std::int16_t version_;
  const std::int16_t acks_;
  const std::chrono::milliseconds timeout_;
  const std::optional<std::string> transactional_id_;
  const bool is_from_admin_client_;
  std::shared_ptr<ProduceBacklog> backlog_;
  ProduceResults results_;
  protocol::RecycledVector<ProduceBatch> batches_;  // one for each result
  storage::BatchLoan loan_;                         // set by take_frame()
};

}  // namespace braid::broker
