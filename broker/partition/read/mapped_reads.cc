#include "broker/partition/read/mapped_reads.h"

#include <algorithm>
#include <utility>

#include "broker/partition/limits.h"
#include "broker/runtime/descriptors.h"
#include "broker/runtime/spawn.h"
#include "storage/reload_batches.h"

namespace braid::broker {
namespace {

/// Each mapping keeps a file open, and most descriptors are for connections.
std::size_t mappings_max() {
  constexpr std::int64_t kDescriptorsPerMapping = 32;
  return std::min(kMappingsMax, static_cast<std::size_t>(raise_descriptor_limit() / kDescriptorsPerMapping));
}

}  // namespace

MappedReads::MappedReads(bool enabled, boost::asio::io_context& lane, Workers& workers, const protocol::Clock& clock)
    : enabled_(enabled), lane_(lane), workers_(workers), cache_(clock, mappings_max()), sweep_timer_(lane) {}

std::int64_t MappedReads::extra_descriptors(std::size_t loop_count) {
  constexpr std::size_t kDescriptorsPerPipe = 3;  // its two ends, and /dev/null to empty it
  constexpr std::int64_t kAlreadyReserved = 16;
  const auto all = static_cast<std::int64_t>(mappings_max() + kDescriptorsPerPipe * loop_count);
  return std::max<std::int64_t>(0, all - kAlreadyReserved);
}

void MappedReads::schedule_sweep() {
  if (sweep_scheduled_ || cache_.size() == 0) return;
  sweep_scheduled_ = true;
  sweep_timer_.expires_after(kMappingSweepInterval);
  sweep_timer_.on_expiry([this] {
    workers_.run([this] {
      cache_.sweep();
      post_to(lane_, [this] {
        sweep_scheduled_ = false;
        schedule_sweep();
      });
    });
  });
}

void MappedReads::reload(storage::MappingSet files, std::vector<protocol::ByteView> pieces,
                         boost::asio::io_context& loop, std::function<void(bool)> done) {
  ++reloads_;
  workers_.run([&loop, pinned = std::move(files), views = std::move(pieces), finish = std::move(done)]() mutable {
    const bool is_intact = storage::reload_batches(pinned, views);
    post_to(loop, [is_intact, on_loop = std::move(finish)] { on_loop(is_intact); });
  });
}

MappedReadStatistics MappedReads::statistics() const {
  const std::size_t active = cache_.active_count();
  return {.fetch_bytes = fetch_bytes_.totals(),
          .catch_up_bytes = catch_up_bytes_.totals(),
          .prefetched_bytes = prefetched_bytes_,
          .reloads = reloads_,
          .active_mappings = active,
          .idle_mappings = std::max(cache_.size(), active) - active};
}

}  // namespace braid::broker
