#include "broker/partition/data_directory.h"

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "broker/config/resource_plan.h"
#include "broker/limits.h"
#include "broker/runtime/descriptors.h"
#include "broker/runtime/random_uuid.h"
#include "storage/consumequeue/limits.h"
#include "storage/limits.h"

namespace braid::broker {
namespace {

storage::CommitLogOptions options_from(const StorageSettings& settings) {
  storage::CommitLogOptions options;
  options.new_store.store = random_uuid();
  options.new_store.cluster = random_uuid();
  const protocol::Uuid seed = random_uuid();
  std::memcpy(&options.new_store.seed, seed.bytes.data(), sizeof options.new_store.seed);
  options.new_store.file_bytes = settings.file_bytes;
  options.new_store.unsynced_bytes_max = settings.flush_bytes;
  options.tail_bytes = settings.tail_bytes;
  options.queue_round_bytes = resource_plan().queue_round_bytes;
  options.queue_copy_files_max = settings.queue_copy_files_max;
  options.bounds = {settings.flush_interval, settings.flush_bytes};
  return options;
}

/// Connections cannot use these descriptors. Reopening a queue file is cheap and refusing a client is not, so the
/// share is small unless the limit is large.
std::int64_t extra_queue_files(std::int64_t limit) {
  const auto above = [limit](std::int64_t threshold) { return std::max<std::int64_t>(0, limit - threshold); };
  return std::min<std::int64_t>(above(storage::kSmallDescriptorLimit) / 64 + above(storage::kExtraQueueFilesMax) / 4,
                                storage::kExtraQueueFilesMax);
}

std::size_t descriptors_per_store(const StorageSettings& settings) {
  const auto stores = std::max<std::size_t>(1, settings.log_dirs.size());
  return (static_cast<std::size_t>(segment_descriptors_max(settings)) + stores - 1) / stores;
}

}  // namespace

std::int64_t segment_descriptors_max(const StorageSettings& settings) {
  if (settings.layout != storage::Layout::kPartition) return extra_queue_files(raise_descriptor_limit());
  return std::clamp<std::int64_t>((raise_descriptor_limit() - kReservedDescriptors) / 2, 1, storage::kOpenSegmentsMax);
}

storage::StoreOptions store_options(const StorageSettings& settings, const protocol::Clock& clock) {
  storage::StoreOptions options{
      .layout = settings.layout, .commit_log = options_from(settings), .now = clock.wall_now()};
  options.commit_log.open_queue_files_max += descriptors_per_store(settings);
  options.commit_log.reserve_bytes_min = storage::kSpaceReserveBytesMin;
  options.partition = {.new_store = options.commit_log.new_store,
                       .buffer_bytes = static_cast<std::size_t>(settings.tail_bytes),
                       .recent_bytes = static_cast<std::size_t>(settings.tail_bytes),
                       .bounds = options.commit_log.bounds,
                       .open_files_max = descriptors_per_store(settings),
                       .clock = &clock};
  return options;
}

}  // namespace braid::broker
