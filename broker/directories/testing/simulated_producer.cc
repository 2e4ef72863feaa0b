#include "broker/directories/testing/simulated_producer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <vector>

#include "broker/directories/testing/deterministic_threads.h"
#include "broker/directories/testing/journal.h"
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

}  // namespace

void SimulatedProducer::run() {
  while (with_.is_wanted) {
    // A transactional id that is never used again cannot end a hanging transaction by accident.
    if (kind_ != Kind::kIdempotent && random_.chance(1, 2)) name_ = fmt::format("producer-{}", random_.next());
    bool goes_on = init();
    // Producers are short-lived, so that a repeated id meets remembered sequence numbers.
    for (auto left = 1 + random_.below(kind_ == Kind::kIdempotent ? 8 : 5); goes_on && left > 0 && with_.is_wanted;
         --left)
      goes_on = kind_ == Kind::kIdempotent ? write(choose_partition()) : transact();
    if (!goes_on) pass_time(kProducerBackoff);
  }
}

NamedPartition SimulatedProducer::choose_partition() {
  return *std::next(with_.partitions.begin(), static_cast<std::ptrdiff_t>(random_.below(with_.partitions.size())));
}

bool SimulatedProducer::is_expected(ErrorCode error) const {
  if (error == ErrorCode::kUnknownTopicOrPartition || error == ErrorCode::kOperationNotAttempted) return true;
  if (with_.history.has_loss_since(initialized_at_)) return true;
  const bool is_fenced = error == ErrorCode::kProducerFenced || error == ErrorCode::kInvalidProducerEpoch;
  return is_fenced && transaction_ != nullptr && virtual_now() - transaction_->begun_at > kProducerTransactionTimeout;
}

bool SimulatedProducer::retry(const char* api, const Attempt& attempt) {
  for (; with_.is_wanted; pass_time(kProducerBackoff)) {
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
  protocol::InitProducerIdRequest request{std::nullopt, static_cast<std::int32_t>(kProducerTransactionTimeout.count())};
  if (kind_ != Kind::kIdempotent) request.transactional_id = name_;
  return retry("InitProducerId", [&]() -> std::optional<ErrorCode> {
    if (request.transactional_id) with_.broker.exchange(frame_of(protocol::FindCoordinatorRequest{name_, 1}, 3));
    const auto response = with_.broker.call<protocol::InitProducerIdResponse>(request, 4);
    if (response == nullptr) return std::nullopt;
    id_ = response->message.producer_id;
    epoch_ = response->message.producer_epoch;
    return response->message.error_code;
  });
}

bool SimulatedProducer::write(const NamedPartition& partition) {
  pass_time(std::chrono::milliseconds(random_.below(160)));
  const std::uint64_t serial = with_.history.next_serial();
  std::vector<std::string> values(1 + random_.below(3), "v");
  // The batches of partition 0 tend to stay in the CommitLog, and the others are small enough to be relocated.
  const std::uint64_t bytes_max = partition.index == 0 ? 24'000 : 4000;
  values.front() =
      batch_label(partition, serial) + std::string(random_.below(random_.chance(1, 2) ? 200 : bytes_max), '.');
  const protocol::Bytes batch = batch_of_values(values, {.producer_id = id_.value,
                                                         .producer_epoch = epoch_,
                                                         .base_sequence = sequences_[partition],
                                                         .transactional = transaction_ != nullptr});
  sequences_[partition] += static_cast<std::int32_t>(values.size());
  ProduceTo to{.topic = partition.topic, .partition = partition.index};
  if (kind_ == Kind::kTransactionsV2) to.version = 12;
  if (transaction_ != nullptr) to.transactional_id = name_;
  return retry("Produce", [&]() -> std::optional<ErrorCode> {
    const protocol::Instant sent_at = virtual_now();
    const std::optional<Reply> reply = with_.broker.exchange(produce_frame(batch, to));
    if (!reply) return std::nullopt;
    const std::optional<protocol::Bytes> bytes = transmit(*reply);
    protocol::check(bytes.has_value(), "a Produce response needs no file");
    const std::size_t header_bytes =
        reply_header_bytes({protocol::find_api(static_cast<std::int16_t>(protocol::ApiKey::kProduce)), to.version, 0});
    const Produced result = decode_produced(protocol::ByteView(*bytes).subspan(header_bytes), to.version);
    if (result.error == ErrorCode::kNone)
      with_.history.acknowledged(partition, serial, {result.base_offset, sent_at, virtual_now(), transaction_});
    return result.error;
  });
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
  return retry("AddPartitionsToTxn", [&]() -> std::optional<ErrorCode> {
    const auto response = with_.broker.call<protocol::AddPartitionsToTxnResponse>(request, 3);
    if (response == nullptr) return std::nullopt;
    return response->message.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code;
  });
}

bool SimulatedProducer::end(bool commit) {
  const bool bumps_epoch = kind_ == Kind::kTransactionsV2;
  return retry("EndTxn", [&]() -> std::optional<ErrorCode> {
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
