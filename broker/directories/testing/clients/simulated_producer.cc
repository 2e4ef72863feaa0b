#include "broker/directories/testing/clients/simulated_producer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <vector>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/10_find_coordinator.h"
#include "protocol/messages/22_init_producer_id.h"
#include "protocol/messages/24_add_partitions_to_txn.h"
#include "protocol/messages/26_end_txn.h"
#include "protocol/messages/api_key.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

constexpr std::chrono::milliseconds kProducerTransactionTimeout{6000};
constexpr std::chrono::milliseconds kProducerBackoff{150};

bool producer_retries(ErrorCode error) {
  using enum ErrorCode;
  constexpr std::array kRetriable = {kKafkaStorageError,       kNotLeaderOrFollower,       kLeaderNotAvailable,
                                     kRequestTimedOut,         kNotEnoughReplicas,         kNotCoordinator,
                                     kCoordinatorNotAvailable, kCoordinatorLoadInProgress, kConcurrentTransactions};
  return std::ranges::count(kRetriable, error) > 0;
}

/// A Produce response without its header.
protocol::Bytes produce_body(const Reply& reply, std::int16_t version) {
  const std::optional<protocol::Bytes> bytes = transmit(reply);
  protocol::check(bytes.has_value(), "a Produce response needs no file");
  const std::size_t header_bytes =
      reply_header_bytes({protocol::find_api(static_cast<std::int16_t>(protocol::ApiKey::kProduce)), version, 0});
  const protocol::ByteView body = protocol::ByteView(*bytes).subspan(header_bytes);
  return {body.begin(), body.end()};
}

/// Sends the batch once, and records the response. Nothing stands for a lost connection.
std::optional<ErrorCode> send_labelled(SimulatedBroker& broker, History& history, const ProduceTo& to,
                                       std::uint64_t serial, protocol::ByteView batch,
                                       std::shared_ptr<const SeenTransaction> transaction) {
  const protocol::Instant sent_at = virtual_now();
  const std::optional<Reply> reply = broker.exchange(produce_frame(batch, to));
  if (!reply) return std::nullopt;
  const Produced result = decode_produced(produce_body(*reply, to.version), to.version);
  if (result.error == ErrorCode::kKafkaStorageError) history.refused();
  if (result.error == ErrorCode::kNone)
    history.acknowledged({to.topic, to.partition}, serial,
                         {result.base_offset, sent_at, virtual_now(), protocol::RecordBatch(batch).max_timestamp(),
                          std::move(transaction)});
  return result.error;
}

}  // namespace

protocol::OwnedRecord labelled_record(const NamedPartition& partition, std::uint64_t serial, std::size_t bytes,
                                      std::int64_t timestamp_ms) {
  constexpr std::size_t kBytesPerLabel = 2000;
  const std::string label = batch_label(partition, serial);
  std::string value(label.size() + bytes, '.');
  for (std::size_t at = 0; at <= bytes; at += kBytesPerLabel) value.replace(at, label.size(), label);
  return {timestamp_ms, key_of_serial(serial), std::move(value)};
}

bool write_plain_batch(SimulatedBroker& broker, History& history, const NamedPartition& partition, std::size_t bytes) {
  const std::uint64_t serial = history.next_serial();
  const protocol::Bytes batch =
      protocol::build_owned({}, {labelled_record(partition, serial, bytes, history.calendar().true_ms())});
  return send_labelled(broker, history, {partition.topic, partition.index}, serial, batch, nullptr) == ErrorCode::kNone;
}

void SimulatedProducer::run() {
  if (kind_ == Kind::kQuiet) {
    write_to_all(std::chrono::milliseconds(400));
    return repeat_requests();
  }
  while (with_.is_wanted) {
    // A transactional id that is never used again cannot end a hanging transaction by accident.
    if (is_transactional() && random_.chance(1, 2)) name_ = fmt::format("producer-{}", random_.next());
    bool goes_on = init();
    // Producers are short-lived, so that a repeated id meets remembered sequence numbers.
    const std::uint64_t rounds_max = kind_ == Kind::kBulk ? 200 : is_transactional() ? 5 : 8;
    for (auto left = 1 + random_.below(rounds_max); goes_on && left > 0 && with_.is_wanted; --left)
      goes_on = is_transactional() ? transact() : write(choose_partition());
    if (!goes_on) pass_time(kProducerBackoff);
  }
}

