#include "tools/bench/report/recommendation.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "tools/bench/host/units.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

struct Subject {
  std::string_view metric_id;
  std::string_view phrase;
};

/// The first that has a winner decides the choice, provided that the first that was measured has a verdict.
constexpr Subject kSpeeds[] = {{"custom_rate", "your workload"},
                               {"like_rate", "writes that wait for an fsync"},
                               {"like_async_rate", "writes without fsync"},
                               {"like_read_rate", "replays from the disk"},
                               {"custom_p99", "your workload's latency"},
                               {"durable_rate", "writes that wait for an fsync"},
                               {"transaction_rate", "durable transactions"},
                               {"bulk_rate", "bulk writes"},
                               {"tail_rate", "tail reads"},
                               {"cold_one_rate", "replaying single partitions from the disk"},
                               {"cold_all_rate", "replaying whole topics from the disk"},
                               {"replay_rate", "replays beside producers"},
                               {"replay_p99", "write latency during a replay"},
                               {"lagging_rate", "lagging consumers"},
                               {"warm_rate", "reads from the page cache"},
                               {"restart_time", "restarts after a crash"},
                               {"create_time", "topic creation"}};

constexpr Subject kCosts[] = {{"index_size", "a larger index for 1 KiB records"},
                              {"tiny_index_size", "a larger index for tiny compressed records"},
                              {"retention_space", "more disk space with mixed retention"},
                              {"like_retention_space", "more disk space after the shorter retentions expire"},
                              {"create_files", "more files for a new topic"}};

/// A row that has a verdict.
struct Finding {
  std::int32_t partitions;
  Verdict verdict;
  const Cells* cells;
  bool is_last_row;
};

std::string_view other_layout(std::string_view layout) {
  return kColumnNames[layout == kColumnNames[kCommitLogColumn] ? kPartitionColumn : kCommitLogColumn];
}

/// For example "0.05 against 0.99", with the value of `layout` first.
std::string values_text(const Cells& cells, std::string_view layout) {
  const bool is_commitlog = layout == kColumnNames[kCommitLogColumn];
  return fmt::format("{} against {}", number_text(cells[is_commitlog ? kCommitLogColumn : kPartitionColumn].median()),
                     number_text(cells[is_commitlog ? kPartitionColumn : kCommitLogColumn].median()));
}

std::string size_text(double mib) { return mib < 1024 ? number_text(mib) + " MiB" : number_text(mib / 1024) + " GiB"; }

/// Empty without records in compacted topics. Otherwise a sentence, after a space.
std::string compaction_caveat(const TrafficSummary& traffic) {
  double compacted_bytes = 0;
  for (const TopicSummary& topic : traffic.topics)
    if (const auto policy = topic.configs.find("cleanup.policy");
        policy != topic.configs.end() && policy->second.find("compact") != std::string::npos)
      compacted_bytes += topic.stored_bytes;
  if (compacted_bytes == 0) return "";
  return fmt::format(
      " Compacted topics account for {} of the source's size, which is estimated from their offsets and can be far too "
      "high.",
      size_text(compacted_bytes / kMiB));
}

class Adviser {
 public:
  explicit Adviser(const Results& results) : results_(results) {}

  Recommendation run() && {
    const std::string_view decided_by = choose();
    const bool prefers_partition = advice_.layout == kColumnNames[kPartitionColumn];
    const std::string_view first = kColumnNames[prefers_partition ? kPartitionColumn : kCommitLogColumn];
    if (const std::string wins = wins_text(first, kLayouts, decided_by); !wins.empty())
      say(first, fmt::format("{} is {}better for {}.", first, decided_by.empty() ? "" : "also ", wins));
    if (const std::string wins = wins_text(other_layout(first), kLayouts); !wins.empty())
      say(other_layout(first), fmt::format("{} is better for {}.", other_layout(first), wins));
    state_costs(first);
    if (results_.traffic) describe_traffic(*results_.traffic);
    compare_implementations();
    state_limits();
    suggest_settings();
    return std::move(advice_);
  }

 private:
  void say(std::string_view topic, std::string text) { advice_.statements.push_back({topic, std::move(text)}); }

  std::vector<Finding> findings(std::string_view id, Pairing pairing = kLayouts) const {
    std::vector<Finding> found;
    if (!results_.series.contains(id)) return found;
    const Series& series = results_.series.at(id);
    for (const auto& [partitions, cells] : series)
      if (const Verdict verdict = judge(metric_of(id), cells, pairing); !verdict.winner.empty())
        found.push_back({partitions, verdict, &cells, partitions == series.rbegin()->first});
    return found;
  }

  static std::vector<Finding> won_by(std::string_view winner, std::vector<Finding> all) {
    std::erase_if(all, [&](const Finding& finding) { return finding.verdict.winner != winner; });
    return all;
  }

