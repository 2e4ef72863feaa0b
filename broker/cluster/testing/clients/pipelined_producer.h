#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/testing/clients/network_client.h"
#include "protocol/messages/entity.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

struct ProducerSession {
  protocol::ProducerId id{-1};
  std::int16_t epoch = -1;
  std::optional<std::string> transactional_id = {};
  std::int16_t produce_version = 12;  // from 12 on, Produce adds a partition to the transaction
};

/// The idempotent sender of the Java producer, for one topic and one epoch. It keeps five requests in flight to each
/// leader, retries batches in order until the delivery timeout, and records each acknowledgement in the history.
class PipelinedProducer {
 public:
  /// The client must outlive this object, and must not be polled after it is destroyed with batches pending.
  PipelinedProducer(NetworkClient& client, std::string topic, ProducerSession session);

  /// Queues a batch of one record, and returns its serial number.
  std::uint64_t append(std::int32_t partition, std::shared_ptr<const SeenTransaction> transaction = nullptr);
  /// Sends what it may, and waits for up to `duration` until something happens.
  void poll(std::chrono::nanoseconds duration);
  /// Polls until all batches are acknowledged, or the producer has failed. Returns error().
  protocol::ErrorCode flush();

  std::size_t pending_count(std::int32_t partition) { return queues_[partition].batches.size(); }
  std::int32_t acknowledged_count(std::int32_t partition) { return queues_[partition].acknowledged_end; }
  /// The first fatal error. REQUEST_TIMED_OUT stands for the delivery timeout.
  protocol::ErrorCode error() const { return error_; }

 private:
  struct Batch {
    NamedPartition partition;
    std::uint64_t serial = 0;
    std::int32_t sequence = 0;
    protocol::Bytes bytes;
    std::shared_ptr<const SeenTransaction> transaction;
    protocol::Instant created_at;
    std::optional<protocol::Instant> sent_at = {};  // of the last attempt
    std::int32_t leader_epoch = -1;                 // likewise
    bool is_in_flight = false;
    protocol::Instant retry_at = {};
    Backoff retries{kClientBackoffMin, kClientBackoffMax};
  };
  using Batches = std::vector<std::shared_ptr<Batch>>;
  struct BatchResult {
    protocol::ErrorCode error_code = protocol::ErrorCode::kNone;
    std::int64_t base_offset = -1;
    KnownLeader current_leader;
  };
  struct Queue {
    std::deque<std::shared_ptr<Batch>> batches;  // not acknowledged yet, by sequence
    std::int32_t next_sequence = 0;
    std::int32_t acknowledged_end = 0;  // after the highest acknowledged sequence
  };

  static std::shared_ptr<Batch> next_to_send(const Queue& queue, KnownLeader leader);
  bool send_round();
  void send(HostId broker, const Batches& batches);
  void complete(const std::shared_ptr<Batch>& batch, const BatchResult& result);

  NetworkClient& client_;
  const std::string topic_;
  const ProducerSession session_;
  std::map<std::int32_t, Queue> queues_;
  protocol::ErrorCode error_ = protocol::ErrorCode::kNone;
};

}  // namespace braid::broker
