#include "broker/node_parts.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "broker/coordinator/group_kinds.h"

namespace braid::broker {
namespace {

FetchSessions::Limits session_limits(const Config& config) {
  constexpr std::int64_t kEvictableAfterMs = 120'000;  // as Kafka's
  const std::int64_t slots = config.integer("max.incremental.fetch.session.cache.slots");
  return {static_cast<std::size_t>(std::max<std::int64_t>(0, slots)), kEvictableAfterMs};
}

}  // namespace

NodeParts::NodeParts(const Surroundings& of, std::function<void()> storage_failed)
    : authorizer(of.config, of.clock,
                 [this](std::string_view topic) {
                   const MetadataImage::TopicPointer view = metadata.image()->views.find(topic);
                   return view == nullptr ? std::string() : view->settings->view->source;
                 }),
      quotas(of.config),
      lane(of.loop),
      peers(of.loop, of.authentication, of.clock),
      shard(lane, of.store, of.clock, of.config.integer("producer.id.expiration.ms"), std::move(storage_failed)),
      metadata(shard, of.config),
      topics(shard, metadata),
      configs(metadata),
      producer_ids(metadata),
      fetch_sessions(session_limits(of.config)),
      workers(of.worker_threads),
      indexer(shard, metadata, workers),
      groups(shard, metadata, topics, workers, of.config, kGroupKinds),
      transactions({shard, metadata, topics, producer_ids, workers, peers, of.config},
                   [this](Partition& partition, const protocol::EndTxnMarker& marker) {
                     groups.marker_appended(partition, marker);
                   }),
      producer_expiry(shard, std::chrono::milliseconds(of.config.integer("producer.id.expiration.check.interval.ms"))),
      node{.facts = of.facts,
           .config = of.config,
           .clock = of.clock,
           .authentication = of.authentication,
           .peers = peers,
           .authorizer = authorizer,
           .quotas = quotas,
           .shard = shard,
           .metadata = metadata,
           .topics = topics,
           .configs = configs,
           .producer_ids = producer_ids,
           .fetch_sessions = fetch_sessions,
           .workers = workers,
           .indexer = indexer,
           .groups = groups,
           .transactions = transactions,
           .request_bytes = of.request_bytes,
           .fetch_bytes = of.fetch_bytes} {}

void NodeParts::renew_in_each_file() {
  shard.watch_growth(next_renewal(), [this] {
    if (!renew()) return shard.store().progress().written;  // tried again at the next turn
    return next_renewal();
  });
}

bool NodeParts::renew() {
  if (!metadata.renew()) return false;
  groups.renew();
  transactions.runtime().renew();
  return true;
}

storage::LogPosition NodeParts::next_renewal() {
  constexpr std::int64_t kOthersBytesMin = 8;  // for each byte that is said again
  const std::int64_t file_bytes = shard.store().file_bytes();
  const std::int64_t position =
      shard.store().progress().written.value +
      kOthersBytesMin * (metadata.live_bytes() + groups.live_bytes() + transactions.runtime().live_bytes());
  return storage::LogPosition{(position / file_bytes + 1) * file_bytes};
}

}  // namespace braid::broker