  /// " from 48 partitions" if the wins are the highest counts that ran, otherwise " at 1 and 48 partitions".
  std::string where_text(std::span<const Finding> wins, std::span<const Finding> all) const {
    if (results_.traffic) return "";
    if (wins.size() > 1 && wins.back().is_last_row &&
        wins.front().partitions == all.last(wins.size()).front().partitions)
      return " from " + partitions_text(wins.front().partitions);
    std::vector<std::int32_t> counts;
    counts.reserve(wins.size());
    for (const Finding& finding : wins) counts.push_back(finding.partitions);
    return " at " + counts_text(counts);
  }

  std::string wins_text(std::string_view winner, Pairing pairing, std::string_view except = {}) const {
    std::vector<std::string> parts;
    for (const Subject& subject : kSpeeds) {
      const std::vector<Finding> all = findings(subject.metric_id, pairing);
      const std::vector<Finding> wins = won_by(winner, all);
      if (wins.empty() || subject.metric_id == except) continue;
      std::vector<double> factors;
      for (const Finding& finding : wins)
        if (finding.verdict.factor) factors.push_back(*finding.verdict.factor);
      parts.push_back(fmt::format("{} ({}{})", subject.phrase, factors_text(factors), where_text(wins, all)));
    }
    return list_text(parts);
  }

  /// Returns the id of the metric that decided, if one did.
  std::string_view choose() {
    const std::string scope = fmt::format("{} {}", results_.traffic ? "For this traffic on" : "On",
                                          results_.simulated_disk == nullptr
                                              ? "this machine"
                                              : fmt::format("a simulated {} disk", results_.simulated_disk->name));
    for (const Subject& subject : kSpeeds) {
      const std::vector<Finding> all = findings(subject.metric_id);
      if (!all.empty()) advice_.layout = "either";
      if (advice_.layout.empty() && results_.series.contains(subject.metric_id)) {
        say("choice", fmt::format("No layout is recommended, because the deciding result, \"{}\", has no verdict.",
                                  metric_of(subject.metric_id).title));
        return {};
      }
      const auto last =
          std::find_if(all.rbegin(), all.rend(), [](const Finding& f) { return f.verdict.winner != kTie; });
      if (last == all.rend()) continue;
      advice_.layout = last->verdict.winner;
      const std::vector<Finding> wins = won_by(advice_.layout, all);
      say("choice", fmt::format("{}, use {} for {}{}. {}", scope, advice_.layout, subject.phrase, where_text(wins, all),
                                evidence_text(metric_of(subject.metric_id), wins.front())));
      if (!results_.traffic) say("crossover", crossover_text(all, wins.front()));
      return subject.metric_id;
    }
    say("choice", advice_.layout.empty()
                      ? "No layout is recommended, because no speed was compared."
                      : scope + ", either layout will do: they tie in every comparison of speed that has a verdict.");
    return {};
  }

  std::string evidence_text(const Metric& metric, const Finding& win) const {
    std::string text = fmt::format("At {} it measures {} {}", partitions_text(win.partitions),
                                   values_text(*win.cells, advice_.layout), metric.unit);
    const Metric& cause = metric_of(metric.causes.front());
    for (const Finding& finding : findings(cause.id))
      if (finding.partitions == win.partitions)
        text += fmt::format(" ({}: {})", cause.title, values_text(*finding.cells, advice_.layout));
    return text + ".";
  }

  static std::string crossover_text(std::span<const Finding> all, const Finding& first_win) {
    if (all.size() == 1) return "The crossover is unknown, because only one partition count has a verdict.";
    for (std::size_t i = 1; i < all.size(); ++i) {
      const bool wins_below = all[i - 1].verdict.winner == first_win.verdict.winner;
      if (wins_below == (all[i].verdict.winner == first_win.verdict.winner)) continue;
      const Finding& other = all[wins_below ? i : i - 1];
      return fmt::format("The crossover lies between {}: at {}, {}.",
                         counts_text({all[i - 1].partitions, all[i].partitions}), number_text(other.partitions),
                         other.verdict.winner == kTie ? "the layouts tie" : "the winner is " + other.verdict.text());
    }
    return fmt::format("There is no crossover between {}.",
                       counts_text({all.front().partitions, all.back().partitions}));
  }

  void state_costs(std::string_view layout) {
    std::vector<std::string> parts;
    for (const Subject& subject : kCosts) {
      const std::vector<Finding> losses = won_by(other_layout(layout), findings(subject.metric_id));
      if (losses.empty()) continue;
      parts.push_back(fmt::format("{} ({} {})", subject.phrase, values_text(*losses.back().cells, layout),
                                  metric_of(subject.metric_id).unit));
    }
    if (!parts.empty()) say("cost", fmt::format("The price of {} is {}.", layout, list_text(parts)));
  }

