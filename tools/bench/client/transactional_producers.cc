#include "tools/bench/client/transactional_producers.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>

#include "broker/client/produce_messages.h"
#include "protocol/messages/22_init_producer_id.h"
#include "protocol/messages/24_add_partitions_to_txn.h"
#include "protocol/messages/26_end_txn.h"

namespace braid::bench {

class TransactionalProducers::Producer final : public Dialogue {
 public:
  Producer(TransactionalProducers& group, std::string id)
      : group_(group), id_(std::move(id)), batches_(partitions().size()) {}

  bool idle() const { return step_ == Step::kIdle; }

  void begin_transaction() {
    begun_at_ = seconds_now();
    step_ = uses_protocol_2() ? Step::kProduce : Step::kAddPartitions;
    for (const std::int32_t partition : partitions()) {
      BatchPool::Batch& batch = batches_[static_cast<std::size_t>(partition)] = group_.pool_.pick();
      make_transactional(batch.bytes);
      unacknowledged_.push_back({partition, ByteView(batch.bytes)});
    }
  }

  double due() const override { return idle() ? kNever : retry_at_; }

  PreparedRequest next() override {
    if (step_ == Step::kInitialize)
      return prepare(
          protocol::InitProducerIdRequest{.transactional_id = id_, .transaction_timeout_ms = 2 * kRequestTimeoutMs},
          kBaseVersion);
    if (step_ == Step::kCommit)
      return prepare(protocol::EndTxnRequest{id_, producer_id_, epoch_, true}, group_.end_txn_version_);
    if (step_ == Step::kAddPartitions) {
      const protocol::AddPartitionsToTxnRequest::AddPartitionsToTxnTopic topic{group_.topic_.name, partitions()};
      return prepare(protocol::AddPartitionsToTxnRequest{{}, id_, producer_id_, epoch_, {&topic, 1}}, kBaseVersion);
    }
    return client::prepare_produce({.topic = group_.topic_.name, .batches = unacknowledged_, .transactional_id = id_},
                                   group_.topic_.produce_version, kClientId);
  }

  Outcome<> complete(ByteView frame) override {
    group_.arena_.reset();
    if (step_ == Step::kInitialize) return initialized(frame);
    if (step_ == Step::kAddPartitions) return partitions_added(frame);
    return step_ == Step::kProduce ? produced(frame) : committed(frame);
  }

 private:
  enum class Step { kInitialize, kIdle, kAddPartitions, kProduce, kCommit };
  using Error = protocol::ErrorCode;

  static constexpr std::int16_t kBaseVersion = 1;
  static constexpr std::int16_t kProtocol2EndTxnVersion = 5;
  static constexpr double kRetrySeconds = 0.001;

  bool uses_protocol_2() const { return group_.end_txn_version_ >= kProtocol2EndTxnVersion; }
  const std::vector<std::int32_t>& partitions() const { return group_.topic_.leaders.front().partitions; }

  void make_transactional(protocol::MutableBytes batch) const {
    namespace layout = protocol::batch_layout;
    batch[layout::kAttributes + 1] |= std::byte{protocol::kTransactionalBit};
    protocol::Writer out(batch.subspan(layout::kProducerId));
    out.i64(producer_id_.value);
    out.i16(epoch_);
    out.i32(sequence_);
    protocol::renew_crc(batch);
  }

  /// A step is repeated while the coordinator is loading or is still completing the previous transaction.
  Outcome<> retry_or_fail(std::string_view action, Error error) {
    retry_at_ = seconds_now() + kRetrySeconds;
    for (const Error transient : {Error::kConcurrentTransactions, Error::kCoordinatorLoadInProgress,
                                  Error::kCoordinatorNotAvailable, Error::kNotCoordinator, Error::kNotEnoughReplicas})
      if (error == transient) return {};
    return require_no_error(action, error);
  }

  Outcome<> initialized(ByteView frame) {
    TRY(const auto response, decode_response<protocol::InitProducerIdResponse>(frame, kBaseVersion, group_.arena_));
    if (response.error_code != Error::kNone) return retry_or_fail("initialize a producer", response.error_code);
    producer_id_ = response.producer_id;
    epoch_ = response.producer_epoch;
    step_ = Step::kIdle;
    return {};
  }

