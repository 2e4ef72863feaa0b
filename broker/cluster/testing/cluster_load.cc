#include "broker/cluster/testing/cluster_load.h"

#include <chrono>
#include <utility>

#include "broker/cluster/testing/clients/partition_reads.h"
#include "broker/cluster/testing/clients/rebalancing_consumer.h"
#include "broker/cluster/testing/clients/steady_producer.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {
namespace {

using namespace std::chrono_literals;

constexpr int kGroupMemberCount = 2;
constexpr std::uint64_t kCopierLifeMsMax = 5000;
constexpr std::chrono::minutes kCopierStartWaitMax{2};

}  // namespace

ClusterLoad::ClusterLoad(SimulatedCluster& cluster) : cluster_(cluster) {
  const ClientContext& context = cluster.context;
  // Only the source is written fast enough to fill a pipeline, because each batch costs real time.
  start("producer", [&](SimulatedProcess& own) { run_steady_producer(own, context, kSourceTopic, 250ms); });
  start("producer", [&](SimulatedProcess& own) { run_steady_producer(own, context, kBriefTopic, 800ms); });
  start("producer", [&](SimulatedProcess& own) { run_steady_producer(own, context, kDailyTopic, 800ms); });
  for (int count = 0; count < kGroupMemberCount; ++count)
    start("consumer",
          [&](SimulatedProcess& own) { RebalancingConsumer(own, context, cluster.consumers, kCopiesTopic).run(); });
  for (std::int32_t index = 0; index < context.broker_count; ++index) {
    start("restarter", [this, index, &copier = copiers_.emplace_back()](SimulatedProcess& /*own*/) {
      while (true) run_copier_once(copier, copy_task(index));
    });
  }
  start("watcher", [this](SimulatedProcess& own) { watch_log_starts(own); });
  start("watcher", [&](SimulatedProcess& /*own*/) {
    for (;; pass_time(250ms)) cluster.progress.check();
  });
}

ClusterLoad::~ClusterLoad() { cluster_.progress.forget_activities(); }

CopyTask ClusterLoad::copy_task(std::int32_t partition) {
  return {{kSourceTopic, partition}, kCopiesTopic, partition % 2 == 0};
}

void ClusterLoad::start(std::string name, const std::function<void(SimulatedProcess&)>& application) {
  SimulatedProcess& process = processes_.emplace_back(std::move(name), cluster_.network, kClientHost);
  process.start_thread([&process, application] { application(process); });
}

/// Kills the previous copier, wherever it is. The new one lives for a random time after its first transaction, so that
/// restarts cannot hide a pause.
void ClusterLoad::run_copier_once(std::optional<SimulatedProcess>& process, const CopyTask& task) {
  tally_event("starts of copiers");
  cluster_.progress.expect(task.name());
  process.emplace(task.name(), cluster_.network, kClientHost).start_thread([this, &own = *process, task] {
    while (true) TransactionalCopier(own, cluster_.context, cluster_.consumers, task).run();
  });
  poll_until([&] { return cluster_.progress.has_succeeded(task.name()); }, kCopierStartWaitMax);
  pass_time(std::chrono::milliseconds(cluster_.random.below(kCopierLifeMsMax)));
}

void ClusterLoad::watch_log_starts(SimulatedProcess& process) {
  NetworkClient client(process, cluster_.context);
  while (true) {
    for (const NamedPartition& partition : cluster_.partitions) {
      if (cluster_.history.policy(partition.topic).retention_ms < 0) continue;
      if (const auto start = list_offset(client, partition, kListLogStart))
        cluster_.history.saw_start(partition, start->offset);
      client.sleep(400ms);
    }
  }
}

}  // namespace braid::broker
