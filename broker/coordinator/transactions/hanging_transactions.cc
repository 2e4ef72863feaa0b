#include "broker/coordinator/transactions/hanging_transactions.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>

#include "broker/coordinator/transactions/limits.h"
#include "broker/logging/log.h"
#include "broker/metadata/features.h"
#include "broker/metadata/partition_walk.h"
#include "broker/partition/mirror_state.h"
#include "broker/partition/producers/producer_entry.h"
#include "broker/partition/remote/spanning_outcome.h"
#include "broker/peer/leader_route.h"
#include "broker/peer/peers.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::ErrorCode;

/// The source cluster ends the transactions of a mirrored topic.
bool has_local_transactions(const Partition& partition) {
  const MirrorState* const mirror = partition.settings().mirror.get();
  return partition.is_writable() && partition.producers().first_unstable_offset() &&
         (mirror == nullptr || !mirror->is_read_only());
}

/// `by_producer` has the index of each transaction of the check.
void find_awaited(const TransactionLog& state, const TransactionCheck& check,
                  const std::multimap<protocol::ProducerId, std::size_t>& by_producer,
                  std::vector<std::int32_t>& known) {
  for (const auto& [id, entry] : state.entries()) {
    if (!entry.metadata.is_active()) continue;
    for (auto [next, end] = by_producer.equal_range(entry.metadata.producer.id); next != end; ++next)
      if (awaits_marker(entry.metadata, check.transactions[next->second]))
        known.push_back(static_cast<std::int32_t>(next->second));
  }
}

}  // namespace

HangingTransactions::HangingTransactions(PartitionRegistry& registry, TransactionContext& shared,
                                         CoordinatorRuntime<TransactionLog>& runtime, Peers& peers)
    : registry_(registry), shared_(shared), runtime_(runtime), peers_(peers), work_(registry.lane().loop()) {}

void HangingTransactions::start() {
  registry_.add_listener(*this);
  for (Partition* const partition : registry_.partitions()) leadership_gained(*partition);
  spawn(lane_.loop(), run());
}

void HangingTransactions::leadership_gained(Partition& partition) {
  if (!has_local_transactions(partition)) return;
  if (watched_.empty()) answered_at_ = lane_.clock().now();
  watched_[{partition.topic().id, partition.place().index}] = partition.view().end;
  work_.fire();
}

/// A coordinator can lose its state while the partitions of its transactions stay online.
void HangingTransactions::watch_if_idle(Partition& partition) {
  const auto written_at = partition.producers().transaction_counts().oldest_open_written_at;
  if (written_at && lane_.ages().is_older(written_at->milliseconds, kHangingScanInterval.count()))
    leadership_gained(partition);
}

asio::awaitable<void> HangingTransactions::run() {
  const std::chrono::milliseconds first_pause =
      shared_.metadata.clustered() ? kHangingCheckDelayInCluster : kMarkerBackoffMin;
  Backoff backoff(first_pause, kHangingCheckIntervalMax);
  protocol::Instant scan_at = lane_.clock().now() + kHangingScanInterval;
  while (!lane_.failed()) {
    const Trigger::Duration pause =
        watched_.empty() ? scan_at - lane_.clock().now() : Trigger::Duration(backoff.next());
    const bool has_news = co_await work_.wait(pause);
    if (has_news) {
      backoff.reset();
      co_await delay(first_pause);
    }
    if (lane_.clock().now() >= scan_at) {
      scan_at = lane_.clock().now() + kHangingScanInterval;
      auto walking =
          walk_partitions(registry_, shared_.metadata.image(), [this](Partition& each) { watch_if_idle(each); });
      co_await std::move(walking);
    }
    std::vector<Suspect> suspects = next_suspects();
    // Nearly always a coordinator knows them all, and then none has to prove its leadership with a write.
    bool is_answered = co_await drop_known(suspects, false);
    if (is_answered && shared_.metadata.clustered()) is_answered = co_await drop_known(suspects, true);
    if (!is_answered) continue;
    answered_at_ = lane_.clock().now();
    for (const Suspect& suspect : suspects)
      if (abort(suspect)) backoff.reset();
  }
}

