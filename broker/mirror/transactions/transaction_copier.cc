#include "broker/mirror/transactions/transaction_copier.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "broker/metadata/features.h"
#include "broker/metadata/metadata_errc.h"
#include "broker/mirror/status/causes.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

MirrorError transaction_log_error(protocol::ErrorCode code) {
  return mirror_error(MirrorCause::kLocalUnavailable,
                      client::require_no_error("store the source's transactional ids", code).error().message);
}

MirrorError transaction_source_error(const Failure& failure) {
  return mirror_error(MirrorCause::kSourceUnavailable, failure.message);
}

bool awaits_promotion(const MetadataImage& image) {
  for (const auto& topic : image.by_name)
    if (topic->settings->mirror != nullptr && topic->settings->mirror->phase == MirrorPhase::kMirroring) return true;
  return false;
}

}  // namespace

TransactionCopier::TransactionCopier(const MirrorContext& context, const MirrorSettings& settings,
                                     const LedPartitions& led)
    : context_(context),
      led_(led),
      id_expiration_ms_(context.config.integer("transactional.id.expiration.ms")),
      timer_(context, settings.refresh_interval),
      link_(context.loop(), context.config, settings) {}

std::vector<std::int32_t> TransactionCopier::coordinators() const {
  std::vector<std::int32_t> leaders;
  const auto image = context_.metadata.image();
  const TopicImage* const topic = image->find(kTransactionStateTopic);
  for (std::int32_t index = 0; topic != nullptr && index < topic->partition_count; ++index)
    leaders.push_back(image->leader(*topic, index));
  return leaders;
}

std::int64_t TransactionCopier::refresh_age_ms() const {
  return coordinators() == refreshed_coordinators_ ? timer_.refresh_age_ms() : kNeverMs;
}

void TransactionCopier::report(const MirrorRequest& request, MirrorReport& to) const {
  const auto age_ms = [this](protocol::Instant time) {
    return std::chrono::ceil<std::chrono::milliseconds>(context_.now() - time).count();
  };
  to.transactions_attempt_age_ms = attempted_at_ ? age_ms(*attempted_at_) : kNeverMs;
  to.notices.merge(last_complete_.notices);
  std::set<std::string_view> named;
  if (request.topics) named.insert(request.topics->begin(), request.topics->end());
  const auto is_named = [&named](const std::string& topic) { return named.contains(topic); };
  for (const TopicNotice& each : last_complete_.topic_notices)
    if (!request.topics || std::ranges::any_of(each.topics, is_named))
      to.notices.add(each.notice.kind, each.notice.item, each.notice.message);
  if (error_.empty()) return;
  const std::string known = completed_at_ ? fmt::format("were last read {} s ago", age_ms(*completed_at_) / 1000)
                                          : std::string("have not been read since the broker started");
  to.notices.add(TransactionNotice::kOutdated, "",
                 fmt::format("the source's transactional ids {}, so newer ids and commits are not copied: {}", known,
                             error_.message));
}

asio::awaitable<void> TransactionCopier::run() {
  while (true) {
    Round round;
    round.is_refresh = co_await timer_.next();
    if (!round.is_refresh && context_.now() < rests_until_) continue;
    round.coordinators = coordinators();
    const bool is_needed = awaits_promotion(*context_.metadata.image());
    if (is_needed) co_await copy_all(round);
    error_ = round.error;
    if (round.is_refresh && error_.cause != MirrorCause::kLocalUnavailable) attempted_at_ = timer_.began();
    if (!error_.empty()) {
      timer_.retry();
      continue;
    }
    if (round.is_refresh) {
      refreshed_coordinators_ = round.coordinators;
      timer_.refreshed();
    }
    if (is_needed) completed_at_ = timer_.began();
    last_complete_ = std::move(round);
  }
}

asio::awaitable<void> TransactionCopier::copy_all(Round& round) {
  if (!all_brokers_support(*context_.metadata.image(), FeatureLevel::kMigration)) {
    round.notices.add(TransactionNotice::kNotCopied, "",
                      "transactional ids are copied only once all brokers have been upgraded");
    co_return;
  }
  const SourceTransactionListing listing = co_await list(round);
  if (listing.ids.empty()) co_return;
  const protocol::Result<void> raised = co_await keep_producer_ids_above(context_, listing.producer_id_max);
  if (raised.has_error()) {
    round.error = mirror_error(MirrorCause::kLocalUnavailable,
                               "cannot raise the next producer id: " + commit_error_message(raised.error()));
    co_return;
  }
  static_cast<void>(co_await context_.transactions.runtime().prepare());  // checked below
  round.coordinators = coordinators();
  if (round.coordinators.empty()) {
    round.error = transaction_log_error(protocol::ErrorCode::kCoordinatorNotAvailable);
    co_return;
  }
  co_await copy_listed(listing.ids, round);
  if (round.error.empty()) rests_until_ = context_.now() + kMirrorRestPerTransactionalId * std::ssize(listing.ids);
}

