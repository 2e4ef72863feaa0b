#include "broker/directories/disks/disk_monitor.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/logging/log.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/log_figures.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/errors.h"
#include "storage/threads/background_work.h"

namespace braid::broker {

DiskMonitor::DiskMonitor(StoreSet& stores, HostedStore& store, std::chrono::milliseconds stall_timeout,
                         std::function<void()> on_sample)
    : stores_(stores), store_(store), health_(stall_timeout), on_sample_(std::move(on_sample)) {
  if (&store != &stores.metadata_store()) store.disk().set_blocking_timeout(stall_timeout);
  spawn(lane_.loop(), run());
}

boost::asio::awaitable<void> DiskMonitor::run() {
  protocol::Instant sampled_at = lane_.clock().now();
  while (true) {
    co_await delay(kDiskSampleInterval);
    if (store_.failed()) co_return;
    const DiskState before = state();
    const protocol::Instant now = lane_.clock().now();
    const DiskHealth::Duration elapsed = now - std::exchange(sampled_at, now);
    DiskHealth::Sample taken = sample();
    taken.read_stall = store_.disk().sample_stall(std::min<DiskHealth::Duration>(elapsed, 2 * kDiskSampleInterval));
    health_.observe(taken, elapsed);
    if (state() != before) log_state();
    on_sample_();
  }
}

DiskHealth::Sample DiskMonitor::sample() {
  refused_bytes_ = std::max(refused_bytes_, store_.take_refused_bytes());
  const bool is_full = state() == DiskState::kFull || state() == DiskState::kUnwritable;
  const std::size_t probe_bytes = std::min(is_full ? kDiskRecoveryProbeBytes : kDiskProbeBytes,
                                           static_cast<std::size_t>(store_.log().file_bytes() / 4));
  const LogFigures figures = store_.figures();
  const DataDirectory* const data = store_.parts().directory;
  const DiskHealth::Sample taken{
      .appended = figures.appended,
      .progress = figures.progress,
      .activity = data != nullptr ? data->activity->sample() : storage::DiskActivity::Sample{},
      .has_queued_work = store_.log().background().wants_write_out() || stores_.room_is_awaited(store_.mask()),
      .for_records = probe(std::max(probe_bytes, refused_bytes_), storage::Purpose::kProduce),
      .for_metadata = probe(kDiskProbeBytes, storage::Purpose::kEssential)};
  if (taken.for_records == DiskHealth::Space::kGranted) refused_bytes_ = 0;
  return taken;
}

DiskHealth::Space DiskMonitor::probe(std::size_t bytes, storage::Purpose purpose) {
  const auto reservation = store_.log().reserve(bytes, purpose);
  if (reservation.error() == make_error_code(storage::StorageErrc::disk_full)) return DiskHealth::Space::kRefused;
  if (reservation.error() == make_error_code(storage::StorageErrc::not_yet)) return DiskHealth::Space::kBusy;
  return DiskHealth::Space::kGranted;
}

void DiskMonitor::log_state() const {
  switch (state()) {
    case DiskState::kHealthy:
      return log(LogLevel::kInfo, "storage", "the disk accepts writes again");
    case DiskState::kFull:
      return log(LogLevel::kError, "storage", "no space for records; free some, or delete records or topics");
    case DiskState::kUnwritable:
      return log(LogLevel::kError, "storage", "no space even for deletions and metadata; free some on the volume");
    case DiskState::kHung:
      return log(LogLevel::kError, "storage", "the disk is hung: a read, write or fsync exceeded disk.stall.timeout.ms",
                 {{"waited_ms", std::to_string(stall() / std::chrono::milliseconds(1))}});
  }
}

}  // namespace braid::broker
