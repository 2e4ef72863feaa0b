#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <exception>
#include <utility>

#include "broker/broker_wiring.h"
#include "broker/cluster/service/clean_shutdown.h"
#include "broker/cluster/service/cluster_service.h"
#include "broker/directories/directory_set.h"
#include "broker/logging/log.h"
#include "broker/replication/service/replication_service.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/thread_plan.h"
#include "broker/security/sasl/authentication.h"

namespace braid::broker {

namespace asio = boost::asio;

namespace {

/// A directory without the mark of the others may have been restored from a backup.
BrokerEpoch common_clean_shutdown_epoch(StoreSet& stores, storage::FileSystem& metadata_files) {
  const BrokerEpoch epoch = load_clean_shutdown_epoch(metadata_files);
  for (const LogDirectory& directory : stores.directories()) {
    if (epoch == 0 || directory.store == nullptr || directory.store->log().partitions().empty()) continue;
    if (load_clean_shutdown_epoch(*directory.store->parts().directory->files()) == epoch) continue;
    log(LogLevel::kWarning, "cluster",
        "a data directory lacks the mark of the last clean shutdown, so this start counts as one after a crash",
        {{"directory", directory.path}});
    return 0;
  }
  return epoch;
}

}  // namespace

std::string Broker::Wiring::start_metadata(const std::string& cluster_id_if_new) {
  if (!parts->metadata.clustered()) return run_startup_step(parts->metadata.start(cluster_id_if_new));
  auto etcd = std::make_unique<EtcdClient>(loops.front()->context(), cluster_settings(config).etcd_endpoints,
                                           authentication.etcd_tls());
  replication =
      std::make_unique<ReplicationService>(parts->registry, parts->metadata, parts->workers, parts->mapped_reads,
                                           parts->peers, settings.node_id, data->files());
  if (relocating != nullptr) replication->damage_watch().observe(*relocating, data->lost_synced_data());
  if (directories != nullptr)
    directories->on_store_opened([this](HostedStore& store) {
      replication->damage_watch().observe(*store.parts().relocation, store.parts().directory->lost_synced_data());
    });
  cluster = std::make_unique<ClusterService>(parts->lane, parts->metadata, std::move(etcd), [this] {
    give_up("forced shutdown: another process has registered with this node.id");
  });
  return run_startup_step(cluster->start_metadata(cluster_id_if_new, lost_synced_data()));
}

/// The last step of startup: the listeners are bound, so their ports are known, but they do not accept yet.
std::string Broker::Wiring::join_cluster() {
  std::vector<Endpoint> endpoints;
  endpoints.reserve(facts.addresses.size());
  for (const AdvertisedAddress& address : facts.addresses)
    endpoints.push_back({address.listener, address.host, address.port});
  const BrokerEpoch clean_epoch =
      data->files() == nullptr ? 0 : common_clean_shutdown_epoch(parts->stores, *data->files());
  std::string problem = run_startup_step(cluster->register_broker(std::move(endpoints), clean_epoch));
  if (!problem.empty() || stopping) return problem;
  replication->on_contacts(
      [this](const PeerContacts& contacts) { cluster->report_peers(contacts.silent(), contacts.is_isolated()); });
  const auto next_stream_loop = [this, count = std::size_t{0}]() mutable -> asio::io_context& {
    return loops[ThreadPlan::other_loop(count++, loops.size())]->context();
  };
  replication->start(cluster->epoch(), next_stream_loop,
                     [this](BrokerId peer, BrokerEpoch epoch) { cluster->peer_down(peer, epoch); });
  if (directories != nullptr) directories->start_reporting();
  // With a block of ids in hand, new idempotent producers can start while etcd is down.
  asio::co_spawn(loops.front()->context(), parts->producer_ids.reserve_block(), asio::detached);
  return {};
}

void Broker::Wiring::hand_over_and_drain() {
  if (cluster == nullptr || cluster->epoch() == 0 || !config.boolean("controlled.shutdown.enable")) return drain();
  spawn(loops.front()->context(), cluster->hand_over(settings.drain_max), [this] { drain(); });
}

void Broker::Wiring::leave_and_finish() {
  if (cluster == nullptr) return finish();
  spawn(loops.front()->context(), cluster->leave(), [this] { finish(); });
}

void Broker::Wiring::mark_clean_shutdown() const {
  if (cluster == nullptr || data->files() == nullptr) return;
  if (std::ranges::any_of(parts->stores.all(), &HostedStore::failed)) return;
  for (const HostedStore* const store : parts->stores.all()) {
    const auto recorded = record_clean_shutdown(*store->parts().directory->files(), cluster->epoch());
    if (recorded.has_error())
      log(LogLevel::kWarning, "cluster", "cannot record the clean shutdown, so it counts as a crash",
          {{"cause", recorded.error().message()}});
  }
}

}  // namespace braid::broker