/// The partitions take turns if there are too many for one check.
std::vector<HangingTransactions::Suspect> HangingTransactions::next_suspects() {
  std::vector<Suspect> suspects;
  auto next = watched_.lower_bound(next_watched_);
  for (std::size_t left = watched_.size(); left > 0 && suspects.size() < kTransactionsPerTickMax; --left) {
    if (next == watched_.end()) next = watched_.begin();
    const std::size_t before = suspects.size();
    const Partition* const partition = registry_.find(next->first.first, next->first.second);
    if (partition != nullptr && has_local_transactions(*partition)) {
      for (const ProducerTable::Listed& each : partition->producers().list())
        if (each.transaction_first && *each.transaction_first < next->second)
          suspects.push_back({{{partition->topic().name, partition->place().index}, {each.producer, each.epoch}},
                              partition->leader_epoch(),
                              each.last_offset});
    }
    next = suspects.size() == before ? watched_.erase(next) : std::next(next);
  }
  next_watched_ = next == watched_.end() ? Key() : next->first;
  return suspects;
}

asio::awaitable<bool> HangingTransactions::drop_known(std::vector<Suspect>& suspects, bool confirms_leadership) {
  if (suspects.empty()) co_return true;
  if (confirms_leadership) {  // stale metadata may lack the whole topic
    const protocol::Result<void> caught_up = co_await shared_.metadata.catch_up();
    if (caught_up.has_error()) co_return false;  // the back end logs an outage
  }
  const auto image = shared_.metadata.image();
  const TopicImage* const topic = image->find(kTransactionStateTopic);
  std::map<std::optional<HostPort>, std::vector<std::int32_t>> routes;
  for (std::int32_t index = 0; topic != nullptr && index < topic->partition_count; ++index)
    routes[route_to_leader(*image, *topic, index, shared_.inter_broker_listener).remote].push_back(index);
  if (!routes.empty() && routes.rbegin()->first && !all_brokers_support(*image, FeatureLevel::kMigration)) {
    report_delay(suspects, "not all brokers have been upgraded");
    co_return false;
  }
  ErrorCode error = ErrorCode::kNone;
  for (auto route = routes.begin(); route != routes.end() && !suspects.empty(); ++route) {
    TransactionCheck check;
    check.state_partitions = route->second;
    check.confirms_leadership = confirms_leadership;
    for (const Suspect& suspect : suspects) check.transactions.push_back(suspect.open);
    auto asking = ask(route->first, std::move(check));
    const TransactionCheckResult result = co_await std::move(asking);
    if (result.error != ErrorCode::kNone) error = result.error;
    const std::set<std::int32_t> known(result.known.begin(), result.known.end());
    std::vector<Suspect> unknown;
    for (std::size_t index = 0; index < suspects.size(); ++index)
      if (!known.contains(static_cast<std::int32_t>(index))) unknown.push_back(std::move(suspects[index]));
    suspects = std::move(unknown);
  }
  if (error == ErrorCode::kNone || suspects.empty()) co_return true;
  report_delay(suspects, "a coordinator is unavailable: " + std::string(protocol::name(error)));
  co_return false;
}

asio::awaitable<TransactionCheckResult> HangingTransactions::ask(std::optional<HostPort> coordinator,
                                                                 TransactionCheck check) {
  if (!coordinator) co_return co_await answer(std::move(check));
  auto asking = peers_.exchange(*coordinator, static_cast<protocol::ApiKey>(kCheckTransactionsApiKey), 0,
                                encode_transaction_check(check), kTransactionPeerTimeout);
  const protocol::Result<protocol::Bytes> body = co_await std::move(asking);
  protocol::Result<TransactionCheckResult> result = body.error();
  if (body.has_value()) result = decode_transaction_check_result(*body);
  co_return result.has_value() ? *result : TransactionCheckResult{ErrorCode::kNetworkException};
}

asio::awaitable<TransactionCheckResult> HangingTransactions::answer(TransactionCheck check) {
  std::multimap<protocol::ProducerId, std::size_t> by_producer;
  for (std::size_t index = 0; index < check.transactions.size(); ++index)
    by_producer.emplace(check.transactions[index].producer.id, index);
  const std::set<std::int32_t> wanted(check.state_partitions.begin(), check.state_partitions.end());
  std::vector<std::shared_ptr<TransactionLog>> logs = runtime_.logs();
  std::erase_if(logs, [&](const auto& each) { return !wanted.contains(each->index()); });

  TransactionCheckResult result;
  if (logs.size() < wanted.size()) result.error = ErrorCode::kNotCoordinator;
  for (const auto& each : logs) {
    if (!each->is_loaded()) result.error = ErrorCode::kCoordinatorLoadInProgress;
    if (each->is_loaded()) find_awaited(*each, check, by_producer, result.known);
  }
  const protocol::Instant deadline = lane_.clock().now() + kTransactionCommitTimeout;
  for (const auto& each : logs) {
    if (!check.confirms_leadership || result.error != ErrorCode::kNone) break;
    result.error = co_await each->available_by(deadline);
    if (result.error == ErrorCode::kNone)
      result.error = co_await each->confirm_leadership(kLeadershipProbeId, deadline);
  }
  co_return result;
}

