#include "broker/metadata/local_backend.h"

#include <algorithm>

#include "broker/metadata/local_replicas.h"
#include "broker/partition/hosted_store.h"
#include "storage/errors.h"

namespace braid::broker {

namespace asio = boost::asio;

asio::awaitable<std::string> LocalBackend::open(std::string cluster_id_if_new) {
  if (applied_.membership())
    co_return "the data directory belongs to a member of a cluster; set cluster.etcd.endpoints";
  if (!applied_.state().cluster_id().empty()) co_return std::string{};
  const auto name_cluster = [&] { return MetadataDecision{record_of_cluster(cluster_id_if_new)}; };
  const auto committed = co_await commit(name_cluster);
  if (committed.has_error()) co_return "cannot read or create the metadata log: " + committed.error().message();
  co_return std::string{};
}

asio::awaitable<protocol::Result<void>> LocalBackend::commit(DecideMetadata decide) {
  storage::LogPosition end;
  while (true) {
    const MetadataDecision decision = decide();
    if (decision.empty()) co_return protocol::ok();
    const auto appended = applied_.append(decision);
    if (appended.has_value()) {
      end = *appended;
      break;
    }
    if (appended.error() != make_error_code(storage::StorageErrc::not_yet)) co_return appended.error();
    co_await lane_.moved();
  }
  const auto reconciled = co_await applied_.replicas().reconciled();
  if (reconciled.has_error()) co_return reconciled.error();
  const bool synced =
      co_await registry_.stores().metadata_store().reached(storage::Durability::kSynced, std::max(end, *reconciled));
  if (!synced) co_return make_error_code(storage::StorageErrc::failed);
  co_return protocol::ok();
}

}  // namespace braid::broker
