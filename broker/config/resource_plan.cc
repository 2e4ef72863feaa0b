#include "broker/config/resource_plan.h"

#include <fmt/core.h>
#include <malloc.h>
#include <pthread.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>

#include "broker/config/limits.h"
#include "broker/limits.h"
#include "broker/runtime/large_block_pool.h"
#include "broker/runtime/thread_plan.h"
#include "protocol/base/check.h"
#include "storage/cleaner/survey/policy.h"
#include "storage/limits.h"

namespace braid::broker {
namespace {

std::string whole_mebibytes(double bytes) { return fmt::format("{:.0f} MiB", bytes / (1 << 20)); }

class ResourcePlanner {
 public:
  ResourcePlanner(const Config& config, const ResourceLimits& limits)
      : config_(config),
        limits_(limits),
        directories_(std::max<std::int64_t>(
            std::ssize(config.list(config.list("log.dirs").empty() ? "log.dir" : "log.dirs")), 1)),
        affordable_cpus_(std::max<std::int64_t>(limits.memory_bytes / kMemoryBytesPerCpu, 1)),
        cpus_(static_cast<std::size_t>(std::min(limits.cpu_count, affordable_cpus_))) {}

  ResourcePlan plan() && {
    size_buffers();
    // The first pass has added up the standard sizes.
    const double share_bytes = static_cast<double>(limits_.memory_bytes - kIdleBrokerBytes) / kBufferMemoryDivisor;
    scale_ = std::clamp(share_bytes / standard_bytes_, 0.0, 1.0);
    plan_ = {};
    raised_keys_.clear();
    size_buffers();
    size_threads();
    plan_.response_bytes =
        static_cast<std::size_t>(std::min(limits_.memory_bytes / kResponseMemoryDivisor, kResponseMemoryBytesMax));
    count_largest_request();
    plan_.estimated_bytes += kIdleBrokerBytes;
    if (plan_.estimated_bytes > static_cast<double>(limits_.memory_bytes)) warn_of_excess();
    return std::move(plan_);
  }

 private:
  std::string limit_text() const { return whole_mebibytes(static_cast<double>(limits_.memory_bytes)); }

  std::int64_t scaled(std::int64_t standard_bytes) const {
    if (scale_ >= 1) return standard_bytes;
    const auto bytes = static_cast<std::int64_t>(static_cast<double>(standard_bytes) * scale_);
    const std::int64_t step = std::min(kPlannedBufferBytesMin, standard_bytes / kPlannedBufferStepsMin);
    return std::max(bytes - bytes % step, step);
  }

  /// The broker takes up to `copies` times the size of a buffer.
  void count(std::int64_t standard_bytes, std::int64_t bytes, double copies) {
    standard_bytes_ += copies * static_cast<double>(standard_bytes);
    plan_.estimated_bytes += copies * static_cast<double>(bytes);
  }

  template <class Size>
  Size size_buffer(Size standard_bytes, double copies) {
    const std::int64_t bytes = scaled(static_cast<std::int64_t>(standard_bytes));
    count(static_cast<std::int64_t>(standard_bytes), bytes, copies);
    return static_cast<Size>(bytes);
  }

  void size_key(const std::string& key, double copies) {
    const std::int64_t standard_bytes = Config().integer(key);
    const std::int64_t default_bytes = scaled(standard_bytes);
    std::int64_t bytes = default_bytes;
    if (config_.given(key)) {
      bytes = config_.integer(key);
      // A negative value removes this bound, which is a risk only where the standard size is too much already.
      if (bytes < 0 && key == "queued.max.request.bytes") bytes = scale_ < 1 ? limits_.memory_bytes : standard_bytes;
      if (bytes > default_bytes) raised_keys_.push_back(key);
    } else if (bytes < standard_bytes) {
      plan_.defaults.push_back({key, std::to_string(bytes), ConfigOrigin::kDefault, "for " + limit_text()});
      plan_.notices.add({false, key, fmt::format("defaults to {} for a memory limit of {}", bytes, limit_text())});
    }
    count(standard_bytes, std::max<std::int64_t>(bytes, 0), copies);
  }

  void size_buffers() {
    const auto directories = static_cast<double>(directories_);
    const bool is_clustered = !config_.list("cluster.etcd.endpoints").empty();
    size_key("commitlog.tail.bytes", directories * (is_clustered ? kReplicatedTailFactor : 1));
    size_key("queued.max.request.bytes", 1);
    size_key("fetch.memory.bytes", 1);
    size_key("telemetry.memory.bytes", 1);
    size_key("log.cleaner.dedupe.buffer.size", directories);
    if (config_.boolean("remote.log.storage.system.enable")) size_key("remote.fetch.cache.bytes", 1);
    plan_.block_pool_bytes = size_buffer(LargeBlockPool::kBytesMax, 1);
    plan_.schedule_prefetch_bytes = size_buffer(kSchedulePrefetchBytesTotal, 1);
    plan_.queue_round_bytes = size_buffer(storage::kQueueRoundBytes, directories * kRoundsInQueueMemory);
    plan_.cleaner_range_bytes =
        size_buffer(storage::CleanerSettings{}.range_bytes_max, directories * kRangesInRelocationMemory);
  }

