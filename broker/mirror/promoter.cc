#include "broker/mirror/promoter.h"

#include <algorithm>

#include "broker/config/excerpt.h"
#include "broker/coordinator/transactions/transaction_metadata.h"
#include "broker/logging/log.h"
#include "broker/metadata/features.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/transactions/transaction_copier.h"
#include "broker/partition/closing_marker.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

/// Fails if the log has no space for a marker now.
protocol::Result<void> abort_open_transactions(Partition& partition, protocol::WallTime now) {
  for (const ProducerTable::Listed& open : producers_in_transaction(partition)) {
    TRY_DO(append_closing_marker(partition, {open.producer, open.epoch}, now));
    log(LogLevel::kWarning, "mirror", "aborted a transaction that was open on the source",
        {{"topic", partition.topic().name},
         {"partition", std::to_string(partition.place().index)},
         {"first_offset", std::to_string(open.transaction_first->value)}});
  }
  return protocol::ok();
}

/// Only live brokers are asked, so a coordinator without a leader causes no error.
bool has_all_transaction_coordinators(const MetadataImage& image) {
  const TopicImage* const topic = image.find(kTransactionStateTopic);
  for (std::int32_t index = 0; topic != nullptr && index < topic->partition_count; ++index)
    if (image.leader(*topic, index) < 0) return false;
  return true;
}

}  // namespace

bool is_sealed(const TopicImage& topic) {
  for (std::int32_t index = 0; index < topic.partition_count; ++index)
    if (topic.settings->mirror->partition(index).end < 0) return false;
  return true;
}

asio::awaitable<MirrorResponse> Promoter::begin(std::vector<std::string> names) {
  protocol::Result<void> committed = co_await context_.metadata.catch_up();
  const auto image = context_.metadata.image();
  std::set<protocol::Uuid> ids;
  for (const std::string& name : names) {
    const TopicImage* const topic = image->find(name);
    if (committed.has_value() && (topic == nullptr || topic->settings->mirror == nullptr))
      co_return MirrorResponse{protocol::ErrorCode::kUnknownTopicOrPartition,
                               excerpt(name) + " is not a mirrored topic"};
    if (topic != nullptr) ids.insert(topic->id);
  }
  const ChangeMirror promote = [](const TopicImage& /*topic*/, MirrorState& change) {
    return std::exchange(change.phase, MirrorPhase::kPromoting) == MirrorPhase::kMirroring;
  };
  // This covers a source whose producer ids are unknown, and batches that an earlier release has mirrored.
  if (committed.has_value()) committed = co_await keep_producer_ids_above(context_, 0);
  if (committed.has_value()) committed = co_await change_mirrors(context_.metadata, ids, promote);
  if (committed.has_value()) co_return MirrorResponse();
  co_return MirrorResponse{commit_error_code(committed.error()), commit_error_message(committed.error())};
}

void Promoter::proceed() {
  if (!std::exchange(running_, true)) spawn(context_.loop(), run());
}

asio::awaitable<void> Promoter::run() {
  co_await yield_to(context_.loop());  // out of the metadata listener
  while (true) {
    std::vector<MetadataImage::TopicPointer> topics;
    const auto image = context_.metadata.image();
    for (const auto& topic : image->by_name)
      if (topic->settings->mirror != nullptr && topic->settings->mirror->phase == MirrorPhase::kPromoting)
        topics.push_back(topic);
    if (topics.empty()) break;
    co_await abort_copies(topics);
    Seals seals = close_logs(topics);
    if (!seals.empty()) co_await seal(std::move(seals));
    if (context_.is_controller()) co_await finish(topics);
    co_await delay(kMirrorRetryPause);
  }
  running_ = false;
}

void Promoter::for_each_unsealed(const std::vector<MetadataImage::TopicPointer>& topics,
                                 const std::function<void(Partition&)>& visit) const {
  std::size_t count = 0;
  for (const auto& topic : topics) {
    for (std::int32_t index = 0; index < topic->partition_count && count < kMirrorPartitionsPerCommit; ++index) {
      Partition* const partition = context_.registry.find(topic->id, index);
      if (partition == nullptr || !partition->is_writable() || partition->settings().mirror->partition(index).end >= 0)
        continue;
      ++count;
      visit(*partition);
    }
  }
}