  Outcome<> partitions_added(ByteView frame) {
    TRY(const auto response, decode_response<protocol::AddPartitionsToTxnResponse>(frame, kBaseVersion, group_.arena_));
    for (const auto& topic : response.results_by_topic_v3_and_below)
      for (const auto& partition : topic.results_by_partition)
        if (partition.partition_error_code != Error::kNone)
          return retry_or_fail("begin a transaction", partition.partition_error_code);
    step_ = Step::kProduce;
    return {};
  }

  Outcome<> produced(ByteView frame) {
    TRY(const auto results, client::decode_produce(frame, group_.topic_.produce_version, group_.arena_));
    for (const client::ProduceResult& partition : results) {
      if (partition.error_code != Error::kNone) {
        TRY_DO(retry_or_fail("produce", partition.error_code));
      } else if (std::erase_if(unacknowledged_, [&](const auto& sent) { return sent.index == partition.index; }) > 0) {
        const Fingerprint& batch = batches_[static_cast<std::size_t>(partition.index)].fingerprint;
        group_.ledger_.add(partition.index, partition.base_offset, batch);
        group_.transfer_.records += batch.records;
        group_.transfer_.bytes += batch.size_bytes;
      }
    }
    if (unacknowledged_.empty()) step_ = Step::kCommit;
    return {};
  }

  Outcome<> committed(ByteView frame) {
    TRY(const auto response, decode_response<protocol::EndTxnResponse>(frame, group_.end_txn_version_, group_.arena_));
    if (response.error_code != Error::kNone) return retry_or_fail("commit a transaction", response.error_code);
    if (uses_protocol_2()) {  // every transaction has a new epoch, whose sequence begins at 0
      producer_id_ = response.producer_id;
      epoch_ = response.producer_epoch;
    } else {
      sequence_ += static_cast<std::int32_t>(batches_.front().fingerprint.records);
    }
    const double now = seconds_now();
    ++group_.transfer_.requests;
    group_.transfer_.latencies.add(now - begun_at_);
    step_ = Step::kIdle;
    if (now < group_.end_ && group_.transfer_.bytes < group_.bytes_max_) begin_transaction();
    return {};
  }

  TransactionalProducers& group_;
  const std::string id_;
  std::vector<BatchPool::Batch> batches_;  // by partition
  std::vector<client::PartitionBatch> unacknowledged_;
  Step step_ = Step::kInitialize;
  protocol::ProducerId producer_id_;
  std::int16_t epoch_ = 0;
  std::int32_t sequence_ = 0;
  double begun_at_ = 0;
  double retry_at_ = 0;
};

TransactionalProducers::TransactionalProducers(const Topic& topic, const BatchShape& shape, Ledger& ledger)
    : topic_(topic), ledger_(ledger), pool_(shape) {}

TransactionalProducers::~TransactionalProducers() = default;

Outcome<Transfer> TransactionalProducers::run(Admin& admin, std::size_t connections, const Quota& quota,
                                              const Deadline& deadline) {
  protocol::check(topic_.leaders.size() == 1 && producers_.empty(), "transactions run once, on a single broker");
  TRY(end_txn_version_, admin.version_of(protocol::ApiKey::kEndTxn, deadline));
  Load load;
  for (std::size_t i = 0; i < connections; ++i) {
    producers_.push_back(std::make_unique<Producer>(*this, fmt::format("{}-{}", topic_.name, i)));
    TRY_DO(load.connect(topic_.leaders.front().address, *producers_.back(), {}, deadline));
  }
  const auto all_idle = [this] { return std::ranges::all_of(producers_, &Producer::idle); };
  TRY_DO(load.run_until(all_idle, deadline));

  const double begin = seconds_now();
  end_ = begin + quota.seconds;
  bytes_max_ = quota.bytes;
  for (const auto& producer : producers_) producer->begin_transaction();
  TRY_DO(load.run_until(all_idle, deadline));
  transfer_.seconds = seconds_now() - begin;
  return transfer_;
}

}  // namespace braid::bench
