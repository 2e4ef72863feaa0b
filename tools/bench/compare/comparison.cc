#include "tools/bench/compare/comparison.h"

#include <fmt/core.h>

#include <utility>
#include <vector>

#include "tools/bench/compare/description.h"
#include "tools/bench/compare/preflight.h"
#include "tools/bench/compare/stage_run.h"
#include "tools/bench/host/machine_load.h"
#include "tools/bench/report/comparison_output.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

std::string reason_for_host_network(const CompareOptions& options) {
  if (options.host_network) return "--host-network was given";
  return options.port != 0 ? "--port asks for ports of the host" : "";
}

class Comparison {
 public:
  Comparison(const CompareOptions& options, Loopback loopback, std::vector<BrokerPorts> ports, const Notify& notify)
      : options_(options),
        loopback_(std::move(loopback)),
        ports_(std::move(ports)),
        notify_(notify),
        time_limit_(options.time_limit_seconds),
        brokers_(ports_.size()) {}

  Outcome<Results> run() {
    TRY(results_, describe_comparison(options_, ports_));
    results_.loopback = loopback_;
    results_.foreign_cores = measure_foreign_cores();
    results_.load_warning = load_warning(results_.foreign_cores, foreign_cores_max());
    const std::vector<Stage> stages = stages_of(options_);
    for (const Stage& stage : stages) cases_total_ += cases_of(options_, stage).size();
    progress(fmt::format("comparing {} brokers, with temporary data in {}",
                         options_.brokers.empty() ? ports_.size() : options_.brokers.size(), options_.data_parent()));
    for (const std::string& warning : warnings_about(results_)) progress(warning);
    TRY(directory_, create_unique_directory(options_.data_parent() + "/braid-compare-data-"));
    const Outcome<> outcome = run_stages(stages);
    brokers_.clear();
    progress("removing the temporary data");
    TRY_DO(remove_tree(directory_));
    if (outcome.has_error()) return outcome.error();
    TRY_DO(write_report());
    return results_;
  }

 private:
  Outcome<> run_stages(const std::vector<Stage>& stages) {
    for (std::size_t i = 0; i < stages.size(); ++i) {
      const bool keeps_jvm = i > 0 && stages[i - 1].needs_warm_jvm() && stages[i].needs_warm_jvm();
      for (std::size_t column = 0; column < ports_.size(); ++column) {
        TRY_DO(provide_broker(column, stages[i], keeps_jvm && column == kKafkaColumn));
      }
      TRY_DO(run_stage(stages[i]));
    }
    return {};
  }

  /// Replaces the broker of a column and removes its data, unless it may be kept and can delete its topics.
  Outcome<> provide_broker(std::size_t column, const Stage& stage, bool may_keep) {
    std::unique_ptr<LocalBroker>& broker = brokers_[column];
    if (may_keep && broker->process().running()) {
      const Outcome<> emptied = broker->delete_topics(time_limit_.within(options_.timeout_seconds));
      if (emptied.has_value()) return {};
      progress("Kafka must start again: " + emptied.error().message);
    }
    const std::string directory = fmt::format("{}/{}", directory_, kColumnNames[column]);
    broker.reset();
    TRY_DO(remove_tree(directory));
    TRY(Launch launch, plan_launch(options_, column, stage, ports_[column]));
    broker = std::make_unique<LocalBroker>(std::move(launch), ports_[column], directory);
    return {};
  }

  Outcome<> run_stage(const Stage& stage) {
    StageRun run(options_, stage, time_limit_, results_, directory_,
                 [this](const std::string& line) { progress(line); });
    for (const auto& broker : brokers_) run.add_broker(*broker);
    // A broker that cannot start even once is misconfigured, and the user should not wait for a report without it.
    if (const Outcome<> started = run.start_brokers(); started.has_error() && cases_begun_ == 0) return started.error();
    for (const Case& experiment : cases_of(options_, stage)) {
      ++cases_begun_;
      run.run_case(experiment);
      if (interrupt_signal() != 0) return Failure{"interrupted"};
      TRY_DO(write_report());
    }
    return {};
  }

  Outcome<> write_report() {
    results_.seconds = seconds_now() - begin_;
    results_.written_bytes = number_of(read_text("/proc/self/io"), "\nwrite_bytes");  // includes ended children
    results_.complete = cases_begun_ == cases_total_;
    results_.warnings = warnings_about(results_);
    TRY_DO(write_text(options_.out + "/results.json", comparison_json(results_)));
    return write_text(options_.out + "/report.html", comparison_html(results_));
  }

  void progress(const std::string& line) const {
    const auto seconds = static_cast<int>(seconds_now() - begin_);
    notify_(fmt::format("[{:2}/{} {:2}:{:02}] {}", cases_begun_, cases_total_, seconds / 60, seconds % 60, line));
  }

  const CompareOptions& options_;
  const Loopback loopback_;
  const std::vector<BrokerPorts> ports_;
  const Notify& notify_;
  const Deadline time_limit_;
  const double begin_ = seconds_now();
  std::string directory_;
  std::vector<std::unique_ptr<LocalBroker>> brokers_;  // by column
  std::size_t cases_begun_ = 0;
  std::size_t cases_total_ = 0;
  Results results_;
};

}  // namespace

Outcome<Results> run_comparison(CompareOptions options, const Notify& notify) {
  if (!options.like.bootstrap_servers.empty()) {
    const double timeout_seconds = std::min(options.timeout_seconds, client::kRequestSecondsMax);
    TRY(TrafficSample sample, sample_source(options.like, timeout_seconds, notify));
    const TrafficSummary summary = sample.summary();
    notify(fmt::format("sampled {} batches ({} MiB) of {} topics with {}", summary.sampled_batches,
                       number_text(to_mib(summary.sampled_bytes)), summary.topics.size(),
                       partitions_text(sample.partition_count())));
    options.sample = std::make_shared<const TrafficSample>(std::move(sample));
    if (stages_of(options).empty()) return Failure{"like-retention needs topics that differ in their retention"};
  }
  // The source of --like has been read by now. It cannot be reached from a network namespace.
  Loopback loopback = prepare_loopback(reason_for_host_network(options));
  TRY(std::vector<BrokerPorts> ports, preflight(options));
  return Comparison(options, std::move(loopback), std::move(ports), notify).run();
}

}  // namespace braid::bench
