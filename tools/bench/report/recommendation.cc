#include "tools/bench/report/recommendation.h"

#include <fmt/format.h>
#include <cmath>
#include <tuple>

#include <algorithm>
#include <cctype>
#include <optional>
#include <span>
#include <utility>

#include "tools/bench/host/units.h"
#include "tools/bench/report/queue_format.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

struct Subject {
  std::string_view metric_id;
  std::string_view phrase;
};

/// The first that has a winner decides the choice, provided that the first that was measured has a verdict.
/// The site's results decide together.
constexpr Subject kSpeeds[] = {{"custom_rate", "your workload"},
                               {"custom_p99", "your workload's latency"},
                               {"site_p99", "steady write latency"},
                               {"lagging_rate", "lagging consumers"},
                               {"cold_topic_rate", "reading one topic from the disk"},
                               {"replay_rate", "reading all topics from the disk"},
                               {"lagging_p99", "write latency beside a lagging consumer"},
                               {"cold_topic_p99", "write latency while one topic is replayed"},
                               {"replay_p99", "write latency while all topics are replayed"},
                               {"like_rate", "writes that wait for an fsync"},
                               {"like_async_rate", "writes without fsync"},
                               {"like_read_rate", "replays from the disk"},
                               {"durable_rate", "writes that wait for an fsync"},
                               {"transaction_rate", "durable transactions"},
                               {"bulk_rate", "bulk writes"},
                               {"tail_rate", "tail reads"},
                               {"cold_one_rate", "replaying single partitions from the disk"},
                               {"cold_all_rate", "replaying whole topics from the disk"},
                               {"warm_rate", "reads from the page cache"},
                               {"restart_time", "restarts after a crash"},
                               {"create_time", "topic creation"},
                               {"defaults_rate", "small writes with default durability"}};

/// An item of the list names at most this many subjects. The tables have the rest.
constexpr std::size_t kSubjectsMax = 2;
/// A layout has room to spare if it is this many times faster than the source's average, which hides its peaks.
constexpr double kHeadroomMin = 10;

constexpr Subject kCosts[] = {{"index_size", "1 KiB records"},
                              {"tiny_index_size", "tiny compressed records"},
                              {"retention_space", "mixed retention"},
                              {"like_retention_space", "what remains after the shorter retentions"}};

/// A row that has a verdict.
struct Finding {
  std::int32_t partitions;
  Verdict verdict;
  const Cells* cells;
  bool is_last_row;
};

/// A layout's win in one row.
struct Lead {
  const Subject* subject;
  Finding finding;
};

bool is_of_site(const Subject& subject) { return metric_of(subject.metric_id).case_name == "site"; }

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

/// For example "fsyncs per acknowledgement: 0.05 against 1".
std::string count_text(const Metric& count, const Finding& finding) {
  std::string title(count.title);
  title.front() = static_cast<char>(std::tolower(static_cast<unsigned char>(title.front())));
  return fmt::format("{}: {}", title, values_text(*finding.cells, finding.verdict.winner));
}

std::string short_list_text(std::vector<std::string> parts) {
  if (const std::size_t count = parts.size(); count > kSubjectsMax) {
    parts.resize(kSubjectsMax);
    parts.push_back(fmt::format("{} more", count - kSubjectsMax));
  }
  return list_text(parts);
}

std::string winning_factors_text(std::span<const Finding> wins) {
  std::vector<double> factors;
  for (const Finding& finding : wins)
    if (finding.verdict.factor) factors.push_back(*finding.verdict.factor);
  return factors.empty() ? "far" : factors_text(factors);
}

class Adviser {
 public:
  explicit Adviser(const Results& results) : results_(results) {}

