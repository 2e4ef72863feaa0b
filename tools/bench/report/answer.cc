#include "tools/bench/report/answer.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <set>
#include <utility>

#include "storage/env/disk_model.h"

namespace braid::bench {
namespace {

constexpr std::int32_t kTypicalPartitions = 100;
constexpr std::int32_t kManyPartitionsMin = 1000;

/// One way to answer a question.
struct Evidence {
  enum class Row { kTypical, kLargest, kMany };

  std::string_view question;
  std::string_view title;
  std::string_view result;
  std::string_view operations = {};  // a count that explains the result
  std::string_view bytes = {};       // another one, in bytes per byte
  std::string_view cloud_unit = {};  // empty if the counts give no rate
  Row row = Row::kTypical;
};

/// For each question, the first that was measured is used.
constexpr Evidence kEvidence[] = {
    {"workload", "Your workload", "custom_rate", "custom_fsyncs", {}, {}, Evidence::Row::kLargest},
    {"durable_writes", "Durable writes", "like_rate", "like_fsyncs"},
    {"durable_writes", "Durable writes", "durable_rate", "fsyncs_per_ack", "durable_write_amplification", "acks/s"},
    {"durable_writes", "Durable writes, p99", "site_p99", "replay_fsyncs"},
    {"one_topic", "Reading one topic", "cold_topic_rate", "cold_topic_disk_reads", "cold_topic_read_amplification",
     "MiB/s"},
    {"one_topic", "Reading one topic", "like_read_rate", "like_disk_reads", "like_read_amplification", "MiB/s"},
    {"one_topic", "Reading one partition", "cold_one_rate", "cold_one_disk_reads", "cold_one_read_amplification",
     "MiB/s"},
    {"everything", "Reading everything", "replay_rate", "replay_disk_reads", "replay_read_amplification", "MiB/s"},
    {"everything", "Reading everything", "cold_all_rate", "cold_all_disk_reads", "cold_all_read_amplification",
     "MiB/s"},
    {"bytes_written", "Bytes written", "site_write_amplification", {}, "site_write_amplification", "MiB/s"},
    {"bytes_written", "Bytes written", "durable_write_amplification", {}, "durable_write_amplification", "MiB/s"},
    {"many_partitions", "Many partitions, write p99", "site_p99", "replay_fsyncs", {}, {}, Evidence::Row::kMany},
    {"many_partitions", "Many partitions, creation", "create_time", "create_files", {}, {}, Evidence::Row::kMany},
};

/// How a count reads in a sentence, and why the shared log has more or less of it.
struct CountWords {
  std::string_view id_suffix;
  std::string_view things;
  std::string_view unit;
  std::string_view why_less = {};
  std::string_view why_more = {};
};

constexpr std::string_view kSharesFsyncs = "all partitions share one file";
constexpr std::string_view kIsScattered = "a partition's batches are scattered over the log";
/// The first whose suffix matches is used.
constexpr CountWords kCountWords[] = {
    {"custom_fsyncs", "fsyncs", "fsyncs per 1,000 records", kSharesFsyncs},
    {"replay_fsyncs", "fsyncs", "fsyncs per request", kSharesFsyncs},
    {"_fsyncs", "fsyncs", {}, kSharesFsyncs},
    {"fsyncs_per_ack", "fsyncs", {}, kSharesFsyncs},
    {"_disk_reads", "reads", "disk reads per MiB", "it is read in its own order", kIsScattered},
    {"_read_amplification", "bytes", "bytes from the disk per byte", {}, kIsScattered},
    {"_write_amplification", "bytes", "bytes on the disk per byte", "small writes share pages"},
    {"create_files", "files", "new files", "a topic is one entry in the log"},
};

const CountWords& count_words_of(const Metric& count) {
  return *std::ranges::find_if(kCountWords, [&](const CountWords& each) { return count.id.ends_with(each.id_suffix); });
}

std::optional<std::int32_t> chosen_partitions(const Series& series, Evidence::Row row) {
  const std::int32_t largest = series.rbegin()->first;
  if (row == Evidence::Row::kMany && largest < kManyPartitionsMin) return std::nullopt;
  if (row != Evidence::Row::kTypical) return largest;
  const auto distance = [](const auto& each) {
    return std::abs(std::log(static_cast<double>(each.first) / kTypicalPartitions));
  };
  return std::ranges::min_element(series, {}, distance)->first;
}

const Cells* find_cells(const Results& results, std::string_view id, std::int32_t partitions) {
  const auto series = results.series.find(id);
  if (series == results.series.end() || !series->second.contains(partitions)) return nullptr;
  return &series->second.at(partitions);
}

/// A count that has no mark.
std::optional<double> trusted_count(const Cells* cells, std::size_t column) {
  if (cells == nullptr || !(*cells)[column].measured() || !(*cells)[column].mark.empty()) return std::nullopt;
  return (*cells)[column].median();
}

std::optional<double> cloud_rate(const Results& results, const Evidence& evidence, std::int32_t partitions,
                                 std::size_t column) {
  constexpr double kAcksPerMib = 1024;  // of the durable case
  const storage::DiskModel& cloud = *storage::find_disk_model("cloud");
  const std::optional<double> bytes = trusted_count(find_cells(results, evidence.bytes, partitions), column);
  if (evidence.cloud_unit.empty() || !bytes || *bytes <= 0) return std::nullopt;
  const double by_bytes = cloud.mib_per_second / *bytes * (evidence.cloud_unit == "acks/s" ? kAcksPerMib : 1);
  if (evidence.operations.empty()) return by_bytes;
  const std::optional<double> operations = trusted_count(find_cells(results, evidence.operations, partitions), column);
  if (!operations || *operations <= 0) return std::nullopt;
  return std::min(by_bytes, cloud.operations_per_second / *operations);
}

/// A metric that has a verdict for the pairing.
struct Ground {
  const Metric* metric;
  const Cells* cells;
  Verdict verdict;
};

/// The result comes first, and then its counts.
std::vector<Ground> grounds_of(const Results& results, const Evidence& evidence, std::int32_t partitions,
                               Pairing pairing) {
  std::vector<Ground> grounds;
  for (const std::string_view id : {evidence.result, evidence.operations, evidence.bytes}) {
    const Cells* const cells = find_cells(results, id, partitions);
    if (cells == nullptr) continue;
    const Verdict verdict = judge(metric_of(id), *cells, pairing);
    if (id != evidence.result && id != evidence.operations && verdict.winner == kTie)
      continue;  // equal bytes can still take very different numbers of operations
    // Where nothing is counted, as on tmpfs, two zeros are no tie.
    if (!verdict.winner.empty() && (*cells)[pairing.ours].median() + (*cells)[pairing.rival].median() > 0)
      grounds.push_back({&metric_of(id), cells, verdict});
  }
  return grounds;
}

std::string fsyncs_text(double per_write) {
  if (per_write <= 0) return "no fsync";
  if (per_write < 2.0 / 3) return fmt::format("1 fsync for {} writes", rounded_text(1 / per_write));
  return fmt::format("{:.0f} {} for each write", per_write, per_write < 1.5 ? "fsync" : "fsyncs");
}

std::string cause_text(const Ground& count, Pairing pairing) {
  const CountWords& words = count_words_of(*count.metric);
  const double ours = (*count.cells)[pairing.ours].median();
  const double theirs = (*count.cells)[pairing.rival].median();
  const bool is_per_write = words.unit.empty();
  std::string_view why = ours < theirs ? words.why_less : words.why_more;
  if (count.verdict.winner == kTie) why = {};
  return fmt::format("The {} needs {}, and the {} {}{}{}.", kColumnTitles[pairing.ours],
                     is_per_write ? fsyncs_text(ours) : fmt::format("{} {}", rounded_text(ours), words.unit),
                     kColumnTitles[pairing.rival], is_per_write ? fsyncs_text(theirs) : rounded_text(theirs),
                     why.empty() ? "" : ": ", why);
}

/// Continues cause_text(). A factor would read as one of the speeds beside it.
std::string hybrid_count_text(const Ground& count) {
  const double hybrid = (*count.cells)[kHybridColumn].median();
  const bool writes_more =
      count.metric->id.ends_with("_write_amplification") &&
      judge(*count.metric, *count.cells, {kHybridColumn, kSharedLogColumn}).winner == kColumnNames[kSharedLogColumn];
  return fmt::format("The hybrid needs {}{}.",
                     count_words_of(*count.metric).unit.empty() ? fsyncs_text(hybrid) : rounded_text(hybrid),
                     writes_more ? ": it writes small batches twice" : "");
}

std::string hybrid_text(const Ground& basis) {
  const Cells& cells = *basis.cells;
  const bool partition_is_higher = cells[kPartitionColumn].median() > cells[kSharedLogColumn].median();
  const std::size_t best =
      partition_is_higher == (basis.metric->better == Metric::Better::kHigher) ? kPartitionColumn : kSharedLogColumn;
  const Verdict verdict = judge(*basis.metric, cells, {kHybridColumn, best});
  if (verdict.winner.empty()) return "";
  if (scale_of(*basis.metric) == Scale::kCount) return hybrid_count_text(basis);
  if (verdict.winner == kTie) return fmt::format("The hybrid ties with the {}.", kColumnTitles[best]);
  return fmt::format("The hybrid is {} {} than the {}.",
                     verdict.shown_factor ? factors_text({*verdict.shown_factor}) : "far",
                     verdict.winner == kColumnNames[kHybridColumn] ? "better" : "worse", kColumnTitles[best]);
}

/// The two layouts whose contrast a row explains. The hybrid stands in for one that --brokers has left out.
Pairing contrast_of(const Cells& cells) {
  if (!cells[kSharedLogColumn].was_attempted()) return kLayouts;
  return cells[kPartitionColumn].was_attempted() ? kDesigns : Pairing{kSharedLogColumn, kHybridColumn};
}

std::string undecided_text(const AnswerRow& row) {
  if (scale_of(*row.metric) == Scale::kCount && row.ranking.verdict.mark == kBusyMachine)
    return "On a busy machine, batches grow by chance, and the bytes written change with them.";
  return "Neither the figures nor the counts of the broker's own I/O can decide this.";
}

AnswerRow answer_row(const Results& results, const Evidence& evidence, std::int32_t partitions) {
  AnswerRow row{.id = evidence.question,
                .title = evidence.title,
                .partitions = partitions,
                .metric = &metric_of(evidence.result),
                .cells = find_cells(results, evidence.result, partitions),
                .cloud_unit = evidence.cloud_unit};
  for (std::size_t column = 0; column < row.cloud.size(); ++column)
    row.cloud[column] = cloud_rate(results, evidence, partitions, column);

  const Pairing pairing = contrast_of(*row.cells);
  const std::vector<Ground> grounds = grounds_of(results, evidence, partitions, pairing);
  const auto ranks_all = [](const Ground& each) { return !rank_layouts(*each.metric, *each.cells).winners.empty(); };
  const auto complete = std::ranges::find_if(grounds, ranks_all);
  if (complete == grounds.end()) {
    row.ranking.verdict.mark = rank_layouts(*row.metric, *row.cells).verdict.mark;
    row.cause = undecided_text(row);
    return row;
  }
  const Ground& basis = *complete;
  row.basis = basis.metric;
  row.basis_cells = basis.cells;
  row.ranking = rank_layouts(*basis.metric, *basis.cells);
  if (pairing.rival != kPartitionColumn) return row;
  if (pairing.ours == kSharedLogColumn) row.hybrid = hybrid_text(basis);

  const auto is_count = [](const Ground& each) { return scale_of(*each.metric) == Scale::kCount; };
  const auto first_count = std::ranges::find_if(grounds, is_count);
  if (first_count == grounds.end()) return row;
  const Ground& count = is_count(basis) ? basis : *first_count;
  row.cause = cause_text(count, pairing);
  if (count.verdict.winner != kTie && count.verdict.winner != basis.verdict.winner)
    row.cause += " That did not decide the speed here.";
  return row;
}

std::vector<std::string> answer_notes(const Results& results, const std::vector<AnswerRow>& rows) {
  std::set<std::string> marks;
  bool has_cloud = false;
  for (const AnswerRow& row : rows) {
    for (const Cell& cell : *row.cells)
      if (cell.measured() && !cell.mark.empty()) marks.emplace(cell.mark);
    has_cloud = has_cloud || std::ranges::any_of(row.cloud, [](const auto& each) { return each.has_value(); });
  }
  std::vector<std::string> notes;
  if (std::ranges::any_of(rows, [](const AnswerRow& row) { return row.basis != nullptr; }))
    notes.push_back(fmt::format("A factor compares the best layout with the best one that does not tie with it.{}",
                                results.brokers.size() > kKafkaColumn ? " Kafka is not ranked." : ""));
  if (!marks.empty())
    notes.push_back(fmt::format(
        "* This figure is unreliable ({}) and decides nothing.{}", list_text({marks.begin(), marks.end()}),
        std::ranges::any_of(rows, &AnswerRow::rests_on_count) ? " A count of the broker's own I/O decides instead."
                                                              : ""));
  const storage::DiskModel& cloud = *storage::find_disk_model("cloud");
  if (has_cloud)
    notes.push_back(
        fmt::format("Calculated, not measured: the most that the counted I/O allows at {} IOPS and {} MiB/s.",
                    number_text(cloud.operations_per_second), cloud.mib_per_second));
  const auto writes_new_file = [&](const AnswerRow& row) {
    const bool reuses_file = row.metric->case_name == "site" && results.read_seconds_min > 0;
    return row.id == "bytes_written" && !reuses_file;
  };
  if (std::ranges::any_of(rows, writes_new_file))
    notes.emplace_back(
        "A new CommitLog may zero its blocks first, which adds up to 1 byte per byte until it reuses files.");
  return notes;
}

}  // namespace

std::string AnswerRow::verdict_text() const {
  if (basis == nullptr) return "no verdict";
  if (!rests_on_count()) return ranking.text();
  // The factor of a count would read as that of the speeds beside it.
  const bool has_loser = std::ranges::any_of(kShownColumns, [&](std::size_t column) {
    return column != kKafkaColumn && (*basis_cells)[column].measured() &&
           std::ranges::count(ranking.winners, column) == 0;
  });
  return fmt::format("{}, {} {}", ranking.winners_text(), has_loser ? "fewer" : "as many",
                     count_words_of(*basis).things);
}

Answer answer_of(const Results& results) {
  Answer answer;
  for (const Evidence& evidence : kEvidence) {
    const auto series = results.series.find(evidence.result);
    if (series == results.series.end() || (!answer.rows.empty() && answer.rows.back().id == evidence.question))
      continue;
    if (const std::optional<std::int32_t> partitions = chosen_partitions(series->second, evidence.row))
      answer.rows.push_back(answer_row(results, evidence, *partitions));
  }
  answer.notes = answer_notes(results, answer.rows);
  return answer;
}

}  // namespace braid::bench
