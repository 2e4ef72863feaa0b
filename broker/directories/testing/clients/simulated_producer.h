#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/directories/testing/clients/history.h"
#include "broker/directories/testing/machine/simulated_broker.h"
#include "protocol/testing/test_batches.h"
#include "storage/env/split_mix.h"

namespace braid::broker {

/// A record of about this size. Its label is repeated, so that a search also finds a part of the record.
protocol::OwnedRecord labelled_record(const NamedPartition& partition, std::uint64_t serial, std::size_t bytes,
                                      std::int64_t timestamp_ms);
/// Sends one batch without a producer id, and returns whether it was acknowledged.
bool write_plain_batch(SimulatedBroker& broker, History& history, const NamedPartition& partition, std::size_t bytes);

/// A well-behaved producer, which retries as Kafka's clients do and records what it is told. For deterministic threads
/// only.
class SimulatedProducer {
 public:
  /// A bulk producer is idempotent, and writes about 10 MB in a second. A quiet one is idempotent too. It writes one
  /// small batch to each of its partitions, which belong to one topic, and then only repeats those requests.
  enum class Kind : std::uint8_t { kIdempotent, kBulk, kQuiet, kTransactionsV1, kTransactionsV2 };
  /// All of it must outlive the producer.
  struct Surroundings {
    SimulatedBroker& broker;
    History& history;
    const std::set<NamedPartition>& partitions;
    const bool& is_wanted;
  };

  SimulatedProducer(const Surroundings& surroundings, Kind kind, std::string name, std::uint64_t seed)
      : with_(surroundings), kind_(kind), name_(std::move(name)), random_(seed) {}

  /// Writes for as long as it is wanted. It may leave a transaction open.
  void run();
  /// Does the writes of a quiet producer, with a pause of up to `pause_max` after each request.
  void write_to_all(std::chrono::milliseconds pause_max);

 private:
  /// Nothing stands for a lost connection.
  using Attempt = std::function<std::optional<protocol::ErrorCode>()>;
  struct QuietBatch {
    NamedPartition partition;
    std::uint64_t serial = 0;
    protocol::Bytes bytes;
    std::optional<std::int64_t> offset = {};  // once it is acknowledged
  };

  // These return false if the producer must start again with InitProducerId.
  bool retry(const char* api, const Attempt& attempt);
  bool init();
  bool write(const NamedPartition& partition);
  bool transact();
  bool add(const NamedPartition& partition);
  bool end(bool commit);

  /// Sends the batches in one request. Returns the first error, or nothing for a lost connection.
  std::optional<protocol::ErrorCode> send_together(std::vector<QuietBatch>& batches);
  void repeat_requests();

  NamedPartition choose_partition();
  bool is_transactional() const { return kind_ == Kind::kTransactionsV1 || kind_ == Kind::kTransactionsV2; }
  bool may_have_expired() const;
  bool is_expected(protocol::ErrorCode error) const;

  const Surroundings with_;
  const Kind kind_;
  std::string name_;
  storage::SplitMix random_;
  protocol::ProducerId id_{-1};
  std::int16_t epoch_ = -1;
  protocol::Instant initialized_at_;
  std::int64_t initialized_at_ms_ = 0;
  std::int64_t downtime_ms_ = 0;  // as of then
  std::map<NamedPartition, std::int32_t> sequences_;
  std::shared_ptr<SeenTransaction> transaction_;
  std::vector<std::vector<QuietBatch>> acknowledged_requests_;
};

}  // namespace braid::broker
