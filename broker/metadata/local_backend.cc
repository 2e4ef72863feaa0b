#include "broker/metadata/local_backend.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "broker/metadata/local_replicas.h"
#include "broker/metadata/metadata_errc.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/write_retry.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

/// Most requests that change the metadata carry no timeout, and their clients wait for 30 s by default.
constexpr std::chrono::seconds kLocalCommitTimeout{25};

protocol::Result<void> as_commit_result(const protocol::Result<void>& waited) {
  const bool has_timed_out = waited.error() == make_error_code(storage::StorageErrc::not_yet);
  return has_timed_out ? make_error_code(MetadataErrc::disk_timeout) : waited;
}

}  // namespace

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
  const auto append = [&] -> boost::system::error_code {
    const MetadataDecision decision = decide();
    if (decision.empty()) return {};
    TRY(end, applied_.append(decision));
    return {};
  };
  const WriteRetryLimits limits{.deadline = lane_.clock().now() + kLocalCommitTimeout};
  const protocol::Result<void> appended = co_await write_when_possible(lane_, append, limits);
  if (appended.has_error()) co_return as_commit_result(appended);
  co_await applied_.update_outdated_topics();

  // A retry of a failed commit finds nothing to change, and must not succeed before that change is durable.
  storage::LogPosition position = end.value_or(unconfirmed_end_);
  if (position.value == 0) co_return protocol::ok();
  protocol::Instant deadline = *limits.deadline;
  protocol::Result<void> done = protocol::ok();
  if (end) {
    const auto reconciled = co_await applied_.replicas().reconciled();
    if (reconciled.has_error()) done = reconciled.error();
    // Many partitions may take longer, and the requests that create or remove them have timeouts of their own.
    if (reconciled.has_value() && *reconciled > position) {
      position = *reconciled;
      deadline = protocol::Instant::max();
    }
  }
  StorePositions positions;
  positions.add(registry_.stores().metadata_store(), position);
  if (done.has_value()) done = co_await positions.synced_unless_full(lane_, deadline);
  if (done.has_error()) unconfirmed_end_ = std::max(unconfirmed_end_, position);
  co_return as_commit_result(done);
}

}  // namespace braid::broker