  void describe_traffic(const TrafficSummary& traffic) {
    for (const Finding& disk : findings("like_disk")) {
      say("disk",
          fmt::format("One replica of the {} that the source retains needs about {} on commitlog and {} on "
                      "partition.{}",
                      size_text(traffic.stored_bytes / kMiB), size_text((*disk.cells)[kCommitLogColumn].median()),
                      size_text((*disk.cells)[kPartitionColumn].median()), compaction_caveat(traffic)));
    }
    say("load", traffic.bytes_per_second > 0
                    ? fmt::format("The source received about {} MiB/s on average in the last hour.",
                                  number_text(traffic.bytes_per_second / kMiB))
                    : "The source received almost nothing in the last hour, so the shares of the topics and partitions "
                      "are those of the stored records.");
  }

  void compare_implementations() {
    const std::string ours = wins_text(kColumnNames[kPartitionColumn], kImplementations);
    const std::string theirs = wins_text(kColumnNames[kKafkaColumn], kImplementations);
    if (ours.empty() && theirs.empty()) return;
    std::string text = "Braid's partition layout against Apache Kafka shows what the implementation gives.";
    if (!theirs.empty()) text += fmt::format(" Kafka is better for {}.", theirs);
    if (!ours.empty()) text += fmt::format(" Braid is better for {}.", ours);
    say("implementation", text);
  }

  void state_limits() {
    std::map<std::string_view, int> marked;
    int missing = 0;
    for (const auto& [id, series] : results_.series) {
      if (metric_of(id).kind != Metric::Kind::kResult) continue;
      for (const auto& [partitions, cells] : series) {
        const Verdict verdict = judge(metric_of(id), cells, kLayouts);
        if (!verdict.mark.empty()) ++marked[verdict.mark];
        if (verdict.mark.empty() && verdict.winner.empty()) ++missing;
      }
    }
    std::vector<std::string> parts;
    parts.reserve(marked.size() + 1);
    for (const auto& [mark, count] : marked) parts.push_back(fmt::format("{} marked \"{}\"", count, mark));
    if (missing > 0) parts.push_back(fmt::format("{} that failed or did not run", missing));
    if (!parts.empty()) say("limits", fmt::format("Results that were left out: {}.", list_text(parts)));
  }

  void suggest_settings() {
    if (advice_.layout.empty() || advice_.layout == "either") return;
    advice_.settings.push_back({fmt::format("storage.layout={}", advice_.layout), "when a data directory is created"});
    if (advice_.layout != kColumnNames[kCommitLogColumn]) return;
    suggest_compact_queues();
    const auto loses = [&](std::string_view id) {
      return !won_by(kColumnNames[kPartitionColumn], findings(id)).empty();
    };
    if (!loses("cold_one_rate") && !loses("cold_all_rate") && !loses("like_read_rate")) return;
    std::string reason = "on topics that are replayed from the disk; it moves records into segments after an hour";
    if (const std::vector<Finding> relocated = findings("relocated_rate"); !relocated.empty())
      reason += fmt::format(", from which one partition is read at {} MiB/s",
                            values_text(*relocated.back().cells, advice_.layout));
    advice_.settings.push_back({"commitlog.relocate.after.ms=3600000", reason});
  }

  void suggest_compact_queues() {
    constexpr std::string_view kSetting = "consumequeue.format=compact";
    if (const std::vector<Finding> compact = findings("compact_index_size"); !compact.empty()) {
      advice_.settings.push_back(
          {std::string(kSetting),
           fmt::format("on topics with many small records per batch; the index of tiny compressed records is then {} % "
                       "of the data",
                       number_text((*compact.back().cells)[kCommitLogColumn].median()))});
    }
    if (!results_.traffic) return;
    constexpr double kQueueBytesPerRecord = 20;
    constexpr std::size_t kNamesMax = 5;
    std::vector<std::string> names;
    for (const TopicSummary& topic : results_.traffic->topics)
      if (topic.records_per_batch > 2 && kQueueBytesPerRecord * topic.records_per_batch > topic.batch_bytes / 10)
        names.push_back(topic.name);
    if (names.empty()) return;
    if (const std::size_t count = names.size(); count > kNamesMax) {
      names.resize(kNamesMax);
      names.push_back(fmt::format("{} more", count - kNamesMax));
    }
    advice_.settings.push_back(
        {std::string(kSetting),
         fmt::format("on {}, where the default index exceeds 10 % of the data", list_text(names))});
  }

  const Results& results_;
  Recommendation advice_;
};

}  // namespace

Recommendation recommend(const Results& results) { return Adviser(results).run(); }

}  // namespace braid::bench