  Recommendation run() && {
    choose();
    state_largest_loss();
    const std::string_view first =
        advice_.layout == kColumnNames[kPartitionColumn] ? advice_.layout : kColumnNames[kCommitLogColumn];
    for (const std::string_view layout : {first, other_layout(first)})
      if (const std::string wins = wins_text(layout, kLayouts); !wins.empty() && layout != advice_.layout)
        say(layout, fmt::format("{} is better for {}.", layout, wins));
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

  /// The speeds in which `winner` leads. Where other programs disturbed one, its main count stands in.
  std::string wins_text(std::string_view winner, Pairing pairing) const {
    std::vector<std::string> parts;
    std::set<const Metric*> counts_used;  // results may share their main count
    for (const Subject& subject : kSpeeds) {
      if (is_of_site(subject) && pairing.rival == kKafkaColumn) continue;  // only Braid fsyncs there
      if (subject.metric_id == "defaults_rate" && results_.series.contains("durable_rate")) continue;
      const Metric* const count = main_count_of(metric_of(subject.metric_id));
      if (const std::vector<Finding> wins = won_by(winner, findings(subject.metric_id, pairing)); !wins.empty()) {
        parts.push_back(fmt::format("{} ({})", subject.phrase, winning_factors_text(wins)));
      } else if (count != nullptr && pairing.ours == kCommitLogColumn && is_disturbed(subject.metric_id) &&
                 counts_used.insert(count).second) {
        if (const std::vector<Finding> counted = won_by(winner, findings(count->id)); !counted.empty())
          parts.push_back(fmt::format("{} ({})", subject.phrase, count_text(*count, counted.back())));
      }
    }
    return short_list_text(std::move(parts));
  }

  /// Whether other programs took the verdict from half of the rows, or from any row while no other has a winner.
  bool is_disturbed(std::string_view id) const {
    if (!results_.series.contains(id)) return false;
    const Series& series = results_.series.at(id);
    std::size_t busy = 0;
    for (const auto& [partitions, cells] : series)
      if (cells[kCommitLogColumn].mark == kBusyMachine || cells[kPartitionColumn].mark == kBusyMachine) ++busy;
    const std::vector<Finding> all = findings(id);
    if (all.empty() && !results_.load_warning.empty()) return true;
    return busy > 0 && (2 * busy >= series.size() || won_by(kTie, all).size() == all.size());
  }

  /// How many times the slower layout exceeds the source's average rate, if that is room to spare. A busy machine can
  /// only understate it.
  std::optional<double> headroom() const {
    if (!results_.traffic || results_.traffic->bytes_per_second <= 0) return std::nullopt;
    const std::string_view id = results_.series.contains("like_rate") ? "like_rate" : "like_async_rate";
    if (!results_.series.contains(id)) return std::nullopt;
    const Cells& cells = results_.series.at(id).begin()->second;
    for (const std::size_t column : {kCommitLogColumn, kPartitionColumn})
      if (!cells[column].measured() || cells[column].mark == kTooSmall) return std::nullopt;
    const double slower = std::min(cells[kCommitLogColumn].median(), cells[kPartitionColumn].median());
    const double factor = slower * kMiB / results_.traffic->bytes_per_second;
    return factor >= kHeadroomMin ? std::optional(factor) : std::nullopt;
  }

  void choose() {
    const auto was_measured = [&](const Subject& subject) { return results_.series.contains(subject.metric_id); };
    const Subject* const deciding = std::ranges::find_if(kSpeeds, was_measured);
    std::string place = results_.disk_model.empty() ? "this machine" : "the modelled disk";
    if (results_.simulated_disk != nullptr) place = fmt::format("a simulated {} disk", results_.simulated_disk->name);
    if (deciding == std::end(kSpeeds)) {
      say("choice", "No layout is recommended, because no speed was compared.");
    } else if (is_disturbed(deciding->metric_id)) {
      choose_by_counts(metric_of(deciding->metric_id));
    } else if (const std::optional<double> factor = headroom(); factor && site_balance() == 0) {
      advice_.layout = "either";
      say("choice", fmt::format("On {}, both layouts carry this traffic with room to spare: the slower one writes {} "
                                "the source's average rate.",
                                place, factors_text({*factor})));
    } else if (findings(deciding->metric_id).empty()) {
      say("choice", fmt::format("No layout is recommended, because the deciding result, \"{}\", was too small, failed "
                                "or lacks a layout; see the marks and failures, and run again.",
                                metric_of(deciding->metric_id).title));
    } else {
      choose_by_speed(fmt::format("{} {}", results_.traffic ? "For this traffic on" : "On", place));
    }
  }

  /// The logarithm of the product of the site's winning factors. It is positive if they favour commitlog.
  double site_balance() const {
    double balance = 0;
    for (const Subject& subject : kSpeeds)
      for (const Finding& finding : findings(subject.metric_id))
        if (is_of_site(subject) && finding.verdict.winner != kTie)
          balance += std::log(finding.verdict.factor.value_or(1)) *
                     (finding.verdict.winner == kColumnNames[kCommitLogColumn] ? 1 : -1);
    return balance;
  }

  /// The largest win of a layout. Where other programs disturbed a speed, `by_counts` judges its main count instead.
  std::optional<Lead> largest_lead(std::string_view layout, bool site_only, bool by_counts = false) const {
    std::optional<Lead> largest;
    for (const Subject& subject : kSpeeds) {
      const Metric* const count = main_count_of(metric_of(subject.metric_id));
      if ((site_only && !is_of_site(subject)) || (by_counts && (count == nullptr || !is_disturbed(subject.metric_id))))
        continue;
      for (const Finding& win : won_by(layout, findings(by_counts ? count->id : subject.metric_id)))
        if (!largest || win.verdict.factor.value_or(kNever) > largest->finding.verdict.factor.value_or(kNever))
          largest = Lead{&subject, win};
    }
    return largest;
  }

  static std::string lead_text(const Lead& lead, std::string_view comparative) {
    return fmt::format("at {} it is {} {} for {}", partitions_text(lead.finding.partitions),
                       winning_factors_text({&lead.finding, 1}), comparative, lead.subject->phrase);
  }

  void state_largest_loss() {
    if (advice_.layout.empty() || advice_.layout == "either") return;
    const std::string_view rival = other_layout(advice_.layout);
    std::string text = "It lost no comparison of speed that has a verdict in this run.";
    if (const std::optional<Lead> loss = largest_lead(rival, false)) {
      text = fmt::format("Its largest loss: {} ({} {}).", lead_text(*loss, "worse"),
                         values_text(*loss->finding.cells, advice_.layout), metric_of(loss->subject->metric_id).unit);
    } else if (const std::optional<Lead> counted = largest_lead(rival, false, true)) {
      text = fmt::format("Its largest loss by the counts: {} ({} {}).", counted->subject->phrase,
                         values_text(*counted->finding.cells, advice_.layout),
                         main_count_of(metric_of(counted->subject->metric_id))->unit);
    }
    advice_.statements.insert(advice_.statements.begin() + 1, {"loss", std::move(text)});
  }

  void choose_by_counts(const Metric& speed) {
    advice_.is_busy = true;
    std::string text = "The machine was busy, so stop other programs and run again to compare speeds";
    if (const Metric* const count = main_count_of(speed)) {
      const std::vector<Finding> all = findings(count->id);
      if (const Finding* const last = last_win(all)) {
        advice_.layout = last->verdict.winner;
        text += fmt::format("; the counts favour {} ({})", advice_.layout, count_text(*count, *last));
      } else if (!all.empty()) {
        text += "; the counts favour neither layout";
      }
    }
    say("choice", text + ".");
  }

  void choose_by_speed(const std::string& scope) {
    for (const Subject& subject : kSpeeds) {
      if (is_of_site(subject) && site_balance() != 0) {
        advice_.layout = kColumnNames[site_balance() > 0 ? kCommitLogColumn : kPartitionColumn];
        say("choice", fmt::format("{}, use {}: it leads in the site workload overall, and {}.", scope, advice_.layout,
                                  lead_text(*largest_lead(advice_.layout, true), "better")));
        return;
      }
      const std::vector<Finding> all = findings(subject.metric_id);
      const Finding* const last = last_win(all);
      if (last == nullptr) continue;
      advice_.layout = last->verdict.winner;
      std::vector<Finding> wins = won_by(advice_.layout, all);
      const Finding first_win = wins.front();
      // "From" claims all higher counts, so it needs a win at each of them.
      const bool wins_onwards =
          wins.size() > 1 && last->is_last_row && first_win.partitions == all[all.size() - wins.size()].partitions;
      if (!wins_onwards) wins = {*last};
      const std::string where = results_.traffic ? ""
                                                 : fmt::format(" {} {}", wins_onwards ? "from" : "at",
                                                               partitions_text(wins.front().partitions));
      say("choice", fmt::format("{}, use {}:{} it is {} better for {}.", scope, advice_.layout, where,
                                winning_factors_text(wins), subject.phrase));
      if (all.size() > 1) say("crossover", crossover_text(all, first_win));
      return;
    }
    advice_.layout = "either";
    say("choice", scope + ", either layout will do: they tie in every comparison of speed that has a verdict.");
  }

  static const Finding* last_win(const std::vector<Finding>& all) {
    const auto last =
        std::find_if(all.rbegin(), all.rend(), [](const Finding& each) { return each.verdict.winner != kTie; });
    return last == all.rend() ? nullptr : &*last;
  }

  static std::string crossover_text(std::span<const Finding> all, const Finding& first_win) {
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
      if (losses.empty() || !losses.back().verdict.disk_share) continue;
      parts.push_back(
          fmt::format("{} less disk for {}", percent_text(*losses.back().verdict.disk_share), subject.phrase));
    }
    if (!parts.empty()) say("cost", fmt::format("{} needs {}.", other_layout(layout), list_text(parts)));
  }