void HangingTransactions::report_delay(const std::vector<Suspect>& suspects, std::string_view cause) {
  const protocol::Instant now = lane_.clock().now();
  if (now - answered_at_ < kHangingScanInterval) return;
  answered_at_ = now;
  const TransactionPartition& first = suspects.front().open.partition;
  log(LogLevel::kWarning, "transactions",
      "cannot tell yet whether open transactions hang, because " + std::string(cause),
      {{"transactions", std::to_string(suspects.size())},
       {"topic", first.topic},
       {"partition", std::to_string(first.index)}});
}

bool HangingTransactions::abort_before_adding(const TransactionMetadata& state,
                                              std::span<const TransactionTarget> targets) {
  if (shared_.metadata.clustered()) return true;  // this coordinator may be deposed
  return std::ranges::all_of(targets, [&](const TransactionTarget& target) {
    const std::optional<Suspect> suspect = find_open(state.producer.id, target);
    return !suspect || awaits_marker(state, suspect->open) || abort(*suspect);
  });
}

bool HangingTransactions::abort_earlier_epoch(ProducerIdentity producer, const TransactionTarget& target) {
  const std::optional<Suspect> suspect = find_open(producer.id, target);
  if (!suspect || suspect->open.producer.epoch >= producer.epoch) return false;
  abort(*suspect);  // or else at the retry
  return true;
}

Partition* HangingTransactions::find(std::string_view topic, std::int32_t index) const {
  const auto image = shared_.metadata.image();
  const TopicImage* const found = image->find(topic);
  Partition* const partition = found == nullptr ? nullptr : registry_.find(found->id, index);
  return partition != nullptr && has_local_transactions(*partition) ? partition : nullptr;
}

std::optional<HangingTransactions::Suspect> HangingTransactions::find_open(protocol::ProducerId producer,
                                                                           const TransactionTarget& target) const {
  const Partition* const partition = find(target.topic, target.index);
  const ProducerEntry* const entry = partition == nullptr ? nullptr : partition->producers().find(producer);
  if (entry == nullptr || !entry->transaction_first) return std::nullopt;
  return Suspect{{{std::string(target.topic), target.index}, {producer, entry->epoch}},
                 partition->leader_epoch(),
                 entry->last_offset};
}

bool HangingTransactions::abort(const Suspect& suspect) {
  const auto& [name, producer] = suspect.open;
  const Partition* const partition = find(name.topic, name.index);
  const ProducerEntry* const entry = partition == nullptr ? nullptr : partition->producers().find(producer.id);
  if (entry == nullptr || !entry->transaction_first || entry->last_offset != suspect.last_offset ||
      partition->leader_epoch() != suspect.leader_epoch)
    return false;
  const storage::Offset first = *entry->transaction_first;
  if (has_remote_outcome(partition->remote(), producer.id.value, first)) return false;
  TransactionTarget target{name.topic, name.index};
  // The marker keeps both epochs, so that it fences neither the producer nor its coordinator.
  if (!shared_.markers.try_append(
          {.marker = {protocol::ControlType::kAbort, producer.id.value, producer.epoch, entry->coordinator_epoch},
           .targets = {&target, 1}}))
    return false;
  ++shared_.counters.hanging_aborted;
  log(LogLevel::kWarning, "transactions",
      "aborted a transaction that no coordinator will end; if its producer committed it, read_committed consumers now "
      "miss these records",
      {{"topic", name.topic},
       {"partition", std::to_string(name.index)},
       {"first_offset", std::to_string(first.value)},
       {"last_offset", std::to_string(suspect.last_offset.value)},
       {"producer_id", std::to_string(producer.id.value)},
       {"producer_epoch", std::to_string(producer.epoch)}});
  return true;
}

}  // namespace braid::broker
