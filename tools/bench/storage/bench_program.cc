#include "tools/bench/storage/bench_program.h"

#include <cstdlib>

#include "tools/bench/storage/machine.h"

namespace braid::storage {

std::optional<BenchArguments> parse_bench_arguments(int count, char** words,
                                                    std::span<const std::string_view> measures) {
  BenchArguments arguments;
  for (int i = 1; i < count; ++i) {
    const std::string_view word = words[i];
    if (word == "--full") {
      arguments.full = true;
    } else if (!word.starts_with('-')) {
      if (std::ranges::find(measures, word) == measures.end()) return std::nullopt;
      arguments.measures.emplace_back(word);
    } else if (i + 1 == count) {
      return std::nullopt;
    } else {
      const char* const value = words[++i];
      if (word == "--data") {
        arguments.data = value;
      } else if (word == "--format") {
        arguments.format = std::string_view(value) == "json" ? Report::Format::kJson : Report::Format::kTable;
      } else if (word == "--rounds") {
        arguments.rounds = std::max(1, static_cast<int>(std::strtol(value, nullptr, 10)));
      } else {
        return std::nullopt;
      }
    }
  }
  return arguments;
}

void warm_up(Workspace& workspace, std::uint64_t touched_bytes) {
  constexpr std::uint64_t kSparedBytes = std::uint64_t{1} << 30;
  const std::uint64_t memory = available_memory_bytes();
  touch_memory(workspace.files(), std::min(touched_bytes, memory > kSparedBytes ? memory - kSparedBytes : 0));
}

void finish(Report& report, const BenchArguments& arguments) {
  report.finish("kernel " + kernel_release() + ", " + (arguments.full ? "full" : "quick") + " sizes, " +
                std::to_string(arguments.rounds) + " rounds");
}

}  // namespace braid::storage
