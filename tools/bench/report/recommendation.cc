#include "tools/bench/report/recommendation.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "tools/bench/host/units.h"
#include "tools/bench/report/queue_format.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

/// Of layouts that are equally good, the first is recommended.
constexpr std::size_t kPreferredDesigns[] = {kHybridColumn, kSharedLogColumn, kPartitionColumn};

/// How far a layout is behind another in its worst row.
struct LargestLoss {
  std::size_t column = 0;
  double factor = 1;
  const AnswerRow* row = nullptr;  // null if it loses nowhere
};

/// The layouts that --brokers has not left out.
std::vector<std::size_t> compared_designs(const Answer& answer) {
  std::vector<std::size_t> designs;
  for (const std::size_t column : kPreferredDesigns)
    if (std::ranges::any_of(answer.rows, [&](const AnswerRow& row) { return (*row.cells)[column].was_attempted(); }))
      designs.push_back(column);
  return designs;
}

LargestLoss largest_loss(std::size_t column, const std::vector<const AnswerRow*>& rows) {
  LargestLoss loss{.column = column};
  for (const AnswerRow* const row : rows) {
    for (const std::size_t rival : kPreferredDesigns) {
      const Verdict verdict = judge(*row->basis, *row->basis_cells, {column, rival});
      const double factor = verdict.shown_factor.value_or(kNever);
      if (verdict.winner == kColumnNames[rival] && factor > loss.factor) loss = {column, factor, row};
    }
  }
  return loss;
}

std::string place_text(const Results& results) {
  if (results.simulated_disk != nullptr) return fmt::format("a simulated {} disk", results.simulated_disk->name);
  return results.disk_model.empty() ? "this machine" : "the modelled disk";
}

/// Says why a layout is recommended, which need not be for a win.
std::string loss_text(const LargestLoss& loss, const std::vector<const AnswerRow*>& rows, const std::string& scope) {
  if (loss.row == nullptr) return fmt::format("It is behind no other layout in {}.", scope);
  const auto is_first = [&](const AnswerRow* row) { return std::ranges::count(row->ranking.winners, loss.column) > 0; };
  const auto firsts = std::ranges::count_if(rows, is_first);
  // The factor of a count that decides in place of the row's figures would disagree with them.
  const bool has_factor = loss.factor != kNever && !loss.row->rests_on_count();
  return fmt::format("It wins or ties {} of {}, and has the smallest worst loss: {}\"{}\".",
                     firsts == 0 ? "none" : std::to_string(firsts), scope,
                     has_factor ? factors_text({loss.factor}) + " in " : "", loss.row->title);
}

