#include "broker/metadata/local_backend.h"

#include <algorithm>
#include <optional>

#include "broker/metadata/local_replicas.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/write_retry.h"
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
  std::optional<storage::LogPosition> end;
  const auto append = [&]() -> boost::system::error_code {
    const MetadataDecision decision = decide();
    if (decision.empty()) return {};
    TRY(end, applied_.append(decision));
    return {};
  };
  const protocol::Result<void> appended = co_await write_when_possible(lane_, append);
  if (!end) co_return appended;
  const auto reconciled = co_await applied_.replicas().reconciled();
  if (reconciled.has_error()) co_return reconciled.error();
  const bool synced =
      co_await registry_.stores().metadata_store().reached(storage::Durability::kSynced, std::max(*end, *reconciled));
  if (!synced) co_return make_error_code(storage::StorageErrc::failed);
  co_return protocol::ok();
}

}  // namespace braid::broker