asio::awaitable<SourceTransactionListing> TransactionCopier::list(Round& round) {
  // A producer that has written in a transaction has a transactional id, even if the source does not list it.
  std::map<std::int64_t, std::vector<std::string>> topics_by_producer;
  std::set<std::int64_t> unmatched;
  const std::int64_t expired_before_ms = context_.wall_now().milliseconds - id_expiration_ms_;
  for (const auto& [key, led] : led_.all()) {
    if (led->last_transaction_producer < 0 || led->last_transaction_at_ms < expired_before_ms) continue;
    unmatched.insert(led->last_transaction_producer);
    std::vector<std::string>& topics = topics_by_producer[led->last_transaction_producer];
    if (topics.empty() || topics.back() != led->topic) topics.push_back(led->topic);
  }
  Outcome<SourceTransactionListing> listing;
  const auto job = [&] { listing = read_listing(unmatched, round); };
  co_await link_.run(job);
  if (listing.has_error()) {
    round.error = transaction_source_error(listing.error());
    link_.disconnect();
    co_return SourceTransactionListing();
  }
  if (!listing->is_complete) unmatched.clear();
  for (const std::int64_t producer : unmatched) {
    const std::vector<std::string>& topics = topics_by_producer[producer];
    const std::string message = fmt::format(
        "this producer id has written a transaction to topic {}, but the source lists no transactional id for it; "
        "either that has expired, or the mirror's user lacks Describe on it",
        topics.front());
    round.topic_notices.push_back(
        {topics, {std::string(TransactionNotice::kHidden), std::to_string(producer), message}});
  }
  co_return *std::move(listing);
}

Outcome<SourceTransactionListing> TransactionCopier::read_listing(std::set<std::int64_t>& unmatched, Round& round) {
  // The source logs each denial, so the requests that may be denied are not sent in every round.
  if (round.is_refresh || !source_hides_ids_) {
    TRY(source_hides_ids_, source_hides_transactional_ids(link_));
  }
  if (*source_hides_ids_)
    round.notices.add(TransactionNotice::kHidden, "",
                      "the mirror's user lacks Describe on TransactionalId '*' on the source, so only the "
                      "transactional ids that it may describe are copied");
  if (!round.is_refresh) return list_source_transactions(link_, unmatched, round.notices);
  TRY(const auto before, find_source_coordinator_epochs(link_));
  TRY(SourceTransactionListing listing, list_source_transactions(link_, unmatched, round.notices));
  TRY(const auto after, find_source_coordinator_epochs(link_));
  if (before != after) return Failure{"the source's transaction coordinators are changing", true};
  return listing;
}

asio::awaitable<void> TransactionCopier::copy_listed(const std::vector<SourceTransactionalId>& ids, Round& round) {
  const std::int32_t self = context_.metadata.image()->node_id;
  const auto partition_count = static_cast<std::int32_t>(round.coordinators.size());
  sample_begin_ =
      sample_begin_ + kMirrorTransactionsPerRequest < ids.size() ? sample_begin_ + kMirrorTransactionsPerRequest : 0;
  std::vector<std::string_view> due;
  std::size_t due_bytes = 0;
  for (std::size_t i = 0; i < ids.size() && round.error.empty(); ++i) {
    const SourceTransactionalId& theirs = ids[i];
    const std::int32_t leader =
        round.coordinators[static_cast<std::size_t>(coordinator_partition(theirs.id, partition_count))];
    if (leader < 0) round.error = transaction_log_error(protocol::ErrorCode::kCoordinatorNotAvailable);
    const bool is_sampled = i >= sample_begin_ && i < sample_begin_ + kMirrorTransactionsPerRequest;
    if (leader == self && (round.is_refresh || is_sampled || !looks_copied(theirs))) {
      due.push_back(theirs.id);
      due_bytes += theirs.id.size();
    }
    const bool is_full = due.size() == kMirrorTransactionsPerRequest || due_bytes >= kMirrorTransactionRequestBytes;
    if (!due.empty() && (is_full || i + 1 == ids.size() || ids[i + 1].broker != theirs.broker)) {
      co_await copy_some(theirs.broker, due, round);
      due.clear();
      due_bytes = 0;
    }
    if ((i + 1) % kMirrorTransactionsPerRequest == 0) co_await yield_to(context_.loop());
  }
}