  void describe_traffic(const TrafficSummary& traffic) {
    for (const Finding& disk : findings("like_disk")) {
      say("disk",
          fmt::format("One replica of the {} that the source retains needs about {} on commitlog and {} on "
                      "partition.{}",
                      size_text(traffic.stored_bytes / kMiB), size_text((*disk.cells)[kCommitLogColumn].median()),
                      size_text((*disk.cells)[kPartitionColumn].median()), compaction_caveat(traffic)));
    }
    if (traffic.bytes_per_second <= 0) {
      say("load", "The source received almost nothing in the last hour, so the replay follows the stored records.");
      return;
    }
    say("load", fmt::format("The source received about {} MiB/s on average in the last hour{}.",
                            number_text(traffic.bytes_per_second / kMiB),
                            advice_.is_busy && headroom() ? ", which both layouts carry with room to spare" : ""));
  }

  void compare_implementations() {
    std::vector<std::string> parts;
    for (const auto& [name, column] : {std::pair("Kafka", kKafkaColumn), std::pair("Braid", kPartitionColumn)})
      if (const std::string wins = wins_text(kColumnNames[column], kImplementations); !wins.empty())
        parts.push_back(fmt::format("{} is better for {}", name, wins));
    if (!parts.empty()) say("implementation", fmt::format("With the same layout, {}.", fmt::join(parts, "; ")));
    for (const Finding& small : findings("defaults_rate", {kCommitLogColumn, kKafkaColumn}))
      if (small.is_last_row)
        say("defaults", fmt::format("With default durability, Braid acknowledges {} small writes per second after an "
                                    "fsync, and Kafka {} without one.",
                                    number_text((*small.cells)[kCommitLogColumn].median()),
                                    number_text((*small.cells)[kKafkaColumn].median())));
  }

