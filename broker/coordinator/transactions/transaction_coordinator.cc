#include "broker/coordinator/transactions/transaction_coordinator.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "broker/config/storage_design.h"
#include "broker/coordinator/transactions/limits.h"
#include "broker/coordinator/transactions/transaction_stores.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/local_replicas.h"
#include "broker/peer/leader_route.h"
#include "broker/peer/peers.h"
#include "storage/files/layout_kind.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::ErrorCode;

NewTopic transaction_state_topic(const Config& config) {
  NewTopic topic;
  topic.name = kTransactionStateTopic;
  topic.partition_count = static_cast<std::int32_t>(config.integer("transaction.state.log.num.partitions"));
  topic.configs = {{"cleanup.policy", "compact"},
                   {"compression.type", "uncompressed"},
                   {"min.insync.replicas", std::to_string(config.integer("transaction.state.log.min.isr"))},
                   {"segment.bytes", std::to_string(config.integer("transaction.state.log.segment.bytes"))},
                   {"unclean.leader.election.enable", "false"}};
  return topic;
}

/// What a coordinator's error means to a producer that is talking to the leader of a partition.
ErrorCode enlistment_error(ErrorCode error) {
  switch (error) {
    case ErrorCode::kProducerFenced:
      return ErrorCode::kInvalidProducerEpoch;
    case ErrorCode::kNetworkException:
    case ErrorCode::kNotCoordinator:
    case ErrorCode::kCoordinatorLoadInProgress:
    case ErrorCode::kUnknownTopicOrPartition:  // the coordinator's metadata is behind
    case ErrorCode::kOperationNotAttempted:
      return ErrorCode::kCoordinatorNotAvailable;
    default:
      return error;
  }
}

}  // namespace

TransactionCoordinator::TransactionCoordinator(const Dependencies& with, MarkerWriter::Observer marker_appended)
    : lane_(with.registry.lane()),
      producer_ids_(with.producer_ids),
      timeout_ms_max_(with.config.integer("transaction.max.timeout.ms")),
      completion_wait_(std::min(with.config.integer("add.partitions.to.txn.retry.backoff.max.ms"),
                                kTransactionCommitTimeout.count() / 2)),
      shared_{.metadata = with.metadata,
              .stores = TransactionStores(with.registry, with.metadata),
              .markers = MarkerWriter(with.registry, with.metadata, std::move(marker_appended)),
              .peers = TransactionPeers(with.registry.lane(), with.peers),
              .inter_broker_listener = with.peers.listener_name(),
              .timeout_interval = std::chrono::milliseconds(
                  with.config.integer("transaction.abort.timed.out.transaction.cleanup.interval.ms")),
              .expiry_interval = std::chrono::milliseconds(
                  with.config.integer("transaction.remove.expired.transaction.cleanup.interval.ms")),
              .id_expiration_ms = with.config.integer("transactional.id.expiration.ms"),
              .has_commit_log = storage::layout_named(file_format_of(with.config)) == storage::Layout::kCommitLog},
      runtime_(with.registry, with.metadata, with.topics, transaction_state_topic(with.config), protocol::Codec::kNone,
               [this](CoordinatorContext& context, Partition& partition) {
                 return std::make_shared<TransactionLog>(context, partition, shared_);
               }),
      hanging_(with.registry, shared_, runtime_, with.peers) {}

void TransactionCoordinator::start() {
  runtime_.start();
  hanging_.start();
}

protocol::Instant TransactionCoordinator::deadline() const { return lane_.clock().now() + kTransactionCommitTimeout; }

asio::awaitable<TransactionCoordinator::Outcome> TransactionCoordinator::decide(std::string_view id, const Rule& rule,
                                                                                Wait wait) {
  if (id.empty() || id.size() > INT16_MAX) co_return Outcome{ErrorCode::kInvalidRequest};
  const protocol::Instant until = deadline();
  TransactionInput input;
  bool has_waited = false;
  bool has_synced_records = !shared_.stores.has_several();
  while (true) {
    const auto access = co_await runtime_.access(id, until);
    if (access.log == nullptr) co_return Outcome{access.error};
    input.current = access.log->find(id);
    if (input.current != nullptr && input.current->is_prepared() && !std::exchange(has_waited, true)) {
      co_await access.log->completion(id, completion_wait_);  // much shorter than a client's backoff
      continue;
    }
    input.now_ms = lane_.ages().stamp().milliseconds;
    TransactionDecision decision = rule(input);
    if (decision.needs_id) {
      const auto unused = co_await producer_ids_.next();
      if (unused.has_error()) co_return Outcome{ErrorCode::kCoordinatorNotAvailable};
      input.unused_id = *unused;
      continue;
    }
    const bool ends_open =
        decision.next && decision.next->is_prepared() && input.current != nullptr && input.current->is_active();
    if (decision.next && !ends_open && !access.log->admits_commit())
      co_return Outcome{ErrorCode::kCoordinatorNotAvailable};
    // The client would keep retrying here, although a successor may have ended the transaction.
    if (!decision.next && decision.error == ErrorCode::kConcurrentTransactions && !access.log->has_enough_replicas())
      co_return Outcome{ErrorCode::kCoordinatorNotAvailable};
    const Partition& log = access.log->partition();
    if (decision.is_rejection() && log.has_other_replicas()) {  // a successor may know a newer state
      const ErrorCode error = co_await access.log->confirm_leadership(id, until);
      co_return Outcome{error == ErrorCode::kNone ? decision.error : error};
    }
    if (decision.next && decision.next->is_prepared() && decision.next->commits() &&
        !std::exchange(has_synced_records, true)) {
      const StorePositions records = shared_.stores.unsynced_elsewhere(log, *decision.next);
      const protocol::Result<void> synced = co_await records.synced_unless_full(lane_, until);
      if (synced.has_error()) co_return Outcome{ErrorCode::kCoordinatorNotAvailable};
      continue;
    }
    const TransactionMetadata* const latest = decision.next ? &*decision.next : input.current;
    const bool is_spread = latest != nullptr && shared_.stores.spans_stores(log, *latest);
    const bool needs_fsync =
        is_spread || (decision.next && commits_without_fsync(log) && ends_in_synced_topic(*decision.next));
    if (decision.next && !access.log->write(id, *std::move(decision.next)))
      co_return Outcome{ErrorCode::kInvalidRequest};
    if (wait == Wait::kDurable || !shared_.appends_are_ordered() || is_spread || access.log->decision_waits()) {
      const ErrorCode error = co_await access.log->durable_by(until, needs_fsync);
      if (error != ErrorCode::kNone) co_return Outcome{error};
    }
    co_return Outcome{decision.error, decision.producer};
  }
}

