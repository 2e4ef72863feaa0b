#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tools/bench/compare/cases.h"
#include "tools/bench/report/results.h"
#include "tools/bench/workload/benchmark.h"

namespace braid::bench {

/// Runs the cases of one stage on one broker per column. A broker that fails a case gets an error in the cells of that
/// case. If it is unusable afterwards it is killed and skips the rest of the stage; the others continue.
class StageRun {
 public:
  /// The options and the results must outlive this object. No step runs beyond `time_limit`.
  StageRun(const CompareOptions& options, const Stage& stage, const Deadline& time_limit, Results& results,
           Notify notify);

  /// Adds the broker of the next column. It must outlive this object.
  void add_broker(LocalBroker& broker);
  /// Starts the brokers that do not run yet, and returns the first failure. The stage can be run even then.
  Outcome<> start_brokers();
  void run_case(const Case& experiment);

 private:
  struct Entrant {
    Trial trial;
    std::string retired = {};  // why the broker takes no further part in the stage
    // Of the current case.
    std::string error = {};
    double seconds = 0;              // spent on its rounds
    double foreign_cpu_seconds = 0;  // that other programs used meanwhile
  };

  Deadline step_deadline(double expected_seconds) const;
  Outcome<> start(Trial& trial);
  Outcome<> run_round(const Case& experiment, Trial& trial);
  void attempt(Entrant& entrant, const std::function<Outcome<>()>& step);
  void collect_warm_ups(Trial& trial);
  Cell status_of(const Case& experiment, const Entrant& entrant) const;
  void report(const Case& experiment);

  const CompareOptions& options_;
  const Stage stage_;
  const Deadline time_limit_;
  Results& results_;
  const Notify notify_;
  std::vector<std::unique_ptr<Entrant>> entrants_;  // by column
};

}  // namespace braid::bench