bool TransactionCopier::looks_copied(const SourceTransactionalId& theirs) const {
  const auto access = context_.transactions.runtime().access_now(theirs.id);
  const TransactionMetadata* const ours = access && access->log != nullptr ? access->log->find(theirs.id) : nullptr;
  return ours != nullptr && ours->is_copy() && ours->producer.id.value == theirs.producer_id &&
         ours->state == theirs.state;
}

asio::awaitable<void> TransactionCopier::copy_some(std::int32_t broker, std::span<const std::string_view> ids,
                                                   Round& round) {
  Outcome<std::vector<SourceTransaction>> described;
  const auto job = [&] { described = describe_source_transactions(link_, broker, ids, round.notices); };
  co_await link_.run(job);
  if (described.has_error()) {
    round.error = transaction_source_error(described.error());
    co_return;
  }
  std::map<std::int32_t, std::vector<const SourceTransaction*>> by_partition;
  for (const SourceTransaction& each : *described)
    by_partition[coordinator_partition(each.id, static_cast<std::int32_t>(round.coordinators.size()))].push_back(&each);
  const protocol::Instant deadline = context_.transactions.deadline();
  std::vector<std::shared_ptr<TransactionLog>> written;
  for (const auto& entry : by_partition) {
    const auto access = co_await context_.transactions.runtime().access(entry.second.front()->id, deadline);
    if (access.log == nullptr) {
      round.error = transaction_log_error(access.error);
      continue;
    }
    write(*access.log, entry.second, round);
    written.push_back(access.log);
  }
  // Even without a change this waits, because an earlier round may have appended the copy and timed out.
  for (const auto& each : written) {
    const protocol::ErrorCode code = co_await each->durable_by(deadline, round.is_refresh);
    if (code != protocol::ErrorCode::kNone) round.error = transaction_log_error(code);
  }
}

void TransactionCopier::write(TransactionLog& log, std::span<const SourceTransaction* const> transactions,
                              Round& round) const {
  const std::int64_t now_ms = context_.registry.lane().ages().stamp().milliseconds;
  std::vector<CoordinatorRecord> records;
  for (const SourceTransaction* const theirs : transactions) {
    const CopyDecision decision =
        decide_copy({log.find(theirs->id), now_ms}, theirs->metadata, id_expiration_ms_ / kMirrorRenewalsPerExpiration);
    if (decision.is_in_use) {
      round.notices.add(TransactionNotice::kInUse, theirs->id,
                        "the id is already in use on Braid, so a commit from the source cannot be repeated here");
    } else if (theirs->metadata.state == TransactionState::kOngoing) {
      round.topic_notices.push_back({theirs->topics,
                                     {std::string(TransactionNotice::kOpen), theirs->id,
                                      "its transaction is open on the source, and counts as aborted on Braid"}});
    }
    if (!decision.next) continue;
    records.push_back(transaction_record(theirs->id, &*decision.next));
    if (records.back().size_bytes() <= context_.transactions.runtime().batch_bytes_max()) continue;
    records.pop_back();
    round.notices.add(TransactionNotice::kNotCopied, theirs->id, "its name is too long for a log file");
  }
  if (records.empty()) return;
  if (log.admits_commit(records)) return log.append(std::move(records));
  round.error = transaction_log_error(protocol::ErrorCode::kCoordinatorNotAvailable);
}

asio::awaitable<protocol::ErrorCode> abort_transaction_copies(const MirrorContext& context,
                                                              std::vector<std::int64_t> producer_ids) {
  std::ranges::sort(producer_ids);
  std::vector<std::string> ids;
  for (const auto& each : context.transactions.runtime().logs()) {
    if (!each->is_loaded()) co_return protocol::ErrorCode::kCoordinatorLoadInProgress;
    for (const auto& [id, entry] : each->entries())
      if (std::ranges::binary_search(producer_ids, entry.metadata.source.id.value)) ids.push_back(id);
  }
  for (const std::string& id : ids) {
    const TransactionCoordinator::Outcome outcome = co_await context.transactions.abort_copy(id);
    if (outcome.error != protocol::ErrorCode::kNone) co_return outcome.error;
  }
  co_return protocol::ErrorCode::kNone;
}

}  // namespace braid::broker
