#include "tools/bench/compare/preflight.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>

#include "tools/bench/compare/cases.h"
#include "tools/bench/compare/site_case.h"
#include "tools/bench/compare/sustained_case.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

/// Estimates from above what the brokers store in the largest stage. The data of each stage is removed before the next.
std::uint64_t disk_bytes_needed(const CompareOptions& options, std::size_t brokers) {
  constexpr std::uint64_t kPreallocatedBytes = 128 * kMiB;
  constexpr std::uint64_t kBytesPerPartition = 64 * kKiB;  // directories and partly filled blocks
  std::uint64_t most = 0;
  for (const Stage& stage : stages_of(options)) {
    const auto partitions = static_cast<std::uint64_t>(stage.partitions);
    const std::uint64_t volume = std::max(options.quota.bytes, partitions * kBulkWorkload.produce.batch.batch_bytes);
    const std::vector<Case> cases = cases_of(options, stage);
    // With --scaling, a broker whose partitions fill the disk has only reached a limit.
    const std::uint64_t partition_bytes = options.scaling ? 0 : partitions * kBytesPerPartition;
    std::uint64_t bytes = partition_bytes + kPreallocatedBytes + tail_displacement_bytes(options);
    if (stage.has_site_load()) {  // one broker at a time, which may hold relocated records twice
      const double rate = options.site.records_per_second;
      const double records = stage.kind == Stage::Kind::kSite ? site_seconds(options) * rate
                                                              : options.sustained_seconds * kSustainedFactorMax * rate;
      most = std::max(most, bytes + 2 * static_cast<std::uint64_t>(records) * kSiteRecordBytes);
      continue;
    }
    if (std::ranges::any_of(cases, &Case::reads_log)) bytes += options.log_bytes_at(stage.partitions);
    for (const Case& each : cases)
      if (!each.reads_log)
        bytes += volume * (each.writes_each_round ? static_cast<std::uint64_t>(options.rounds) + 1 : 3);
    most = std::max(most, brokers * bytes);
  }
  return most;
}

Outcome<> prepare_directory(const std::string& directory) {
  for (const std::string& name : list_names(directory))
    if (name == "shard-0" || name == "meta.properties")
      return Failure{directory +
                     " is the data directory of a broker; choose another directory, because the comparison creates its "
                     "own data for each layout"};
  return ensure_directory(directory);
}

Outcome<> require_disk_space(const std::string& directory, std::uint64_t needed_bytes) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  const std::uint64_t available = space.available;
  if (error) return system_failure("cannot determine the free space in " + directory, error.value());
  if (space.capacity == 0 || available >= needed_bytes) return {};
  return Failure{
      fmt::format("not enough disk space in {}: {} MiB are needed and {} MiB are free; choose another disk with "
                  "--data, or lower --bytes, --log-bytes and --steady-seconds",
                  directory, number_text(to_mib(needed_bytes)), number_text(to_mib(available)))};
}

}  // namespace

Outcome<std::vector<BrokerPorts>> preflight(const CompareOptions& options) {
  std::vector<BrokerPorts> ports(options.kafka_home.empty() ? kKafkaColumn : kColumnNames.size());
  std::uint16_t next_port = options.port;
  for (std::size_t column = 0; column < ports.size(); ++column) {
    for (ReservedPort* port : {&ports[column].clients, &ports[column].internal}) {
      TRY(*port, reserve_port(next_port));
      if (next_port != 0) ++next_port;
    }
    TRY_DO(plan_launch(options, column, {}, ports[column]));
  }
  TRY_DO(prepare_directory(options.data_parent()));
  TRY_DO(require_disk_space(options.data_parent(), disk_bytes_needed(options, ports.size())));
  TRY_DO(prepare_directory(options.out));
  return ports;
}

}  // namespace braid::bench
