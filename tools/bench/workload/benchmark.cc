#include "tools/bench/workload/benchmark.h"

#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>

#include <utility>
#include <vector>

#include "broker/client/connection_settings.h"

namespace braid::bench {
namespace {

constexpr double kPauseSecondsMax = 3600;

/// Returns after a line or the end of standard input. False if the user asked to stop.
Outcome<bool> pause_for_input(const Notify& notify) {
  notify("paused: press Enter to continue, or q and Enter to skip the remaining reads");
  const Deadline deadline(kPauseSecondsMax);
  bool continues = true;
  for (char typed = 0; typed != '\n';) {
    TRY_DO(deadline.check("a line on standard input"));
    if (wait_for_events(STDIN_FILENO, POLLIN, kWaitSliceSeconds) && ::read(STDIN_FILENO, &typed, 1) != 1) break;
    if (typed == 'q') continues = false;
  }
  return continues;
}

Outcome<WorkloadResult> write_and_reread(Traffic& traffic, const BenchOptions& options, const Notify& notify) {
  const double step_seconds = options.quota.seconds + options.timeout_seconds;
  TRY_DO(traffic.produce(options.workload.produce, options.quota, Deadline(step_seconds)));
  WorkloadResult result;
  for (int done = 0;; ++done) {
    if (options.pause) {
      TRY(const bool continues, pause_for_input(notify));
      if (!continues && done > 0) break;  // the first read verifies the records
    }
    if (done == options.reads) break;
    TRY(Transfer read, traffic.consume(options.workload.consume, Deadline(step_seconds)));
    (done == 0 ? result.consumed.emplace() : result.rereads.emplace_back()) = std::move(read);
  }
  result.reconnects = traffic.reconnects();
  return result;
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
  if (options.reads == 1 && !options.pause) return run(options.workload, options.quota);
  TRY(Traffic traffic, Traffic::begin(admin, topic, Deadline(options.timeout_seconds), progress));
  return write_and_reread(traffic, options, notify);
}

}  // namespace

Outcome<std::vector<Address>> with_security(std::vector<Address> servers, const std::string& command_config,
                                            const Notify& notify) {
  TRY(client::ConnectionSettings settings, client::resolve_connection(std::move(servers), command_config));
  for (const std::string& warning : settings.warnings) notify("warning: " + warning);
  return std::move(settings.servers);
}

Outcome<> with_temporary_topics(const BenchOptions& options, const Notify& notify,
                                const std::function<Outcome<>(Admin&, const NewTopic&)>& run) {
  Admin admin;
  TRY(const std::vector<Address> servers, with_security(options.bootstrap_servers, options.command_config, notify));
  TRY_DO(admin.connect_to_any(servers, Deadline(options.timeout_seconds)));
  NewTopic wanted = options.topic;
  wanted.name = fmt::format("braid-bench-{}-{}", wall_time_ms(), ::getpid());
  if (options.workload.durable) wanted.configs["flush.messages"] = std::string("1");
  Outcome<> outcome = run(admin, wanted);
  const Deadline deadline = Deadline(options.timeout_seconds).uninterruptible();
  for (const std::string& name : std::set(admin.own_topics()))
    if (const Outcome<> deleted = admin.delete_own_topic(name, deadline); deleted.has_error())
      notify(fmt::format("warning: topic {} is left behind and must be deleted manually: {}", name,
                         deleted.error().message));
  return outcome;
}

Outcome<WorkloadResult> run_benchmark(const BenchOptions& options, const Notify& notify) {
  WorkloadResult result;
  const auto run = [&](Admin& admin, const NewTopic& wanted) -> Outcome<> {
    TRY(result, create_and_run(admin, wanted, options, notify));
    return {};
  };
  TRY_DO(with_temporary_topics(options, notify, run));
  return result;
}

}  // namespace braid::bench
