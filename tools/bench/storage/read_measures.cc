// Reading: from the tail, from the page cache, from the disk.
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/bench/storage/load.h"
#include "tools/bench/storage/machine.h"
#include "tools/bench/storage/measures.h"
#include "tools/bench/storage/raw_disk.h"

namespace braid::storage {

void measure_reads(Bench& bench) {
  bench.workspace.clear();
  const std::uint64_t bytes = bench.sizes.log_bytes;
  // As much as the log: on a virtual machine the first gigabytes of the page cache are faster than the rest.
  RawDisk raw(bench.workspace.files(), bytes);
  const Load::Shape shape{.partitions = 128, .batch_bytes = 16 * 1024, .records = 16};
  const auto timed = [](const auto& work) {
    const double begin = seconds_now();
    const std::uint64_t found = work();
    return static_cast<double>(found) / static_cast<double>(kMiB) / (seconds_now() - begin);
  };
  const auto report = [&](const std::string& what, Spread figure, std::optional<Spread> floor, double goal) {
    bench.report.add({.measure = what,
                      .at = "128 P, 16 KiB batches",
                      .unit = "MiB/s",
                      .figure = figure,
                      .floor = floor,
                      .goal = goal > 0 ? Row::Goal::kAtLeast : Row::Goal::kNone,
                      .bound = goal});
  };
  const auto row = [&](const std::string& what, const auto& one) {
    report(what, spread_of_rounds(bench.sizes.rounds, one), std::nullopt, 0);
  };
  auto written = std::make_unique<Load>(bench.workspace.files(), Load::usual_options(), shape);
  written->append(bytes, Durability::kWritten, false);
  row("read: tail", [&] {
    const std::vector<Offset> from = written->ends();
    written->append(32 * kMiB, Durability::kWritten, false);
    return timed([&] { return written->read_all(from, kMiB); });
  });
  written->close();
  written.reset();
  Load load(bench.workspace.files(), Load::usual_options(), shape);  // with an empty tail
  load.read_all(load.starts(), kMiB);
  row("read: warm, one of 128", [&] { return timed([&] { return load.read_partition(load.partitions()[5], kMiB); }); });
  row("read: warm, all", [&] { return timed([&] { return load.read_all(load.starts(), kMiB); }); });
  if (!drop_page_cache()) return;
  row("read: cold, one of 128", [&] {
    drop_page_cache();
    return timed([&] { return load.read_partition(load.partitions()[7], kMiB); });
  });
  std::vector<double> floors;
  std::vector<double> all;
  const auto floor = [&] {
    drop_page_cache();
    floors.push_back(raw.read_through(kMiB));
  };
  for (int round = 0; round < bench.sizes.rounds; ++round) {
    floor();
    for (int twice = 0; twice < 2; ++twice) {
      drop_page_cache();
      all.push_back(timed([&] { return load.read_all(load.starts(), kMiB); }));
    }
    floor();
  }
  report("read: cold, all", spread_of(all), spread_of(floors), 0.7);
  bench.workspace.clear();
}

}  // namespace braid::storage