// A copy of a transactional id may say that a transaction was committed whose marker has not arrived. A missing
// coordinator must not keep the topics read-only, so this gives up after a while.
asio::awaitable<void> Promoter::abort_copies(const std::vector<MetadataImage::TopicPointer>& topics) {
  std::set<std::int64_t> producers;
  std::set<protocol::Uuid> affected;
  for_each_unsealed(topics, [&producers, &affected](Partition& partition) {
    for (const ProducerTable::Listed& open : partition.producers().list()) {
      if (!open.transaction_first) continue;
      producers.insert(open.producer.value);
      affected.insert(partition.topic().id);
    }
  });
  if (producers.empty() || !all_brokers_support(*context_.metadata.image(), FeatureLevel::kMigration)) co_return;
  MirrorRequest request{MirrorRequest::Action::kAbortCopies};
  request.producer_ids.assign(producers.begin(), producers.end());
  const protocol::Instant deadline = context_.now() + kMirrorPeerTimeout;
  while (context_.now() < deadline) {
    const bool has_coordinators = has_all_transaction_coordinators(*context_.metadata.image());
    const protocol::ErrorCode error = co_await abort_transaction_copies(context_, request.producer_ids);
    auto asking = ask_other_brokers(context_, request, ClusterReport());
    const ClusterReport others = co_await std::move(asking);
    if (has_coordinators && error == protocol::ErrorCode::kNone && others.is_complete) co_return;
    co_await delay(kMirrorRetryPause);
  }
  unfenced_.merge(affected);
  log(LogLevel::kWarning, "mirror",
      "a transaction coordinator is unavailable, so it may accept a repeated commit of an aborted transaction",
      {{"producers", std::to_string(producers.size())}});
}

Promoter::Seals Promoter::close_logs(const std::vector<MetadataImage::TopicPointer>& topics) {
  Seals seals;
  for_each_unsealed(topics, [&](Partition& partition) {
    if (abort_open_transactions(partition, context_.wall_now()).has_value())
      seals[{partition.topic().id, partition.place().index}] = {partition.leader_epoch(), partition.view().end};
  });
  return seals;
}

// Whatever fails here is tried again in the next round.
asio::awaitable<void> Promoter::seal(Seals seals) {
  const protocol::Instant deadline = context_.now() + kMirrorPeerTimeout;
  StorePositions appended;
  for (const auto& entry : seals) {
    HostedStore& store = context_.registry.find(entry.first.first, entry.first.second)->store();
    appended.add(store, store.appended_end());
  }
  const protocol::Result<void> synced = co_await appended.synced_unless_full(context_.registry.lane(), deadline);
  if (synced.has_error()) co_return;
  std::set<protocol::Uuid> ids;
  for (auto next = seals.begin(); next != seals.end();) {
    Partition* const partition = context_.registry.find(next->first.first, next->first.second);
    bool is_committed = false;
    if (partition != nullptr && partition->leader_epoch() == next->second.epoch) {
      const protocol::Result<void> outcome =
          co_await partition->store().committed(*partition, next->second.end, deadline);
      is_committed = outcome.has_value();
    }
    if (is_committed) ids.insert(next->first.first);
    next = is_committed ? std::next(next) : seals.erase(next);
  }
  const ChangeMirror record = [&seals](const TopicImage& topic, MirrorState& change) {
    for (auto next = seals.lower_bound({topic.id, 0}); next != seals.end() && next->first.first == topic.id; ++next) {
      const std::int32_t index = next->first.second;
      const MirroredPartition& before = topic.settings->mirror->partition(index);
      if (before.end < 0 && has_leader_epoch(topic, index, next->second.epoch))
        change.partitions[index] = {before.start, before.source_start, next->second.end.value};
    }
    return !change.partitions.empty();
  };
  if (!ids.empty()) static_cast<void>(co_await change_mirrors(context_.metadata, ids, record));
}

// A follower that did not know the ends yet would take the first local batches for the source's.
asio::awaitable<void> Promoter::finish(const std::vector<MetadataImage::TopicPointer>& topics) {
  MirrorRequest request;
  request.topics.emplace();
  const auto image = context_.metadata.image();
  for (const auto& topic : topics)
    if (const TopicImage* const current = image->find(topic->id); current != nullptr && is_sealed(*current))
      request.topics->push_back(topic->name);
  if (request.topics->empty()) co_return;
  const ClusterReport all = co_await gather_reports(context_, std::move(request));
  if (!all.is_complete) co_return;
  std::set<protocol::Uuid> ids;
  for (const auto& [name, topic] : all.report.topics)
    if (const TopicImage* const known = image->find(name); known != nullptr && topic.is_sealed) ids.insert(known->id);
  const ChangeMirror open = [](const TopicImage& /*topic*/, MirrorState& change) {
    change.stop = {};
    return std::exchange(change.phase, MirrorPhase::kPromoted) == MirrorPhase::kPromoting;
  };
  static_cast<void>(co_await change_mirrors(context_.metadata, ids, open));  // or in the next round
}

}  // namespace braid::broker