void SimulatedProducer::write_to_all(std::chrono::milliseconds pause_max) {
  constexpr std::size_t kRequestCount = 30;
  if (!init()) return;
  // Neighbouring partitions go into different requests, and so into different log files.
  std::vector<std::vector<NamedPartition>> requests(std::min(kRequestCount, with_.partitions.size()));
  for (std::size_t next = random_.below(kRequestCount); const NamedPartition& partition : with_.partitions)
    requests[next++ % requests.size()].push_back(partition);
  for (const std::vector<NamedPartition>& partitions : requests) {
    std::vector<QuietBatch> batches;
    for (const NamedPartition& partition : partitions) {
      const std::uint64_t serial = with_.history.next_serial();
      const auto record = labelled_record(partition, serial, random_.below(60), with_.history.calendar().true_ms());
      batches.push_back(
          {partition, serial,
           protocol::build_owned({.producer_id = id_.value, .producer_epoch = epoch_, .base_sequence = 0}, {record})});
    }
    // A retry includes the batches that were acknowledged, which a loss may have removed.
    const auto attempt = [&] {
      return with_.history.has_loss_since(initialized_at_) ? ErrorCode::kOperationNotAttempted : send_together(batches);
    };
    if (!retry("Produce", attempt)) return;
    acknowledged_requests_.push_back(std::move(batches));
    pass_time(std::chrono::milliseconds(random_.below(static_cast<std::uint64_t>(pause_max.count()))));
  }
}

/// Acts as if the responses had been lost, which tests that the broker still has the producer's state.
void SimulatedProducer::repeat_requests() {
  for (; with_.is_wanted && !acknowledged_requests_.empty(); pass_time(4 * kProducerBackoff)) {
    if (with_.history.has_loss_since(initialized_at_) || may_have_expired()) return;
    std::vector<QuietBatch>& batches = acknowledged_requests_[random_.below(acknowledged_requests_.size())];
    const std::optional<ErrorCode> error = send_together(batches);
    if (error == ErrorCode::kNone) {
      tally_event("repeated requests of quiet producers");
    } else if (error && !producer_retries(*error) && !is_expected(*error)) {
      return report_violation("a correct producer gets no fatal error",
                              fmt::format("a retry of {} failed with {}", name_, protocol::name(*error)));
    }
  }
}

std::optional<ErrorCode> SimulatedProducer::send_together(std::vector<QuietBatch>& batches) {
  BatchesByPartition data;
  data.reserve(batches.size());
  for (const QuietBatch& batch : batches) data.emplace_back(batch.partition.index, batch.bytes);
  const ProduceTo to{batches.front().partition.topic};
  const protocol::Instant sent_at = virtual_now();
  const std::optional<Reply> reply = with_.broker.exchange(produce_frame_for_each(data, to));
  if (!reply) return std::nullopt;
  const std::vector<Produced> results = decode_each_produced(produce_body(*reply, to.version), to.version);
  ErrorCode first_error = ErrorCode::kNone;
  for (std::size_t i = 0; i < batches.size(); ++i) {
    QuietBatch& batch = batches[i];
    const Produced& result = results.at(i);
    if (first_error == ErrorCode::kNone) first_error = result.error;
    if (result.error != ErrorCode::kNone) continue;
    if (batch.offset.value_or(result.base_offset) != result.base_offset)
      report_violation("a retry gets the offset of the original", batch_label(batch.partition, batch.serial));
    batch.offset = result.base_offset;
    with_.history.acknowledged(
        batch.partition, batch.serial,
        {result.base_offset, sent_at, virtual_now(), protocol::RecordBatch(batch.bytes).max_timestamp()});
  }
  if (first_error == ErrorCode::kKafkaStorageError) with_.history.refused();
  return first_error;
}

NamedPartition SimulatedProducer::choose_partition() {
  return *std::next(with_.partitions.begin(), static_cast<std::ptrdiff_t>(random_.below(with_.partitions.size())));
}

/// Whether the broker may have forgotten this producer. A real one has given up long before.
bool SimulatedProducer::may_have_expired() const {
  constexpr std::int64_t kProducerIdExpirationMs = 86'400'000;
  return initialized_at_ms_ <= with_.history.calendar().may_expire_until_ms(kProducerIdExpirationMs);
}

bool SimulatedProducer::is_expected(ErrorCode error) const {
  if (error == ErrorCode::kUnknownTopicOrPartition || error == ErrorCode::kOperationNotAttempted) return true;
  if (with_.history.has_loss_since(initialized_at_) || may_have_expired()) return true;
  const bool is_fenced = error == ErrorCode::kProducerFenced || error == ErrorCode::kInvalidProducerEpoch;
  if (is_fenced && with_.history.calendar().downtime_ms() > downtime_ms_) return true;
  return is_fenced && transaction_ != nullptr && virtual_now() - transaction_->begun_at > kProducerTransactionTimeout;
}

bool SimulatedProducer::retry(const char* api, const Attempt& attempt) {
  for (; with_.is_wanted && !may_have_expired(); pass_time(kProducerBackoff)) {
    const std::optional<ErrorCode> error = attempt();
    if (error == ErrorCode::kNone) return true;
    if (!error || producer_retries(*error)) continue;
    if (!is_expected(*error))
      report_violation("a correct producer gets no fatal error",
                       fmt::format("{} of {} (id {}, epoch {}) failed with {}", api, name_, id_.value, epoch_,
                                   protocol::name(*error)));
    return false;
  }
  return false;
}

