#include "tools/bench/report/scaling_output.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <utility>

#include "tools/bench/host/files.h"
#include "tools/bench/host/units.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

/// The number before `unit` in a text such as "3,000 IOPS, 125 MiB/s", or 0.
double number_before(std::string text, std::string_view unit) {
  const std::size_t end = text.find(unit);
  if (end == std::string::npos) return 0;
  text.resize(end);
  text.erase(0, text.find_last_not_of("0123456789,.") + 1);
  std::erase(text, ',');
  return static_cast<double>(number_of(text, ""));
}

struct ReferenceDisk {
  DiskLimits limits;
  bool was_measured = true;  // false: the limits of the measured disk are unknown, and a cloud volume's stand in
};

ReferenceDisk reference_disk(const Results& results) {
  const DiskLimits described{number_before(results.disk_model, " IOPS"), number_before(results.disk_model, " MiB/s")};
  if (described.operations_per_second > 0 && described.mib_per_second > 0) return {described};
  const bool is_simulated = results.simulated_disk != nullptr;
  const storage::DiskModel& model = is_simulated ? *results.simulated_disk : *storage::find_disk_model("cloud");
  return {{static_cast<double>(model.operations_per_second), static_cast<double>(model.mib_per_second)}, is_simulated};
}

struct OneTopicRow {
  double run_bytes = 0;
  double share = 0;
  OneTopicRates rates;
};

/// By partition count, from the first turn of a broker with a CommitLog.
std::map<std::int32_t, OneTopicRow> one_topic_rows(const Results& results) {
  std::map<std::int32_t, OneTopicRow> rows;
  for (const SiteTurn& turn : results.sites) {
    if (!has_commit_log(turn.column) || rows.contains(turn.partitions)) continue;
    const double run_bytes = turn.result.run_bytes;
    const double share = ratio(1, turn.result.topics);
    rows[turn.partitions] = {run_bytes, share, one_topic_rates(run_bytes, share, reference_disk(results).limits)};
  }
  return rows;
}

std::string one_topic_sentence(const Results& results, std::int32_t partitions, const OneTopicRow& row) {
  const ReferenceDisk disk = reference_disk(results);
  return fmt::format(
      "At {}, the calculated limit for reading one topic from a shared log is {} MiB/s on {} with {} IOPS and {} "
      "MiB/s. "
      "The topic makes up {} of the log, in scattered pieces of about {} bytes. Reading each piece separately would "
      "deliver it at {} MiB/s, and reading the whole log at {} MiB/s.",
      partitions_text(partitions), rounded_text(row.rates.limit), disk.was_measured ? "this disk" : "a cloud volume",
      number_text(disk.limits.operations_per_second), number_text(disk.limits.mib_per_second), percent_text(row.share),
      rounded_text(row.run_bytes), rounded_text(row.rates.separate), rounded_text(row.rates.whole_range));
}

}  // namespace

OneTopicRates one_topic_rates(double run_bytes, double share, const DiskLimits& disk) {
  constexpr int kGapRunsMax = 1'000'000;  // a hundred times the mean gap among the most topics that a site can have
  const double by_operations = disk.operations_per_second * run_bytes / kMiB;
  OneTopicRates rates{.separate = std::min(by_operations, disk.mib_per_second),
                      .whole_range = share * disk.mib_per_second};
  rates.limit = std::max(rates.separate, rates.whole_range);
  // Both are per run of the topic, if gaps of up to `gap` runs are read. Each longer gap costs an operation.
  double operations = 1;
  double runs_read = 1;
  for (int gap = 0; gap < kGapRunsMax && by_operations * runs_read < disk.mib_per_second * operations; ++gap) {
    runs_read += gap * share * operations;
    operations *= 1 - share;
    const double by_bytes = disk.mib_per_second / runs_read;
    rates.limit = std::max(rates.limit, by_operations < by_bytes * operations ? by_operations / operations : by_bytes);
  }
  return rates;
}

std::string limit_sentence(const ScalingLimit& limit) {
  return fmt::format("{}{} cannot run {} ({}): {}.{}", limit.column == kKafkaColumn ? "" : "The ",
                     kColumnTitles[limit.column], partitions_text(limit.partitions), limit.name, limit.evidence,
                     limit.is_machine_setting ? " That is only this machine's setting, and can be raised." : "");
}

std::vector<std::string> scaling_sentences(const Results& results) {
  std::vector<std::string> sentences;
  if (!results.scaling) return sentences;
  sentences.reserve(results.scaling->limits.size() + 1);
  for (const ScalingLimit& limit : results.scaling->limits) sentences.push_back(limit_sentence(limit));
  if (const auto rows = one_topic_rows(results); !rows.empty())
    sentences.push_back(one_topic_sentence(results, rows.rbegin()->first, rows.rbegin()->second));
  return sentences;
}

boost::json::value scaling_json(const Results& results) {
  if (!results.scaling) return nullptr;
  boost::json::array limits;
  for (const ScalingLimit& limit : results.scaling->limits)
    limits.push_back(boost::json::object{{"broker", kColumnNames[limit.column]},
                                         {"partitions", limit.partitions},
                                         {"limit", limit.name},
                                         {"is_machine_setting", limit.is_machine_setting},
                                         {"text", limit_sentence(limit)}});
  boost::json::array one_topic;
  for (const auto& [partitions, row] : one_topic_rows(results))
    one_topic.push_back(boost::json::object{{"partitions", partitions},
                                            {"run_bytes", row.run_bytes},
                                            {"share", row.share},
                                            {"separate", row.rates.separate},
                                            {"whole_range", row.rates.whole_range},
                                            {"limit", row.rates.limit},
                                            {"text", one_topic_sentence(results, partitions, row)}});
  const std::vector<std::int32_t>& counts = results.scaling->partitions;
  return boost::json::object{{"partitions", boost::json::array(counts.begin(), counts.end())},
                             {"limits", std::move(limits)},
                             {"one_topic", std::move(one_topic)},
                             {"knows_disk_limits", reference_disk(results).was_measured}};
}

}  // namespace braid::bench
