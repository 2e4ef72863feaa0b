#include "broker/bench/workload/benchmark.h"

#include <fmt/core.h>
#include <unistd.h>

#include <vector>

namespace braid::bench {
namespace {

Outcome<> connect_to_any(Admin& admin, const BenchOptions& options) {
  broker::OrProblem<broker::ClientSecurity> security;
  if (!options.command_config.empty()) security = broker::load_client_security(options.command_config);
  if (security.has_error()) return Failure{fmt::format("--command-config: {}", security.error().text)};
  std::vector<Address> servers = options.bootstrap_servers;
  for (Address& address : servers) address.security = *security;
  return admin.connect_to_any(servers, Deadline(options.timeout_seconds));
}

Outcome<WorkloadResult> create_and_run(Admin& admin, const NewTopic& wanted, const BenchOptions& options,
                                       const Notify& notify) {
  TRY(const Topic topic, admin.create_topic(wanted, Deadline(options.timeout_seconds)));
  notify(fmt::format("created topic {} with {} partition(s) on {} broker(s)", topic.name, topic.partition_count,
                     topic.leaders.size()));
  double reported_at = seconds_now();
  const auto progress = [&](std::string_view activity, const Transfer& transfer) {
    if (seconds_now() < reported_at + 1) return;
    reported_at = seconds_now();
    notify(fmt::format("{} {} records, {:.1f} MiB", activity, transfer.records, to_mib(transfer.bytes)));
  };
  const auto run = [&](const Workload& workload, const Quota& quota) -> Outcome<WorkloadResult> {
    const Deadline deadline(2 * quota.seconds + options.timeout_seconds);  // time to write, and time to read back
    TRY(Traffic traffic, Traffic::begin(admin, topic, deadline, progress));
    return traffic.run(workload, quota, deadline);
  };
  if (options.warm_up_seconds > 0) {
    notify("warming up");
    Workload warm_up = options.workload;
    if (warm_up.produce.acks == 0) warm_up.produce.acks = 1;  // or its last records could arrive during the measurement
    TRY_DO(run(warm_up, {.seconds = options.warm_up_seconds, .bytes = options.quota.bytes / 4}));
  }
  notify("measuring");
  return run(options.workload, options.quota);
}

}  // namespace

Outcome<WorkloadResult> run_benchmark(const BenchOptions& options, const Notify& notify) {
  Admin admin;
  TRY_DO(connect_to_any(admin, options));
  NewTopic wanted = options.topic;
  wanted.name = fmt::format("braid-bench-{}-{}", wall_time_ms(), ::getpid());
  if (options.workload.durable) wanted.configs["flush.messages"] = std::string("1");
  Outcome<WorkloadResult> result = create_and_run(admin, wanted, options, notify);
  const Outcome<> deleted = admin.delete_own_topic(wanted.name, Deadline(options.timeout_seconds).uninterruptible());
  if (deleted.has_error())
    notify(fmt::format("warning: topic {} is left behind and must be deleted manually: {}", wanted.name,
                       deleted.error().message));
  return result;
}

}  // namespace braid::bench