  /// Counts as the lists of marks and failures do: once for each case, partition count and broker.
  void state_limits() {
    std::set<std::tuple<std::string_view, std::int32_t, std::size_t, std::string_view>> seen;
    std::map<std::string_view, int> marked;
    int missing = 0;
    for (const auto& [id, series] : results_.series) {
      if (metric_of(id).kind != Metric::Kind::kResult) continue;
      for (const auto& [partitions, cells] : series) {
        for (std::size_t column = 0; column < cells.size(); ++column) {
          const Cell& cell = cells[column];
          if (cell.mark.empty() && cell.error.empty()) continue;
          if (seen.emplace(metric_of(id).case_name, partitions, column, cell.mark).second)
            ++(cell.mark.empty() ? missing : marked[cell.mark]);
        }
      }
    }
    std::vector<std::string> parts;
    parts.reserve(marked.size() + 1);
    for (const auto& [mark, count] : marked) parts.push_back(fmt::format("{} marked \"{}\"", count, mark));
    if (missing > 0) parts.push_back(fmt::format("{} that failed or did not run", missing));
    if (!parts.empty()) say("limits", fmt::format("Runs that were left out: {}.", list_text(parts)));
  }

  void suggest_settings() {
    if (advice_.layout.empty() || advice_.layout == "either" || advice_.is_busy) return;
    advice_.settings.push_back({fmt::format("storage.layout={}", advice_.layout), "when a data directory is created"});
    if (advice_.layout != kColumnNames[kCommitLogColumn]) return;
    suggest_compact_queues();
    const auto loses = [&](std::string_view id) {
      return !won_by(kColumnNames[kPartitionColumn], findings(id)).empty();
    };
    // The small batches of the site are relocated by default.
    if (std::ranges::none_of(std::array{"cold_one_rate", "cold_all_rate", "like_read_rate"}, loses)) return;
    advice_.settings.push_back(
        {"commitlog.relocate.after.ms=3600000", "on topics with large batches that are replayed from the disk"});
  }

  /// Only where the default format does not solve the problem by itself.
  void suggest_compact_queues() {
    constexpr const char* kSetting = "consumequeue.format=compact";
    if (!won_by(kColumnNames[kPartitionColumn], findings("tiny_index_size")).empty())
      advice_.settings.push_back({kSetting, "on topics with many small records per batch"});
    if (!results_.traffic) return;
    std::vector<std::string> names;
    for (const TopicSummary& topic : results_.traffic->topics)
      if (!topic.has_tags && !becomes_compact(topic) && topic.records_per_batch > 2 &&
          kRocketMqBytesPerRecord * topic.records_per_batch > topic.batch_bytes / 10)
        names.push_back(topic.name);
    if (!names.empty())
      advice_.settings.push_back(
          {kSetting, fmt::format("on {}, where the index exceeds 10 % of the data and auto does not convert it",
                                 short_list_text(std::move(names)))});
  }

  const Results& results_;
  Recommendation advice_;
};

}  // namespace

Recommendation recommend(const Results& results) { return Adviser(results).run(); }

}  // namespace braid::bench
