// ./dev bench storage: the storage beside the floors of the disk that it stands on, in one run.
//
// usage: bench_storage [--full] [--data DIR] [--format table|json] [--rounds N] [MEASURE ...]

#include <cstdio>
#include <optional>
#include <string_view>
#include <vector>

#include "tools/bench/storage/bench_program.h"
#include "tools/bench/storage/measures.h"

namespace braid::storage {
namespace {

struct Measure {
  std::string_view name;
  void (*run)(Bench&);
};
// Idle partitions first: their heap is measured, which others leave in pieces.
constexpr Measure kMeasures[] = {
    {"idle", measure_idle_partitions},
    {"raw", measure_raw_disk},
    {"durable", measure_durable_appends},
    {"unsynced", measure_unsynced_appends},
    {"open", measure_opening},
    {"checkpoint", measure_checkpoint_under_load},
    {"read", measure_reads},
};

constexpr BenchSizes kQuick = {.small_batches_bytes = 32 * kMiB,
                               .large_batches_bytes = 128 * kMiB,
                               .log_bytes = 256 * kMiB,
                               .touched_bytes = 1024 * kMiB};
constexpr BenchSizes kFull = {.small_batches_bytes = 128 * kMiB,
                              .large_batches_bytes = 512 * kMiB,
                              .log_bytes = 4096 * kMiB,
                              .touched_bytes = 8192 * kMiB};

int usage() {
  std::fprintf(stderr,
               "usage: bench_storage [--full] [--data DIR] [--format table|json] [--rounds N] [MEASURE ...]\n"
               "  measures (default: all): idle raw durable unsynced open checkpoint read\n"
               "  --full   4 GiB for opening and reading (default: 256 MiB)\n"
               "  --data   where a directory for the data is made, and removed in the end (default: .)\n");
  return 2;
}

int run(int count, char** words) {
  std::vector<std::string_view> names;
  for (const Measure& measure : kMeasures) names.push_back(measure.name);
  const std::optional<BenchArguments> arguments = parse_bench_arguments(count, words, names);
  if (!arguments) return usage();
  BenchSizes sizes = arguments->full ? kFull : kQuick;
  sizes.rounds = arguments->rounds;
  Workspace workspace(arguments->data);
  Report report(arguments->format);
  Bench bench{workspace, report, sizes};
  warm_up(workspace, sizes.touched_bytes);
  for (const Measure& measure : kMeasures)
    if (arguments->asks_for(measure.name)) measure.run(bench);
  finish(report, *arguments);
  return 0;
}

}  // namespace
}  // namespace braid::storage

int main(int count, char** words) { return braid::storage::run(count, words); }
