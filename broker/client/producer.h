#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/client/cluster.h"
#include "protocol/records/codec.h"
#include "protocol/records/compression.h"

namespace braid::client {

struct ProducerOptions {
  std::string topic = {};
  std::optional<std::int32_t> partition = {};                     // none: by key
  std::vector<std::pair<std::string, std::string>> headers = {};  // of every record
  protocol::Codec codec = protocol::Codec::kNone;
};

struct OutgoingRecord {
  std::optional<std::string> key = {};
  std::optional<std::string> value = {};
  std::vector<std::pair<std::string, std::optional<std::string>>> headers = {};  // before those of every record
  std::optional<std::int64_t> timestamp = {};                                    // none: now
  std::optional<std::int32_t> partition = {};  // it must exist; that of the options takes precedence
};

/// An idempotent producer for one topic, with acks=all: a retry neither duplicates nor reorders records. Keys map to
/// partitions as in Kafka's Java producer. Records without a key stay on one partition until the next flush.
class Producer {
 public:
  /// The cluster must outlive this object.
  Producer(Cluster& cluster, ProducerOptions options) : cluster_(cluster), options_(std::move(options)) {}

  /// Finds the topic, which the broker may auto-create, and gets a producer id. Must succeed before any other call.
  Outcome<> start(const Deadline& deadline);
  std::int32_t partition_count() const { return topic_.partition_count(); }
  void add(OutgoingRecord record);
  /// Whether flush() must come before the next add().
  bool full() const { return buffered_bytes_ >= kProducerBufferBytes; }
  /// Returns once every added record is acknowledged. After a failure the object is unusable.
  Outcome<> flush(const Deadline& deadline);
  std::uint64_t acknowledged() const { return acknowledged_; }

 private:
  struct Queue {
    std::deque<OutgoingRecord> records = {};
    std::int32_t sequence = 0;      // of the first record
    protocol::Bytes batch = {};     // of the first records; a retry must send the same one
    std::size_t batch_records = 0;  // 0: there is none
  };

  Outcome<> find_topic(const Deadline& deadline);
  Outcome<> init_producer_id(const Deadline& deadline);
  std::vector<std::int32_t> waiting_partitions() const;
  Outcome<> send_round(const Deadline& deadline);
  Outcome<> send_to(Connection& leader, std::span<const std::int32_t> partitions, const Deadline& deadline);
  Outcome<> build_batch(Queue& queue);
  Outcome<> take_result(std::int32_t partition, protocol::ErrorCode code, std::optional<std::string_view> message);

  Cluster& cluster_;
  const ProducerOptions options_;
  TopicMetadata topic_;
  bool topic_is_stale_ = false;
  std::int64_t producer_id_ = -1;
  std::int16_t producer_epoch_ = -1;
  std::map<std::int32_t, Queue> queues_;
  std::int32_t keyless_partition_ = 0;
  std::size_t buffered_bytes_ = 0;
  std::size_t batch_records_max_ = SIZE_MAX;  // lowered when the broker finds a batch too large
  std::uint64_t acknowledged_ = 0;
  protocol::Compressor compressor_;
  protocol::Arena arena_;
};

}  // namespace braid::client
