#include "tools/bench/compare/scaling_limit.h"

#include <fmt/core.h>
#include <sys/resource.h>
#include <sys/statvfs.h>

#include <string>
#include <string_view>

#include "tools/bench/host/files.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

std::string whole_number_text(std::uint64_t count) { return number_text(static_cast<double>(count)); }

/// The brokers inherit it, and raise their soft limit to it.
std::uint64_t open_files_max() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_max : RLIM_INFINITY;
}

/// 0 if it is unknown.
std::uint64_t memory_maps_max() { return number_of(read_text("/proc/sys/vm/max_map_count"), ""); }

ScalingLimit open_files_limit(std::string_view finding) {
  return {"open files", fmt::format("{}, and ulimit -Hn is {}", finding, whole_number_text(open_files_max())), true};
}

ScalingLimit memory_maps_limit(std::string_view finding) {
  return {"memory maps", fmt::format("{}, and vm.max_map_count is {}", finding, whole_number_text(memory_maps_max())),
          true};
}

std::optional<ScalingLimit> file_system_limit(const std::string& directory) {
  constexpr std::uint64_t kParts = 100;  // a broker stops writing shortly before the end
  struct statvfs volume{};
  if (::statvfs(directory.c_str(), &volume) != 0) return std::nullopt;
  if (volume.f_favail < volume.f_files / kParts)
    return ScalingLimit{"inodes", fmt::format("the file system has {}", whole_number_text(volume.f_files))};
  if (volume.f_bavail < volume.f_blocks / kParts)
    return ScalingLimit{"disk space", fmt::format("the file system has {} MiB",
                                                  number_text(to_mib(volume.f_blocks * volume.f_frsize)))};
  return std::nullopt;
}

}  // namespace

std::optional<ScalingLimit> foreseen_kafka_limit(std::int32_t partitions) {
  // Lower bounds of what the JVM takes for its jars, sockets, libraries and threads.
  constexpr std::uint64_t kOtherFiles = 50;
  constexpr std::uint64_t kOtherMaps = 200;
  const auto count = static_cast<std::uint64_t>(partitions);
  if (count + kOtherFiles > open_files_max())
    return open_files_limit("it needs one for each partition besides its own");
  if (const std::uint64_t maps = memory_maps_max(); maps > 0 && 2 * count + kOtherMaps > maps)
    return memory_maps_limit("it needs two for each partition besides its own");
  return std::nullopt;
}

LimitDiagnosis::LimitDiagnosis(LocalBroker& broker, Step step)
    : broker_(broker),
      step_(step),
      cpu_seconds_(broker.process().cpu_seconds()),
      io_(IoCounters::read(broker.data_directory(), broker.process().id())) {}

std::optional<ScalingLimit> LimitDiagnosis::limit_behind(const Failure& failure) const {
  const auto says = [&](std::string_view words) { return failure.message.find(words) != std::string::npos; };
  if (says("verification failed")) return std::nullopt;
  if (std::optional<ScalingLimit> limit = exhausted_resource(failure)) return limit;
  const bool was_too_slow = says(kSiteLagFailure) || says("timed out") || says("REQUEST_TIMED_OUT");
  if (!was_too_slow || !broker_.process().running()) return std::nullopt;
  if (step_ == Step::kTraffic) return saturated_resource();
  return ScalingLimit{"creation time",
                      fmt::format("the topics were not ready after {} s", rounded_text(seconds_now() - begin_))};
}

std::optional<ScalingLimit> LimitDiagnosis::exhausted_resource(const Failure& failure) const {
  const std::string text = broker_.log() + failure.message;
  const auto says = [&](std::string_view words) { return text.find(words) != std::string::npos; };
  if (says("Too many open files")) return open_files_limit("it could not open a file");
  if (says("Map failed")) return memory_maps_limit("it could not map a file");
  if (says("OutOfMemoryError")) return ScalingLimit{"memory", "the JVM ran out of it; KAFKA_HEAP_OPTS sets its heap"};
  if (says("braid: out of memory")) return ScalingLimit{"memory", "an allocation failed"};
  if (says("(max.broker.partitions)"))
    return ScalingLimit{"max.broker.partitions", "the broker refused more; the default follows its memory"};
  return file_system_limit(broker_.data_directory());
}

std::optional<ScalingLimit> LimitDiagnosis::saturated_resource() const {
  constexpr double kBusyCoresMin = 0.9;
  constexpr double kBusyOperationsMin = 50;  // per second; a broker that does less is stuck
  const double seconds = seconds_now() - begin_;
  const double cores = (broker_.process().cpu_seconds() - cpu_seconds_) / seconds;
  const DiskCounters disk =
      IoCounters::read(broker_.data_directory(), broker_.process().id()).since(io_).device.value_or(DiskCounters{});
  const double operations = static_cast<double>(disk.reads + disk.writes) / seconds;
  if (cores < kBusyCoresMin && operations < kBusyOperationsMin) return std::nullopt;
  return ScalingLimit{cores < kBusyCoresMin ? "saturated disk" : "CPU",
                      fmt::format("it fell behind the clients at {} disk operations per second and {} cores",
                                  rounded_text(operations), rounded_text(cores))};
}

}  // namespace braid::bench