bool SimulatedProducer::init() {
  sequences_.clear();
  transaction_ = nullptr;
  initialized_at_ = virtual_now();
  initialized_at_ms_ = with_.history.calendar().true_ms();
  downtime_ms_ = with_.history.calendar().downtime_ms();
  protocol::InitProducerIdRequest request{std::nullopt, static_cast<std::int32_t>(kProducerTransactionTimeout.count())};
  if (is_transactional()) request.transactional_id = name_;
  return retry("InitProducerId", [&] -> std::optional<ErrorCode> {
    if (request.transactional_id) with_.broker.exchange(frame_of(protocol::FindCoordinatorRequest{name_, 1}, 3));
    const auto response = with_.broker.call<protocol::InitProducerIdResponse>(request, 4);
    if (response == nullptr) return std::nullopt;
    id_ = response->message.producer_id;
    epoch_ = response->message.producer_epoch;
    return response->message.error_code;
  });
}

bool SimulatedProducer::write(const NamedPartition& partition) {
  pass_time(std::chrono::milliseconds(random_.below(kind_ == Kind::kBulk ? 12 : 160)));
  const std::uint64_t serial = with_.history.next_serial();
  // The batches of partition 0 tend to stay in the CommitLog, and the others are small enough to be relocated.
  const std::uint64_t bytes_max = partition.index == 0 ? 24'000 : 4000;
  const std::size_t bytes = random_.below(kind_ == Kind::kBulk ? 200'000 : random_.chance(1, 2) ? 200 : bytes_max);
  const std::int64_t now_ms = with_.history.calendar().true_ms();
  // The labelled record comes last, so compaction removes it last.
  std::vector<protocol::OwnedRecord> records(random_.below(3), {now_ms, key_of_serial(serial), "v"});
  records.push_back(labelled_record(partition, serial, bytes, now_ms));
  const protocol::Bytes batch = protocol::build_owned({.producer_id = id_.value,
                                                       .producer_epoch = epoch_,
                                                       .base_sequence = sequences_[partition],
                                                       .transactional = transaction_ != nullptr},
                                                      records);
  sequences_[partition] += static_cast<std::int32_t>(records.size());
  ProduceTo to{.topic = partition.topic, .partition = partition.index};
  if (kind_ == Kind::kTransactionsV2) to.version = 12;
  if (transaction_ != nullptr) to.transactional_id = name_;
  return retry("Produce", [&] { return send_labelled(with_.broker, with_.history, to, serial, batch, transaction_); });
}

bool SimulatedProducer::transact() {
  // Until EndTxn is sent, the transaction can only be aborted.
  transaction_ =
      std::make_shared<SeenTransaction>(SeenTransaction{virtual_now(), false, kind_ == Kind::kTransactionsV2});
  std::set<NamedPartition> added;
  for (std::uint64_t left = 1 + random_.below(5); left > 0; --left) {
    const NamedPartition partition = choose_partition();
    if (kind_ == Kind::kTransactionsV1 && added.insert(partition).second && !add(partition)) return false;
    if (!write(partition)) return false;
  }
  return end(random_.chance(3, 4));
}

bool SimulatedProducer::add(const NamedPartition& partition) {
  const protocol::AddPartitionsToTxnRequest::AddPartitionsToTxnTopic topic{partition.topic, {&partition.index, 1}};
  const protocol::AddPartitionsToTxnRequest request{{}, name_, id_, epoch_, {&topic, 1}};
  return retry("AddPartitionsToTxn", [&] -> std::optional<ErrorCode> {
    const auto response = with_.broker.call<protocol::AddPartitionsToTxnResponse>(request, 3);
    if (response == nullptr) return std::nullopt;
    return response->message.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code;
  });
}

bool SimulatedProducer::end(bool commit) {
  const bool bumps_epoch = kind_ == Kind::kTransactionsV2;
  return retry("EndTxn", [&] -> std::optional<ErrorCode> {
    if (commit) transaction_->committed.reset();
    const auto response = with_.broker.call<protocol::EndTxnResponse>(
        protocol::EndTxnRequest{name_, id_, epoch_, commit}, bumps_epoch ? 5 : 3);
    if (response == nullptr) return std::nullopt;
    if (response->message.error_code != ErrorCode::kNone) return response->message.error_code;
    transaction_->committed = commit;
    if (bumps_epoch) {
      id_ = response->message.producer_id;
      epoch_ = response->message.producer_epoch;
      sequences_.clear();
    }
    return ErrorCode::kNone;
  });
}

}  // namespace braid::broker
