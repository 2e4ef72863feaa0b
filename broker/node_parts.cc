#include "broker/node_parts.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "broker/api/share/local_produce.h"
#include "broker/group_kinds.h"
#include "broker/metadata/state.h"
#include "broker/metadata/topics/topic_access.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/tiering/admin/remote_admin.h"
#include "broker/tiering/read/caching_remote_reader.h"
#include "broker/tiering/service/tiering.h"
#include "storage/clock/cleaner_state.h"

namespace braid::broker {
namespace {

FetchSessions::Limits session_limits(const Config& config) {
  constexpr std::int64_t kEvictableAfterMs = 120'000;  // as Kafka's
  const std::int64_t slots = config.integer("max.incremental.fetch.session.cache.slots");
  return {static_cast<std::size_t>(std::max<std::int64_t>(0, slots)), kEvictableAfterMs};
}

/// Every directory saves the clock, but only the one with the metadata takes part in every run.
storage::AgeClock restore_ages(const StoreParts& store, const protocol::Clock& clock) {
  return store.directory != nullptr ? storage::load_age_clock(*store.directory->files, clock)
                                    : storage::AgeClock(clock.wall_now(), clock.now());
}

}  // namespace

NodeParts::NodeParts(const Surroundings& of, std::function<void()> storage_failed)
    : audit(of.config, of.clock),
      authorizer(of.config, of.clock,
                 [this](std::string_view topic) { return std::string(base_topic_of(*metadata.image(), topic)); }),
      quotas(of.config),
      lane(of.loop, of.clock, restore_ages(of.store, of.clock)),
      peers(of.loop, of.authentication, of.clock),
      stores(lane, of.store, of.config.integer("producer.id.expiration.ms"), std::move(storage_failed)),
      registry(stores),
      metadata(registry, of.config),
      topics(registry, metadata),
      configs(metadata),
      producer_ids(metadata),
      fetch_sessions(session_limits(of.config)),
      workers(of.worker_threads),
      mapped_reads(of.config, of.loop, of.clock),
      indexer(registry, metadata),
      groups(registry, metadata, topics, of.config, kGroupKinds, [this] { return directories.is_holding(); }),
      transactions({registry, metadata, topics, producer_ids, peers, of.config},
                   [this](Partition& partition, const protocol::EndTxnMarker& marker) {
                     groups.marker_appended(partition, marker);
                   }),
      share_coordinator(registry, metadata, topics, peers, of.config),
      share_sessions({registry, workers, groups.environment(), share_coordinator,
                      DeadLetterQueue(registry, metadata, topics, workers, peers, producer_ids, authorizer,
                                      [this](std::int16_t version, protocol::Bytes body) {
                                        return produce_locally(node, version, std::move(body));
                                      })},
                     static_cast<std::size_t>(of.config.integer("group.share.max.share.sessions"))),
      schedules(registry, metadata, topics, peers,
                [this](std::int16_t version, protocol::Bytes body) {
                  return produce_locally(node, version, std::move(body));
                }),
      producer_expiry(registry, metadata,
                      std::chrono::milliseconds(of.config.integer("producer.id.expiration.check.interval.ms"))),
      mirror({registry, metadata, topics, groups, transactions, share_coordinator, peers, of.config}),
      telemetry(of.loop, of.clock, metadata, workers, of.config),
      directories(registry, metadata, of.directories, of.config),
      object_store(of.object_store),
      remote_reader(std::make_shared<CachingRemoteReader>(
          registry, object_store, static_cast<std::size_t>(of.config.integer("remote.fetch.cache.bytes")),
          [this] { return metadata.image()->broker; })),
      tiering(
          std::make_shared<Tiering>(registry, metadata, directories, groups, share_coordinator, peers, object_store)),
      remote_admin(object_store ? std::make_shared<RemoteAdmin>(registry, metadata, topics, object_store) : nullptr),
      node{.facts = of.facts,
           .config = of.config,
           .clock = of.clock,
           .authentication = of.authentication,
           .audit = audit,
           .peers = peers,
           .authorizer = authorizer,
           .quotas = quotas,
           .lane = lane,
           .stores = stores,
           .registry = registry,
           .metadata = metadata,
           .placement = directories.placement(),
           .topics = topics,
           .configs = configs,
           .producer_ids = producer_ids,
           .fetch_sessions = fetch_sessions,
           .workers = workers,
           .mapped_reads = mapped_reads,
           .indexer = indexer,
           .groups = groups,
           .transactions = transactions,
           .share_coordinator = share_coordinator,
           .share_sessions = share_sessions,
           .schedules = schedules,
           .mirror = mirror,
           .telemetry = telemetry,
           .tiering = *tiering,
           .request_bytes = of.request_bytes,
           .fetch_bytes = of.fetch_bytes,
           .remote_admin = remote_admin.get()} {
  registry.set_remote_reader(remote_reader.get());
  metadata.listen([this](const MetadataChange& change) {
    peers.metadata_changed(change, metadata.state().cluster_id());
    // Iterators of two indexes are equal only while they share their root, which any change copies.
    if (change.before.resources.begin() != change.after.resources.begin()) share_sessions.settings_changed();
  });
}

void NodeParts::renew_in_each_file(HostedStore& store) {
  store.watch_growth(next_renewal(store), [this, &store] {
    if (!renew(nullptr)) return store.log().progress().written;  // tried again at the next turn
    return next_renewal(store);
  });
}

bool NodeParts::renew(const HostedStore* only) {
  const bool includes_metadata = only == nullptr || only == &stores.metadata_store();
  if (includes_metadata && !metadata.renew()) return false;
  groups.renew(only);
  transactions.runtime().renew(only);
  share_coordinator.runtime().renew(only);
  schedules.progress_logs().renew(only);
  return true;
}

storage::LogPosition NodeParts::next_renewal(const HostedStore& store) {
  constexpr std::int64_t kOthersBytesMin = 8;  // for each byte that is said again
  const std::int64_t file_bytes = store.log().file_bytes();
  // On a small volume, a file holds fewer bytes than it takes positions.
  const DataDirectory* const data = store.parts().directory;
  const std::int64_t stored_bytes = data != nullptr ? data->layout.footprint().file_bytes : 0;
  const std::int64_t positions_per_byte = stored_bytes > 0 ? file_bytes / stored_bytes : 1;
  const std::int64_t position = store.log().progress().written.value +
                                kOthersBytesMin * positions_per_byte *
                                    (metadata.live_bytes() + groups.live_bytes() + transactions.runtime().live_bytes() +
                                     share_coordinator.runtime().live_bytes() + schedules.progress_logs().live_bytes());
  return storage::LogPosition{(position / file_bytes + 1) * file_bytes};
}

}  // namespace braid::broker
