#include "broker/cluster/testing/cluster_audit.h"

#include <fmt/format.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "broker/cluster/testing/clients/partition_reads.h"
#include "broker/cluster/testing/clients/rebalancing_consumer.h"
#include "broker/cluster/testing/cluster_load.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::seconds kHandOverTime{1};
/// Long enough for a new leader to apply the retention.
constexpr std::chrono::milliseconds kCalmDuration = 3 * kClusterRetentionCheckInterval;
/// A check may just have been missed, and the log start moves only once the replicas have it.
constexpr std::chrono::milliseconds kExpiryDelayMax = 2 * kClusterRetentionCheckInterval;
constexpr std::chrono::seconds kAuditPatience{10};

void check_nothing_moved(SimulatedCluster& cluster, const DescribedPartitions& before) {
  const std::optional<DescribedPartitions> after = cluster.admin.describe_if_settled();
  if (!after) return report_violation("a healthy cluster moves nothing", cluster.admin.unsettled_reason());
  for (const auto& [partition, replicas] : before) {
    if (after->at(partition) == replicas) continue;
    report_violation("a healthy cluster moves nothing", fmt::format("{} went from broker {} to {}", partition.text(),
                                                                    replicas.leader, after->at(partition).leader));
  }
}

void check_retention_keeps_up(SimulatedCluster& cluster, const NamedPartition& partition) {
  const std::int64_t retention_ms = cluster.history.policy(partition.topic).retention_ms;
  if (retention_ms < 0) return;
  // The broker expires records in steps of a sixteenth of the retention.
  const std::int64_t expired_until_ms =
      cluster.calendar.has_expired_until_ms(retention_ms + kExpiryDelayMax.count()) - retention_ms / 16;
  std::optional<ListedOffset> oldest;
  if (!poll_until([&] { return (oldest = list_offset(cluster.client, partition, 0)).has_value(); }, kAuditPatience))
    return report_violation("an available partition can be read", partition.text());
  if (oldest->offset >= 0 && oldest->timestamp_ms < expired_until_ms)
    report_violation("retention keeps up", fmt::format("offset {} of {} is overdue by {} ms", oldest->offset,
                                                       partition.text(), expired_until_ms - oldest->timestamp_ms));
}

void await_end_of_transactions(SimulatedCluster& cluster, const NamedPartition& partition) {
  const auto is_stable = [&] {
    const std::optional<ListedOffset> stable = list_offset(cluster.client, partition, kListLogEnd);
    const std::optional<ListedOffset> end = list_offset(cluster.client, partition, kListLogEnd, false);
    if (stable && end && stable->offset == end->offset) return true;
    cluster.client.sleep(500ms);
    return false;
  };
  if (!poll_until(is_stable, kCopierTransactionTimeout + kAuditPatience))
    report_violation("every transaction ends", partition.text());
}

ServedPartition audit_partition(SimulatedCluster& cluster, const NamedPartition& partition) {
  const History::Evidence no_excuse{[](const NamedPartition&) { return false; },
                                    [](const NamedPartition&, std::uint64_t) { return false; }};
  std::optional<ServedPartition> served;
  if (!poll_until([&] { return (served = read_partition(cluster.client, partition)).has_value(); }, kAuditPatience)) {
    report_violation("an available partition can be read", partition.text());
    return {};
  }
  cluster.history.audit(partition, *served, no_excuse);
  cluster.consumers.audit_reads(partition, *served);
  count_event("batches audited", partition.text(), served->batches.size());
  return *std::move(served);
}

/// Nothing if the offset is not stable in time. The request is retried for ever, so it needs a process to kill.
std::optional<std::int64_t> audit_offset(SimulatedCluster& cluster, const std::string& group,
                                         const NamedPartition& partition) {
  std::optional<std::int64_t> offset;
  SimulatedProcess process("auditor", cluster.network, kClientHost);
  process.start_thread([&] {
    NetworkClient client(process, cluster.context);
    CoordinatorClient coordinator(client, CoordinatorClient::KeyType::kGroup, group);
    offset = cluster.consumers.fetch_checked_offset(coordinator, partition);
  });
  if (!poll_until([&] { return offset.has_value(); }, kCopierTransactionTimeout + kAuditPatience))
    report_violation("every transaction ends", fmt::format("the offset of {} for {}", group, partition.text()));
  return offset;
}

}  // namespace

void audit_calm(SimulatedCluster& cluster) {
  if (!cluster.settle()) return;
  cluster.admin.elect_preferred_leaders();
  cluster.client.sleep(kHandOverTime);
  const std::optional<DescribedPartitions> before = cluster.settle();
  if (!before) return;
  cluster.client.sleep(kCalmDuration);
  check_nothing_moved(cluster, *before);
  for (const NamedPartition& partition : cluster.partitions) check_retention_keeps_up(cluster, partition);
}

void audit_contents(SimulatedCluster& cluster) {
  cluster.client.sleep(1s);  // for the last requests of the killed clients
  for (const NamedPartition& partition : cluster.partitions) await_end_of_transactions(cluster, partition);
  ConsumerHistory::ServedTopic copies;
  for (const NamedPartition& partition : cluster.partitions) {
    if (has_violations()) return;
    ServedPartition served = audit_partition(cluster, partition);
    if (partition.topic == kCopiesTopic) copies[partition.index] = std::move(served);
  }
  for (std::int32_t index = 0; index < cluster.scenario.broker_count; ++index) {
    const CopyTask task = ClusterLoad::copy_task(index);
    if (const std::optional<std::int64_t> end = audit_offset(cluster, task.name(), task.source))
      cluster.consumers.audit_copies(task.source, *end, copies);
    audit_offset(cluster, RebalancingConsumer::kGroup, {kCopiesTopic, index});
  }
}

}  // namespace braid::broker
