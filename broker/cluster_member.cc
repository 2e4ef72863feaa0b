#include "broker/cluster_member.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <memory>
#include <utility>
#include <vector>

#include "broker/cluster/service/clean_shutdown.h"
#include "broker/logging/log.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/thread_plan.h"
#include "broker/security/sasl/authentication.h"
#include "storage/clock/cleaner_state.h"
#include "storage/relocation/catalog_check.h"

namespace braid::broker {

namespace asio = boost::asio;

namespace {

storage::FileSystem& files_of(const HostedStore& store) { return *store.parts().directory->files; }

/// A directory without the mark of the others may have been restored from a backup.
BrokerEpoch common_clean_shutdown_epoch(StoreSet& stores) {
  const BrokerEpoch epoch = load_clean_shutdown_epoch(files_of(stores.metadata_store()));
  for (const LogDirectory& directory : stores.directories()) {
    if (epoch == 0 || directory.store == nullptr || directory.store->log().partitions().empty()) continue;
    if (load_clean_shutdown_epoch(files_of(*directory.store)) == epoch) continue;
    log(LogLevel::kWarning, "cluster",
        "a data directory lacks the mark of the last clean shutdown, so this start counts as one after a crash",
        {{"directory", directory.path}});
    return 0;
  }
  return epoch;
}

}  // namespace

ClusterMember::ClusterMember(NodeParts& parts, std::function<void()> superseded)
    : parts_(parts),
      replication_(parts.registry, parts.metadata, parts.stores.metadata_store().disk().threads(), parts.mapped_reads,
                   parts.peers, parts.node.facts.node_id, &files_of(parts.stores.metadata_store())),
      service_(parts.lane, parts.metadata, parts.node.authentication.etcd_tls(), std::move(superseded)),
      logins_(parts.lane.loop(), parts.peers, parts.lane.clock(), parts.node.facts.node_id,
              parts.node.authentication.find(parts.peers.listener_name()) != nullptr),
      credential_(parts.node.authentication, parts.metadata) {
  parts.directories.on_store_opened([this](HostedStore& store) {
    replication_.damage_watch().observe(*store.parts().relocation, store.parts().directory->lost_synced_data);
  });
}

asio::awaitable<std::string> ClusterMember::start_metadata(std::string cluster_id_if_new) {
  std::vector<storage::FileSystem*> damaged;
  for (const HostedStore* const store : parts_.stores.all())
    if (store->parts().directory->lost_synced_data) damaged.push_back(&files_of(*store));
  std::string problem = co_await service_.start_metadata(std::move(cluster_id_if_new), !damaged.empty());
  if (!problem.empty()) co_return problem;
  await_peers_if_new();
  // The new store id is durable now, and keeps the replicas out of sync from here on.
  for (storage::FileSystem* const files : damaged) {
    if (const auto forgotten = storage::forget_catalog_rebuild(*files); forgotten.has_error())
      log(LogLevel::kWarning, "cluster", "cannot remove catalog-rebuilt, so the next start also counts as lost data",
          {{"cause", forgotten.error().message()}});
  }
  co_return problem;
}

/// The wait is saved before the registration, after which the directory no longer counts as new.
void ClusterMember::await_peers_if_new() {
  const auto image = parts_.metadata.image();
  const BrokerRegistration* const previous = image->cluster->find(parts_.node.facts.node_id);
  if (!image->cluster->has_feature(FeatureLevel::kManyTopics) ||
      (previous != nullptr && previous->store_id == parts_.metadata.applied().membership()->store_id))
    return;
  parts_.lane.ages().await_peers();
  storage::FileSystem& files = files_of(parts_.stores.metadata_store());
  auto state = storage::CleanerState::load(files);
  if (state.has_error()) return;  // the cleaner reports that, and begins a hold
  state->clock.add_unmeasured_gap();
  if (const auto saved = state->save(files); saved.has_error())
    log(LogLevel::kWarning, "cluster", "cannot write cleaner-state; the cleaner will try again",
        {{"cause", saved.error().message()}});
}

void ClusterMember::report_clock() {
  const auto report =
      clock_.tick(parts_.lane.ages(), *parts_.metadata.image()->cluster, parts_.directories.is_holding());
  if (report) replication_.broadcast(*report);
}

asio::awaitable<std::string> ClusterMember::register_broker() {
  std::vector<Endpoint> endpoints;
  endpoints.reserve(parts_.node.facts.addresses.size());
  for (const AdvertisedAddress& address : parts_.node.facts.addresses)
    endpoints.push_back({address.listener, address.host, address.port});
  // The peers should know the credential when they see the registration. While another process has this node id, its
  // credential must stay until this one has replaced it.
  std::string problem = credential_.check_rights(parts_.node.authorizer);
  if (problem.empty() && !parts_.metadata.image()->cluster->status(parts_.node.facts.node_id).alive)
    problem = co_await credential_.store();
  if (!problem.empty()) co_return problem;
  auto registering = service_.register_broker(std::move(endpoints), common_clean_shutdown_epoch(parts_.stores));
  problem = co_await std::move(registering);
  if (problem.empty()) problem = co_await credential_.store();
  co_return problem;
}

void ClusterMember::start(EventLoops& loops, std::function<void(bool)> set_serving,
                          std::function<void(bool)> force_reconnects) {
  replication_.on_contacts(
      [this](const PeerContacts& contacts) { service_.report_peers(contacts.silent(), contacts.is_isolated()); });
  replication_.on_clock([this](BrokerId peer, const StreamClock& report) {
    clock_.receive(parts_.lane.ages(), *parts_.metadata.image()->cluster, peer, report);
  });
  const auto next_stream_loop = [&loops, count = std::size_t{0}] mutable -> asio::io_context& {
    return loops[ThreadPlan::other_loop(count++, loops.size())];
  };
  replication_.start(service_.epoch(), next_stream_loop,
                     [this](BrokerId peer, BrokerEpoch epoch) { service_.peer_down(peer, epoch); });
  parts_.directories.placement().offline().start_reporting();
  logins_.update(*parts_.metadata.image()->cluster);
  parts_.directories.on_sample([this, notify = std::move(set_serving), reconnect = std::move(force_reconnects)] {
    report_disk();
    replication_.report_full(parts_.directories.full_stores());
    notify(!service_.has_withdrawn());
    replication_.report_membership();
    report_clock();
    keep_credential_stored();
    logins_.update(*parts_.metadata.image()->cluster);
    const ReplicatorHealth& health = replication_.health();
    service_.report_impaired(health.is_impaired);
    if (std::exchange(reconnect_count_, health.reconnect_count) != health.reconnect_count)
      reconnect(parts_.directories.disk_state() == DiskState::kHung);
  });
  // With a block of ids in hand, new idempotent producers can start while etcd is down.
  asio::co_spawn(loops.first(), parts_.producer_ids.reserve_block(), asio::detached);
}

/// The feature level may have risen, or a process that failed to replace this one may have stored its own credential.
void ClusterMember::keep_credential_stored() {
  if (!credential_.is_due()) return;
  const BrokerStatus own = parts_.metadata.image()->cluster->status(parts_.node.facts.node_id);
  // The metadata log reports the cause of a failure, and the next call tries again.
  if (own.alive && own.epoch == service_.epoch())
    asio::co_spawn(parts_.lane.loop(), credential_.store(), asio::detached);
}

void ClusterMember::report_disk() {
  const DiskMonitor& monitor = *parts_.directories.all().front().monitor();
  replication_.report_stall(monitor.write_stall());
  // Brokers compare only their writes, so a hung read is never taken for a shared stall.
  const bool is_shared =
      monitor.state() == DiskState::kHung && !monitor.has_hung_read() && !replication_.health().stalls_alone;
  const ReplicatorHealth& health = replication_.health();
  service_.report_log_wait(health.is_slow, health.longest_wait, health.longest_peer_wait);
  service_.report_disk(parts_.directories.disk_state(), is_shared);
}

std::vector<std::string_view> ClusterMember::unready_reasons() {
  auto reasons = service_.unready_reasons([this, full = parts_.directories.full_stores()](const ReplicaKey& key) {
    const Partition* const partition = parts_.registry.find(key.topic, key.index);
    return partition != nullptr && (partition->store().mask() & full) != 0;
  });
  const Freshness freshness = replication_.health().freshness;
  if (freshness == Freshness::kOutdated) reasons.emplace_back("the metadata is outdated");
  if (freshness == Freshness::kUnknown) reasons.emplace_back("neither etcd nor the other brokers are reachable");
  if (const std::string_view login = logins_.unready_reason(); !login.empty()) reasons.push_back(login);
  return reasons;
}

bool ClusterMember::hands_over() const {
  return service_.epoch() != 0 && parts_.node.config.boolean("controlled.shutdown.enable");
}

void ClusterMember::mark_clean_shutdown() const {
  if (std::ranges::any_of(parts_.stores.all(), &HostedStore::failed)) return;
  for (const HostedStore* const store : parts_.stores.all()) {
    const auto recorded = record_clean_shutdown(files_of(*store), service_.epoch());
    if (recorded.has_error())
      log(LogLevel::kWarning, "cluster", "cannot record the clean shutdown, so it counts as a crash",
          {{"cause", recorded.error().message()}});
  }
}

}  // namespace braid::broker
