#pragma once

#include <boost/json/fwd.hpp>
#include <string>
#include <vector>

#include "tools/bench/report/results.h"

/// The parts of a report that only a run with --scaling has.
namespace braid::bench {

struct DiskLimits {
  double operations_per_second = 0;
  double mib_per_second = 0;
};

/// How fast a disk can deliver one topic of a shared log, in MiB/s.
struct OneTopicRates {
  double separate = 0;     // with one operation for each run of the topic's batches
  double whole_range = 0;  // if the other topics' batches are read too
  double limit = 0;        // if only the gaps up to the best size are read, which includes both of those
};

/// The log is taken to consist of runs of `run_bytes`, each of which belongs to the topic with the probability `share`.
/// The disk does nothing else, and its latency and block size are ignored.
OneTopicRates one_topic_rates(double run_bytes, double share, const DiskLimits& disk);

std::string limit_sentence(const ScalingLimit& limit);
/// The limits that stopped a broker, and those of reading one topic. None without --scaling.
std::vector<std::string> scaling_sentences(const Results& results);
/// Null without --scaling.
boost::json::value scaling_json(const Results& results);

}  // namespace braid::bench