void choose_design(const Results& results, const Answer& answer, Recommendation& advice) {
  const std::vector<std::size_t> designs = compared_designs(answer);
  std::vector<const AnswerRow*> rows;
  std::vector<std::string> open_questions;
  for (const AnswerRow& row : answer.rows) {
    const auto is_judged = [&](std::size_t column) {
      return (*row.basis_cells)[column].measured() && (*row.basis_cells)[column].mark.empty();
    };
    if (row.basis != nullptr && std::ranges::all_of(designs, is_judged))
      rows.push_back(&row);
    else
      open_questions.push_back(fmt::format("\"{}\"", row.title));
    for (const std::size_t column : designs)
      if ((*row.cells)[column].mark == kBusyMachine) advice.is_busy = true;
  }
  if (rows.empty()) {
    advice.statements.push_back(
        {"choice", answer.rows.empty()
                       ? "No layout is recommended, because these cases answer none of the main questions."
                       : "No layout is recommended, because no question has a verdict for every layout."});
    return;
  }
  std::vector<LargestLoss> losses;
  losses.reserve(designs.size());
  for (const std::size_t column : designs) losses.push_back(largest_loss(column, rows));
  const std::string scope = rows.size() == 1 ? "the one question with a verdict"
                                             : fmt::format("the {} questions with a verdict", rows.size());
  const std::string opening =
      advice.is_busy ? "By the counts, since the machine was busy" : "On " + place_text(results);
  if (std::ranges::max(losses, {}, &LargestLoss::factor).row == nullptr) {
    advice.layout = "either";
    advice.statements.push_back({"choice", fmt::format("{}, the layouts tie in {}.", opening, scope)});
  } else {
    const LargestLoss best = std::ranges::min(losses, {}, &LargestLoss::factor);
    advice.column = best.column;
    advice.layout = has_commit_log(best.column) ? "commitlog" : "partition";
    advice.statements.push_back({"choice", fmt::format("{}, use the {}: braid serve --layout {}", opening,
                                                       kColumnTitles[best.column], kDesignOptions[best.column])});
    advice.statements.push_back({"loss", loss_text(best, rows, scope)});
  }
  if (!open_questions.empty())
    advice.statements.push_back(
        {"limits", fmt::format("This leaves out {}, where a layout has no verdict.", list_text(open_questions))});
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

/// The only row of a metric of --like, if the hybrid and the log per partition have a result of a sufficient size.
const Cells* sampled_cells(const Results& results, std::string_view id) {
  if (!results.series.contains(id)) return nullptr;
  const Cells& cells = results.series.at(id).begin()->second;
  const auto is_usable = [&](std::size_t column) {
    return cells[column].measured() && cells[column].mark != kTooSmall;
  };
  return is_usable(kHybridColumn) && is_usable(kPartitionColumn) ? &cells : nullptr;
}

void describe_traffic(const Results& results, const TrafficSummary& traffic, Recommendation& advice) {
  if (const Cells* const disk = sampled_cells(results, "like_disk"))
    advice.statements.push_back(
        {"disk", fmt::format("One replica of the {} that the source retains needs about {} with the hybrid and {} with "
                             "the log per partition.{}",
                             size_text(traffic.stored_bytes / kMiB), size_text((*disk)[kHybridColumn].median()),
                             size_text((*disk)[kPartitionColumn].median()), compaction_caveat(traffic))});
  if (traffic.bytes_per_second <= 0) {
    advice.statements.push_back(
        {"load", "The source received almost nothing in the last hour, so the replay follows the stored records."});
    return;
  }
  const double source_rate = traffic.bytes_per_second / kMiB;
  std::string text =
      fmt::format("The source received about {} MiB/s on average in the last hour.", number_text(source_rate));
  if (const Cells* const rates = sampled_cells(results, "like_rate")) {
    double slowest = kNever;
    for (const std::size_t column : kPreferredDesigns)
      if ((*rates)[column].measured()) slowest = std::min(slowest, (*rates)[column].median());
    text += fmt::format(" The slowest layout writes {} that.", factors_text({slowest / source_rate}));
  }
  advice.statements.push_back({"load", std::move(text)});
}

/// The sampled topics with a large index that consumequeue.format=auto does not convert.
std::vector<std::string> topics_for_compact_queues(const TrafficSummary& traffic) {
  constexpr std::size_t kNamesMax = 2;
  std::vector<std::string> names;
  for (const TopicSummary& topic : traffic.topics)
    if (!topic.has_tags && !becomes_compact(topic) && topic.records_per_batch > 2 &&
        kRocketMqBytesPerRecord * topic.records_per_batch > topic.batch_bytes / 10)
      names.push_back(topic.name);
  if (const std::size_t count = names.size(); count > kNamesMax) {
    names.resize(kNamesMax);
    names.push_back(fmt::format("{} more", count - kNamesMax));
  }
  return names;
}

void suggest_settings(const Results& results, std::size_t column, Recommendation& advice) {
  advice.settings.push_back(
      {fmt::format("storage.layout={}", kDesignOptions[column]), "when a data directory is created"});
  if (!has_commit_log(column)) return;
  const auto loses = [&](std::string_view id) {
    return results.series.contains(id) && std::ranges::any_of(results.series.at(id), [&](const auto& row) {
             return judge(metric_of(id), row.second, {column, kPartitionColumn}).winner ==
                    kColumnNames[kPartitionColumn];
           });
  };
  constexpr const char* kCompactQueues = "consumequeue.format=compact";
  if (loses("tiny_index_size"))
    advice.settings.push_back({kCompactQueues, "on topics with many small records per batch"});
  if (const auto names = topics_for_compact_queues(results.traffic.value_or(TrafficSummary{})); !names.empty())
    advice.settings.push_back(
        {kCompactQueues, fmt::format("on {}, where the index exceeds 10 % of the data and auto does not convert it",
                                     list_text(names))});
  if (loses("cold_one_rate") || loses("cold_all_rate") || loses("like_read_rate"))
    advice.settings.push_back(
        {"commitlog.relocate.after.ms=3600000", "on topics with large batches that are replayed from the disk"});
}

}  // namespace

Recommendation recommend(const Results& results, const Answer& answer) {
  Recommendation advice;
  choose_design(results, answer, advice);
  if (results.traffic) describe_traffic(results, *results.traffic, advice);
  if (advice.column && !advice.is_busy) suggest_settings(results, *advice.column, advice);
  return advice;
}

}  // namespace braid::bench