  void size_threads() {
    const std::string key = "loop.threads";
    const auto configured_loops = static_cast<std::size_t>(config_.integer(key));
    const auto directories = static_cast<std::size_t>(directories_);
    const auto all_cpus = static_cast<std::size_t>(limits_.cpu_count);
    plan_.loop_count = ThreadPlan::loop_count(configured_loops, cpus_);
    if (plan_.loop_count > ThreadPlan::loop_count(0, cpus_)) raised_keys_.push_back(key);
    if (plan_.loop_count < ThreadPlan::loop_count(configured_loops, all_cpus))
      plan_.notices.add(
          {false, key, fmt::format("defaults to {} for a memory limit of {}", plan_.loop_count, limit_text())});
    plan_.worker_count = ThreadPlan::worker_count(cpus_);
    plan_.reader_count =
        std::min(ThreadPlan::reader_count(cpus_, directories),
                 static_cast<std::size_t>(std::max(affordable_cpus_ / directories_, kPlannedReadersMin)));
    // The allocator would give each thread an arena, and free memory in one arena is of no use to the others.
    if (scale_ < 1 || cpus_ < all_cpus) plan_.malloc_arena_count = static_cast<int>(std::max<std::size_t>(cpus_, 2));
    if (scale_ < 1) plan_.thread_stack_bytes = kSmallThreadStackBytes;

    const auto pipelines_bytes = static_cast<std::size_t>(limits_.memory_bytes / kPipelineMemoryDivisor);
    plan_.pipeline_bytes =
        std::clamp<std::size_t>(pipelines_bytes / plan_.loop_count, 2 * kPlannedBufferBytesMin, kPipelineBytesPerLoop);
    const std::size_t threads = plan_.loop_count + plan_.worker_count + directories * plan_.reader_count;
    plan_.estimated_bytes +=
        static_cast<double>(plan_.loop_count * plan_.pipeline_bytes + threads * kMemoryBytesPerThread);
  }

  /// One request may exceed queued.max.request.bytes. It counts only if the settings invite larger ones than usual.
  void count_largest_request() {
    const std::int64_t request_bytes_max = config_.integer("socket.request.max.bytes");
    std::int64_t largest_bytes = 0;
    for (const char* const key : {"message.max.bytes", "socket.request.max.bytes"}) {
      if (!config_.given(key) || config_.integer(key) <= Config().integer(key)) continue;
      raised_keys_.emplace_back(key);
      largest_bytes = std::max(largest_bytes, std::min(config_.integer(key), request_bytes_max));
    }
    plan_.estimated_bytes += static_cast<double>(largest_bytes);
  }

  void warn_of_excess() {
    const std::string need = "buffers and threads can take " + whole_mebibytes(plan_.estimated_bytes);
    for (const std::string& key : raised_keys_) {
      const ConfigEntry& entry = *config_.find(key);
      plan_.notices.add({true, key,
                         fmt::format("is {} ({}), which does not fit the memory limit of {}: {}; lower or remove the "
                                     "setting, or raise the limit",
                                     entry.value, entry.where, limit_text(), need)});
    }
    if (raised_keys_.empty())
      plan_.notices.add({true, "the memory limit", fmt::format("of {} is too low: {}", limit_text(), need)});
  }

  const Config& config_;
  const ResourceLimits limits_;
  const std::int64_t directories_;
  const std::int64_t affordable_cpus_;
  const std::size_t cpus_;  // that the threads are planned for
  double scale_ = 1;        // of all buffers that are not set
  double standard_bytes_ = 0;
  std::vector<std::string> raised_keys_;  // set to more than their defaults under these limits
  ResourcePlan plan_;
};

ResourcePlan& process_resource_plan() {
  static ResourcePlan plan = plan_resources(Config(), {.cpu_count = read_resource_limits().cpu_count});
  return plan;
}

bool has_arena_setting() {
  const char* const tunables = std::getenv("GLIBC_TUNABLES");
  return std::getenv("MALLOC_ARENA_MAX") != nullptr ||
         (tunables != nullptr && std::string_view(tunables).find("arena_max") != std::string_view::npos);
}

void set_default_stack_size(std::size_t bytes) {
  pthread_attr_t attributes;
  const bool is_set = ::pthread_attr_init(&attributes) == 0 && ::pthread_attr_setstacksize(&attributes, bytes) == 0 &&
                      ::pthread_setattr_default_np(&attributes) == 0 && ::pthread_attr_destroy(&attributes) == 0;
  protocol::check(is_set, "the system takes a stack size above its minimum");
}

}  // namespace

ResourcePlan plan_resources(const Config& config, const ResourceLimits& limits) {
  return ResourcePlanner(config, limits).plan();
}

const ResourcePlan& resource_plan() { return process_resource_plan(); }

void adopt_resource_plan(ResourcePlan plan) {
  // If the allocator does not take the setting, it merely keeps more memory.
  if (plan.malloc_arena_count > 0 && !has_arena_setting()) ::mallopt(M_ARENA_MAX, plan.malloc_arena_count);
  if (plan.thread_stack_bytes > 0) set_default_stack_size(plan.thread_stack_bytes);
  LargeBlockPool::shared().set_capacity(plan.block_pool_bytes);
  process_resource_plan() = std::move(plan);
}

}  // namespace braid::broker