/// A topic may opt into flush.mode=sync on an async broker. Its commits are then as durable as its records.
bool TransactionCoordinator::ends_in_synced_topic(const TransactionMetadata& next) const {
  const auto image = shared_.metadata.image();
  return next.is_prepared() && std::ranges::any_of(next.partitions, [&](const TransactionPartition& partition) {
           const TopicImage* const topic = image->find(partition.topic);
           return topic != nullptr && topic->settings->durability == storage::Durability::kSynced;
         });
}

asio::awaitable<TransactionCoordinator::Outcome> TransactionCoordinator::init(
    std::string_view id, std::int32_t timeout_ms, std::optional<ProducerIdentity> expected) {
  if (!id.empty() && (timeout_ms <= 0 || timeout_ms > timeout_ms_max_))
    co_return Outcome{ErrorCode::kInvalidTransactionTimeout};
  bool aborts = false;
  const Rule rule = [&](const TransactionInput& given) {
    TransactionInput input = given;
    input.epoch_may_repeat = input.current != nullptr && shared_.metadata.applied().replicas().may_know_later_epoch(
                                                             input.current->producer.id, input.current->producer.epoch);
    TransactionDecision decision = decide_init(input, timeout_ms, expected);
    aborts = decision.next && decision.next->is_prepared();
    return decision;
  };
  Outcome outcome = co_await decide(id, rule, Wait::kDurable);
  outcome.aborts = aborts;
  co_return outcome;
}

asio::awaitable<TransactionCoordinator::Outcome> TransactionCoordinator::end(std::string_view id,
                                                                             ProducerIdentity producer,
                                                                             TransactionVersion version, bool commit) {
  const Rule rule = [&](const TransactionInput& input) { return decide_end(input, producer, version, commit); };
  co_return co_await decide(id, rule, Wait::kDurable);
}

asio::awaitable<TransactionCoordinator::Outcome> TransactionCoordinator::abort_copy(std::string_view id) {
  const Rule rule = decide_abort_copy;
  co_return co_await decide(id, rule, Wait::kDurable);
}

asio::awaitable<void> TransactionCoordinator::add(Enlistment enlistment, Wait wait) {
  const Rule rule = [&](const TransactionInput& input) {
    if (enlistment.verify_only) return decide_verify(input, enlistment.producer, enlistment.targets);
    TransactionDecision decision = decide_add(input, enlistment.producer, enlistment.version, enlistment.targets);
    if (decision.next && !hanging_.abort_before_adding(*input.current, enlistment.targets))
      decision = {.error = ErrorCode::kConcurrentTransactions};
    return decision;
  };
  const Outcome outcome = co_await decide(enlistment.transactional_id, rule, wait);
  if (outcome.error != ErrorCode::kNone) set_errors(enlistment.targets, outcome.error);
}

asio::awaitable<void> TransactionCoordinator::enlist(std::string_view id, ProducerIdentity producer,
                                                     TransactionVersion version, std::span<TransactionTarget> targets) {
  const Enlistment enlistment{id, producer, version, version == TransactionVersion::kV1, targets};
  const auto image = shared_.metadata.image();
  if (enlistment.verify_only && !image->broker->boolean("transaction.partition.verification.enable")) co_return;
  std::optional<HostPort> coordinator;
  if (const TopicImage* const topic = image->find(kTransactionStateTopic)) {
    const std::int32_t index = coordinator_partition(id, topic->partition_count);
    coordinator = route_to_leader(*image, *topic, index, shared_.inter_broker_listener).remote;
  }
  if (coordinator) {
    co_await shared_.peers.enlist(*coordinator, enlistment);
  } else {
    co_await add(enlistment, Wait::kOrdered);
  }
  for (TransactionTarget& target : targets) {
    target.error = enlistment_error(target.error);
    if (target.error == ErrorCode::kNone && hanging_.abort_earlier_epoch(producer, target))
      target.error = ErrorCode::kCoordinatorNotAvailable;
    if (target.error != ErrorCode::kNone) ++shared_.counters.verification_failures;
  }
}

asio::awaitable<ErrorCode> TransactionCoordinator::enlist(std::string_view id, ProducerIdentity producer,
                                                          TransactionVersion version, const Partition& partition) {
  if (partition.producers().has_open_transaction(producer.id, producer.epoch)) co_return ErrorCode::kNone;
  const std::string topic = partition.topic().name;
  TransactionTarget target{topic, partition.place().index};
  const std::span<TransactionTarget> targets(&target, 1);
  co_await enlist(id, producer, version, targets);
  co_return target.error;
}

}  // namespace braid::broker
