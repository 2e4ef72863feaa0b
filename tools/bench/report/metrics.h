#pragma once

#include <array>
#include <span>
#include <string_view>

namespace braid::bench {

/// One quantity that `braid compare` measures. Its id is a stable key in results.json.
struct Metric {  // NOLINT(clang-analyzer-optin.performance.Padding): in the reading order of one small table
  enum class Kind { kResult, kCause };
  enum class Better { kHigher, kLower };

  std::string_view id;
  std::string_view case_name;  // the case that measures it
  Kind kind;
  std::string_view title;
  std::string_view unit;
  Better better;
  std::string_view explanation;
  std::array<std::string_view, 5> causes = {};  // of a result: ids of its case, the main cause first
};

/// How the values of a metric are compared.
enum class Scale {
  kTimed,          // rates, latencies and CPU time, which other programs disturb
  kCount,          // needs no clock
  kDisk,           // all the space that a broker takes
  kPercentOfData,  // space that a broker adds to the data
  kPartOfDisk,     // some of the space; without the whole, its ratio says nothing
};
Scale scale_of(const Metric& metric);
/// Whether a busy machine makes its values unreliable. Besides the timed ones, these are the bytes written: a broker
/// that is held up gets larger batches and shares more pages.
bool depends_on_load(const Metric& metric);

/// All metrics, in the order of the report.
std::span<const Metric> all_metrics();
/// The id must exist.
const Metric& metric_of(std::string_view id);

}  // namespace braid::bench
