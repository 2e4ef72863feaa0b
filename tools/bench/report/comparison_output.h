#pragma once

#include <string>

#include "tools/bench/report/results.h"

namespace braid::bench {

/// For a terminal: the verdicts, tables of medians, and at the end the recommendation.
std::string comparison_text(const Results& results);
/// The content of results.json. docs/internals/comparison.md describes its fields.
std::string comparison_json(const Results& results);
/// The content of report.html: one file that holds the results, the scripts and the styles.
std::string comparison_html(const Results& results);

}  // namespace braid::bench
