#include "broker/directories/testing/machine/pacing_watch.h"

#include <fmt/format.h>

#include <chrono>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"
#include "storage/env/io_scheduler.h"
#include "storage/partition/catalog.h"

namespace braid::broker {
namespace {

/// One read of about 1 MiB may have begun before the log became busy.
constexpr std::uint64_t kUnpacedBurstBytesMax = std::uint64_t{2} << 20;
constexpr std::chrono::milliseconds kUnpacedBurstTime{20};
constexpr std::chrono::milliseconds kLogIsBusyAfterSync{500};

/// A stated exception counts as unpaced, so that it cannot cover bulk I/O.
bool takes_its_turn(const storage::File& file) {
  const bool is_log_idle = file.scheduler() != nullptr && !file.scheduler()->is_pacing();
  return is_log_idle || file.is_paced() || storage::IoPermit::is_held() ||
         storage::UnpacedIo::reason() == storage::UnpacedIo::kWriteBackFollows;
}

bool writes_the_log(const std::string& thread) { return thread == "braid-writer" || thread == "braid-io"; }

}  // namespace

void PacingWatch::note_sync() {
  if (writes_the_log(own_thread_name())) log_synced_at_ = virtual_now();
}

void PacingWatch::note_transfer(const storage::File& file, std::string_view path, std::uint64_t bytes) {
  const protocol::Instant now = virtual_now();
  if (now - log_synced_at_ > kLogIsBusyAfterSync || takes_its_turn(file)) return;
  const std::string thread = own_thread_name();
  if (writes_the_log(thread)) return;
  // The lane reads the producer state of a store that has just opened. No write is accepted meanwhile.
  if (storage::UnpacedIo::reason().starts_with("the lane is blocked"))
    return tally_event("transfers that blocked the lane");
  // The log per partition cannot pace its catalog, which grows with the partitions, because the writer may wait for it.
  if (path.starts_with(storage::kCatalogPath) && storage::UnpacedIo::reason().starts_with("a checkpoint holds")) return;
  Burst& burst = bursts_[thread];
  if (now - burst.began_at > kUnpacedBurstTime) burst = {now};
  burst.bytes += bytes;
  if (burst.bytes <= kUnpacedBurstBytesMax) return;
  report_violation("bulk I/O beside the log is paced", fmt::format("{} bytes by {}, last in {} ({})", burst.bytes,
                                                                   thread, path, storage::UnpacedIo::reason()));
  burst = {};
}

}  // namespace braid::broker
