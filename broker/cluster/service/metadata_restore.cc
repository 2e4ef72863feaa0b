#include "broker/cluster/service/metadata_restore.h"

#include <fmt/format.h>
#include <algorithm>

#include "broker/cluster/service/broker_leases.h"
#include "broker/cluster/service/limits.h"
#include "broker/config/excerpt.h"
#include "broker/logging/log.h"
#include "broker/metadata/etcd/etcd_history.h"
#include "broker/metadata/etcd/history_start.h"
#include "broker/metadata/metadata_errc.h"
#include "broker/runtime/random_uuid.h"
#include "broker/runtime/timer.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

EtcdHistory::Task<std::string> check_restore_is_needed(EtcdHistory& history, const HistoryHead& head,
                                                       const HistoryHead& own) {
  if (head.cluster_id != own.cluster_id)
    co_return fmt::format(
        "the data directory belongs to cluster {}, but etcd holds cluster {}; use another cluster.etcd.prefix or an "
        "empty etcd",
        excerpt(own.cluster_id), excerpt(head.cluster_id));
  if (head.position.generation > own.position.generation)
    co_return std::string("the metadata has already been restored; start the brokers");
  const auto known = co_await history.verify(own.position);
  if (known.error() == make_error_code(MetadataErrc::unavailable)) co_return known.error();
  if (known.has_error() && head.position.index - own.position.index <= history.sizes().hashes_max)
    co_return std::string{};
  co_return std::string("etcd is not behind this broker; run the command on a broker that reports missing metadata");
}

/// A backup of etcd includes leases, which expire after it has been restored.
EtcdHistory::Task<std::string> check_brokers_are_stopped(EtcdClient& etcd, const ClusterSettings& settings) {
  BrokerLeases leases(etcd, settings);
  for (std::chrono::milliseconds waited{0};; waited += kEtcdRetryInterval) {
    const auto holders = co_await leases.load();
    if (holders.has_error()) co_return holders.error();
    if (holders->empty()) co_return std::string{};
    if (waited.count() == 0) log(LogLevel::kInfo, "restore", "waiting for the brokers' leases to expire");
    if (waited >= settings.session_timeout + kLeaseExpirySlack)
      co_return fmt::format("broker {} is running; stop all brokers first", holders->begin()->first);
    co_await delay(kEtcdRetryInterval);
  }
}

}  // namespace

asio::awaitable<Outcome<HistoryHead>> restore_history(EtcdClient& etcd, const ClusterSettings& settings,
                                                      const MetadataState& copy, HistoryPosition position) {
  EtcdHistory history(etcd, settings);
  const HistoryHead own{copy.cluster_id(), position};
  const auto head = co_await history.load_head();
  if (head.has_error()) co_return Failure{history.explain(head.error())};
  protocol::Result<std::string> refusal = std::string{};
  if (head->has_value()) refusal = co_await check_restore_is_needed(history, **head, own);
  if (refusal.has_value() && refusal->empty()) refusal = co_await check_brokers_are_stopped(etcd, settings);
  if (refusal.has_error()) co_return Failure{history.explain(refusal.error())};
  if (!refusal->empty()) co_return Failure{*refusal};

  HistoryHead restored = own;
  restored.position = {.generation = position.generation + 1,
                       .index = std::max(position.index, head->value_or(own).position.index) + 1,
                       .hash = history_hash(position.hash, protocol::to_text(random_uuid()))};
  const std::vector<MetadataRecord> records = records_of_restore(copy);
  const auto replaced = co_await history.replace(*head, restored, records);
  if (replaced.has_error()) co_return Failure{history.explain(replaced.error())};
  const auto written = co_await history.verify(restored.position);
  if (written.error() == make_error_code(MetadataErrc::diverged))
    co_return Failure{"the metadata in etcd changed meanwhile; stop all brokers and try again"};
  if (written.has_error()) co_return Failure{history.explain(written.error())};
  co_return restored;
}

}  // namespace braid::broker
