#include "broker/bench/compare/comparison.h"

#include <fmt/core.h>

#include <utility>
#include <vector>

#include "broker/bench/compare/description.h"
#include "broker/bench/compare/preflight.h"
#include "broker/bench/compare/stage_run.h"
#include "broker/bench/report/comparison_output.h"

namespace braid::bench {
namespace {

class Comparison {
 public:
  Comparison(const CompareOptions& options, std::vector<BrokerPorts> ports, const Notify& notify)
      : options_(options), ports_(std::move(ports)), notify_(notify), time_limit_(options.time_limit_seconds) {}

  Outcome<Results> run() {
    TRY(results_, describe_comparison(options_, ports_));
    const std::vector<Stage> stages = stages_of(options_);
    for (const Stage& stage : stages) cases_total_ += cases_of(options_, stage.kind).size();
    progress(fmt::format("comparing {} brokers, with temporary data in {}", ports_.size(), options_.data_parent()));
    for (const std::string& warning : warnings_about(results_)) progress(warning);
    for (const Stage& stage : stages) {
      TRY(const std::string directory, create_unique_directory(options_.data_parent() + "/braid-compare-data-"));
      const Outcome<> outcome = run_stage(stage, directory);
      progress("removing the temporary data");
      TRY_DO(remove_tree(directory));
      if (outcome.has_error()) return outcome.error();
      TRY_DO(write_report());
    }
    return results_;
  }

 private:
  Outcome<> run_stage(const Stage& stage, const std::string& directory) {
    StageRun brokers(options_, stage, time_limit_, results_, [this](const std::string& line) { progress(line); });
    for (std::size_t column = 0; column < ports_.size(); ++column) {
      TRY(Launch launch, plan_launch(options_, column, stage, ports_[column]));
      brokers.add_broker(std::move(launch), ports_[column], fmt::format("{}/{}", directory, kColumnNames[column]));
    }
    // A broker that cannot start even once is misconfigured, and the user should not wait for a report without it.
    if (const Outcome<> started = brokers.start_brokers(); started.has_error() && cases_begun_ == 0)
      return started.error();
    for (const Case& experiment : cases_of(options_, stage.kind)) {
      ++cases_begun_;
      brokers.run_case(experiment);
      if (interrupt_signal() != 0) return Failure{"interrupted"};
    }
    return {};
  }

  Outcome<> write_report() {
    results_.seconds = seconds_now() - begin_;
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
  const std::vector<BrokerPorts> ports_;
  const Notify& notify_;
  const Deadline time_limit_;
  const double begin_ = seconds_now();
  std::size_t cases_begun_ = 0;
  std::size_t cases_total_ = 0;
  Results results_;
};

}  // namespace

Outcome<Results> run_comparison(const CompareOptions& options, const Notify& notify) {
  TRY(std::vector<BrokerPorts> ports, preflight(options));
  return Comparison(options, std::move(ports), notify).run();
}

}  // namespace braid::bench
