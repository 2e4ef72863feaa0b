#pragma once

#include <cstdint>
#include <optional>

#include "tools/bench/compare/local_broker.h"
#include "tools/bench/host/machine_load.h"

/// Names the limit that stops a broker in a run with --scaling.
namespace braid::bench {

/// Kafka keeps one file open and two files mapped for each partition. If this machine does not allow that, a trial
/// would only take minutes to fail.
std::optional<ScalingLimit> foreseen_kafka_limit(std::int32_t partitions);

/// Observes a broker from the beginning of a step, so that it can explain the step's failure.
class LimitDiagnosis {
 public:
  enum class Step { kCreation, kTraffic };

  /// The broker must outlive this object.
  LimitDiagnosis(LocalBroker& broker, Step step);

  /// None if no limit explains the failure, which is then a fault of the broker. Wrong records always are one.
  std::optional<ScalingLimit> limit_behind(const Failure& failure) const;

 private:
  std::optional<ScalingLimit> exhausted_resource(const Failure& failure) const;
  std::optional<ScalingLimit> saturated_resource() const;

  LocalBroker& broker_;
  const Step step_;
  const double begin_ = seconds_now();
  const double cpu_seconds_;
  const IoCounters io_;
};

}  // namespace braid::bench
