#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/report/metrics.h"
#include "tools/bench/report/results.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {

/// One question of the table that sums up a comparison. It points into the results, which must outlive it.
struct AnswerRow {
  std::string_view id = {};
  std::string_view title = {};
  std::int32_t partitions = 0;
  const Metric* metric = nullptr;  // the one that is shown
  const Cells* cells = nullptr;
  /// By column, the most that the counted operations and bytes would allow on a cloud volume.
  std::array<std::optional<double>, kColumnNames.size()> cloud = {};
  std::string_view cloud_unit = {};

  // What the verdict rests on: the shown metric, or a count if that has no verdict. Null without a verdict.
  const Metric* basis = nullptr;
  const Cells* basis_cells = nullptr;
  Ranking ranking = {};
  std::string cause = {};   // of the contrast between the shared log and the log per partition
  std::string hybrid = {};  // how it compares with the better of those two; empty if that is unknown

  bool rests_on_count() const { return basis != nullptr && basis != metric; }
  std::string verdict_text() const;
};

struct Answer {
  std::vector<AnswerRow> rows = {};  // only the questions that the run has measured
  std::vector<std::string> notes = {};
};

Answer answer_of(const Results& results);

}  // namespace braid::bench
