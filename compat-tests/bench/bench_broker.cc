// ./dev bench broker: the broker as its clients see it, beside a floor that does for a Produce only what must be done.
//
// usage: bench_broker [--full] [--data DIR] [--format table|json] [--rounds N] [--program BRAID] [MEASURE ...]

#include <cstdio>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "compat-tests/bench/measures.h"
#include "storage/bench/bench_program.h"

namespace braid::bench {
namespace {

struct Measure {
  std::string_view name;
  void (*run)(Bench&);
};
constexpr Measure kMeasures[] = {
    {"start", measure_start},         {"partitions", measure_partitions},
    {"durable", measure_durable},     {"durable-batches", measure_durable_batches},
    {"unsynced", measure_unsynced},   {"read", measure_reads},
    {"rebalance", measure_rebalance}, {"commits", measure_commits},
};

constexpr BenchSizes kQuick = {.durable_answers = 20'000,
                               .produced_bytes = 128 * kMiB,
                               .read_bytes = 256 * kMiB,
                               .touched_bytes = 1024 * kMiB,
                               .stretch_seconds = 4};
constexpr BenchSizes kFull = {.durable_answers = 100'000,
                              .produced_bytes = 512 * kMiB,
                              .read_bytes = 2048 * kMiB,
                              .touched_bytes = 8192 * kMiB,
                              .stretch_seconds = 20};

int usage() {
  std::fprintf(stderr,
               "usage: bench_broker [--full] [--data DIR] [--format table|json] [--rounds N] [--program BRAID]\n"
               "                    [MEASURE ...]\n"
               "  measures (default: all): start partitions durable durable-batches unsynced read rebalance commits\n"
               "  --full   longer stretches\n"
               "  --data   where a directory for the data is made, and removed in the end (default: .)\n"
               "  --program  another build of the broker (default: the one beside this program)\n");
  return 2;
}

int run(int count, char** words) {
  std::error_code error;
  const std::filesystem::path programs = std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
  std::string broker = programs / "braid";
  const auto take = [&broker](std::string_view option, std::string_view value) {
    if (option != "--program") return false;
    broker = value;
    return true;
  };
  std::vector<std::string_view> names;
  for (const Measure& measure : kMeasures) names.push_back(measure.name);
  const std::optional<storage::BenchArguments> arguments = storage::parse_bench_arguments(count, words, names, take);
  if (!arguments) return usage();
  BenchSizes sizes = arguments->full ? kFull : kQuick;
  sizes.rounds = arguments->rounds;
  storage::Workspace workspace(arguments->data);
  storage::Report report(arguments->format);
  Bench bench{workspace, report, broker, programs / "bench_floor", sizes};
  storage::warm_up(workspace, sizes.touched_bytes);
  for (const Measure& measure : kMeasures)
    if (arguments->asks_for(measure.name)) measure.run(bench);
  storage::finish(report, *arguments);
  return 0;
}

}  // namespace
}  // namespace braid::bench

int main(int count, char** words) { return braid::bench::run(count, words); }
