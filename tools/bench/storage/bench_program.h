#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/storage/report.h"
#include "tools/bench/storage/workspace.h"

namespace braid::storage {

/// What is asked of a program that measures.
struct BenchArguments {
  bool full = false;
  std::string data = ".";
  Report::Format format = Report::Format::kTable;
  int rounds = 3;
  std::vector<std::string> measures;  // none: all

  bool asks_for(std::string_view measure) const {
    return measures.empty() || std::ranges::find(measures, measure) != measures.end();
  }
};

/// None: a word is not understood.
std::optional<BenchArguments> parse_bench_arguments(int count, char** words,
                                                    std::span<const std::string_view> measures);

/// Touches memory of the page cache before anything is measured, as far as the machine can spare it.
void warm_up(Workspace& workspace, std::uint64_t touched_bytes);

/// The closing words of a report: the machine and the sizes.
void finish(Report& report, const BenchArguments& arguments);

}  // namespace braid::storage
