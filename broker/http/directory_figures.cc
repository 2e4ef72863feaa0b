#include "broker/http/directory_figures.h"

#include <algorithm>
#include <memory>

#include "broker/directories/directory.h"
#include "broker/partition/data_directory.h"
#include "storage/env/io_scheduler.h"

namespace braid::broker {
namespace {

template <class Counts>
void add_counts(const Counts& more, Counts& total) {
  total.first_end = std::max(total.first_end, more.first_end);
  for (std::size_t index = 0; index < more.buckets.size(); ++index) total.buckets[index] += more.buckets[index];
  total.sum += more.sum;
}

void add_log_figures(const LogFigures& more, LogFigures& total) {
  total.appended.value += more.appended.value;
  total.progress.written.value += more.progress.written.value;
  total.progress.synced.value += more.progress.synced.value;
  total.progress.failed = total.progress.failed || more.progress.failed;
  add_counts(more.groups.bytes, total.groups.bytes);
  add_counts(more.groups.written_us, total.groups.written_us);
  add_counts(more.groups.synced_us, total.groups.synced_us);
  add_counts(more.appends_us, total.appends_us);
}

void add_log_footprint(const storage::LogFootprint& more, storage::LogFootprint& total) {
  total.bytes += more.bytes;
  total.checkpoint.value += more.checkpoint.value;
  total.read_bytes += more.read_bytes;
  total.asked_bytes += more.asked_bytes;
  if (more.fsyncs_us && total.fsyncs_us) add_counts(*more.fsyncs_us, *total.fsyncs_us);
}

/// The log files are left out, because their names are unique only within a directory.
void add_space_report(const storage::SpaceReport& more, storage::SpaceReport& total) {
  using Use = storage::SpaceReport::Topic;
  for (const auto& [topic, use] : more.topics)
    for (std::int64_t Use::* const bytes :
         {&Use::live_bytes, &Use::relocated_bytes, &Use::dead_bytes, &Use::pinned_bytes})
      total.topics[topic].*bytes += use.*bytes;
}

/// Without the space report.
void add_cleaner_status(const storage::CleanerStatus& more, storage::CleanerStatus& total) {
  using Counters = storage::CleanerCounters;
  for (std::int64_t Counters::* const counter :
       {&Counters::rounds, &Counters::expired_bytes, &Counters::relocated_bytes, &Counters::compactions,
        &Counters::compaction_written_bytes, &Counters::shrinking_written_bytes, &Counters::punched_files,
        &Counters::errors})
    total.counters.*counter += more.counters.*counter;
  total.blocked_compactions += more.blocked_compactions;
  total.late_retentions += more.late_retentions;
  total.backlog_bytes += more.backlog_bytes;
  total.is_scatter_suspended = total.is_scatter_suspended || more.is_scatter_suspended;
  total.overdue_log_bytes += more.overdue_log_bytes;
  total.overdue_segment_bytes += more.overdue_segment_bytes;
  total.grace_left_ms = std::max(total.grace_left_ms, more.grace_left_ms);
}

}  // namespace

void add_directory(const Directory& directory, MetricsSnapshot& snapshot) {
  DirectoryFigures& own = snapshot.directories.emplace_back();
  own.path = directory.entry().path;
  const HostedStore* const store = directory.entry().store;
  if (store == nullptr) return;
  const LogFigures figures = store->figures();
  const storage::LogFootprint footprint = store->parts().directory->layout.footprint();
  own.online = true;
  own.disk = directory.monitor()->state();
  own.size_bytes = footprint.bytes;
  own.written = figures.progress.written;
  if (directory.cleaner() != nullptr) own.cleaner = directory.cleaner()->status();
  if (const auto& scheduler = store->parts().directory->scheduler) {
    const auto statistics = scheduler->statistics();
    own.io_limit_bytes = statistics.limit_bytes;
    own.io_waited = statistics.waited;
  }

  add_log_figures(figures, snapshot.log);
  if (snapshot.directories.size() == 1) {
    snapshot.footprint = footprint;
  } else {
    add_log_footprint(footprint, snapshot.footprint);
  }
  snapshot.disk = std::max(snapshot.disk, own.disk);
  snapshot.disk_stall = std::max(snapshot.disk_stall, directory.monitor()->stall());
}

void merge_cleaner_statuses(MetricsSnapshot& snapshot) {
  std::shared_ptr<storage::CleanerStatus> total;
  const auto space = std::make_shared<storage::SpaceReport>();
  for (const DirectoryFigures& directory : snapshot.directories) {
    if (directory.cleaner == nullptr) continue;
    if (snapshot.cleaner == nullptr) {
      snapshot.cleaner = directory.cleaner;
      continue;
    }
    if (total == nullptr) {
      snapshot.cleaner = total = std::make_shared<storage::CleanerStatus>(*snapshot.cleaner);
      space->topics = total->space->topics;
      total->space = space;
    }
    add_space_report(*directory.cleaner->space, *space);
    add_cleaner_status(*directory.cleaner, *total);
  }
}

}  // namespace braid::broker
