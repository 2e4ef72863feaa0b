#include <algorithm>
#include <chrono>
#include <cstdint>

#include "broker/http/metrics_parts.h"
#include "storage/cleaner/cleaner.h"

namespace braid::broker {
namespace {

void add_footprint(const MetricsSnapshot& snapshot, const MetricFamilies::Labels& layout, MetricFamilies& page) {
  const storage::LogFootprint& footprint = snapshot.footprint;
  page.gauge("braid_commitlog_size_bytes", "bytes in the retained log files").add(footprint.bytes, layout);
  page.gauge("braid_commitlog_dead_bytes", "log bytes that no partition references, including control entries")
      .add(std::max<std::int64_t>(0, footprint.bytes + relocated_bytes(snapshot) - snapshot.partition_bytes), layout);
  page.gauge("braid_commitlog_checkpoint_behind_bytes",
             "bytes appended since the last checkpoint, which crash recovery would scan")
      .add(snapshot.log.appended.value - footprint.checkpoint.value, layout);
  page.gauge("braid_consumequeue_units", "ConsumeQueue entries of all partitions").add(snapshot.queue_units, layout);
  page.gauge("braid_consumequeue_bytes", "size of all ConsumeQueues, including entries that are not in files yet")
      .add(snapshot.queue_bytes, layout);
  page.gauge("braid_consumequeue_converting_partitions", "partitions whose queue is being rebuilt in another format")
      .add(snapshot.converting_queues, layout);
  page.gauge("braid_consumequeue_compact_partitions", "partitions whose queue has the compact format")
      .add(snapshot.compact_queues, layout);
  page.gauge("braid_storage_read_amplification", "bytes read from log files per byte requested")
      .add(footprint.asked_bytes == 0
               ? 1
               : static_cast<double>(footprint.read_bytes) / static_cast<double>(footprint.asked_bytes),
           layout);
}

void add_sent_bytes(const char* name, const char* help, const SentBytes::Totals& totals, MetricFamilies& page) {
  page.counter(name, help);
  for (std::size_t path = 0; path < totals.size(); ++path)
    page.add(totals[path], {{"path", std::string(kSendPathNames[path])}});
}

void add_mapped_reads(const MappedReadStatistics& reads, MetricFamilies& page) {
  add_sent_bytes("braid_fetch_sent_bytes_total",
                 "record bytes of Fetch and ShareFetch responses, by the path that sent them", reads.fetch_bytes, page);
  add_sent_bytes("braid_replication_catch_up_sent_bytes_total",
                 "record bytes that lagging replicas were sent from file mappings, by path", reads.catch_up_bytes,
                 page);
  page.counter("braid_fetch_prefetched_bytes_total",
               "record bytes that were ready before their Fetch request was served")
      .add(reads.prefetched_bytes);
  page.gauge("braid_file_mappings", "log files that are mapped for reading")
      .add(reads.active_mappings, {{"state", "active"}})
      .add(reads.idle_mappings, {{"state", "idle"}});
  page.counter("braid_file_mapping_reloads_total", "times that evicted pages were read again during a send")
      .add(reads.reloads);
  page.gauge("braid_file_mapping_bytes", "address space that the mappings of log files take").add(reads.mapped_bytes);
  page.gauge("braid_fetch_deleted_file_bytes", "disk space of deleted files that unsent responses keep")
      .add(reads.deleted_file_bytes);
  page.counter("braid_fetch_deleted_file_disconnects_total", "connections closed because a response kept deleted files")
      .add(reads.abandoned_responses);
}

void add_disk_state(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  const bool is_hung = snapshot.disk == DiskState::kHung;
  const bool is_unwritable = snapshot.disk == DiskState::kUnwritable;
  const auto is_offline = [&](const DirectoryFigures& each) {
    return !each.online || each.disk >= DiskState::kUnwritable || snapshot.log.progress.failed;
  };
  page.gauge("kafka_log_logmanager_offlinelogdirectorycount",
             "directories that are missing, have failed, are hung or accept no write at all")
      .add(std::ranges::count_if(snapshot.directories, is_offline));
  page.gauge("kafka_log_logmanager_logdirectoryoffline", "1 for such a directory");
  for (const DirectoryFigures& each : snapshot.directories)
    page.add(is_offline(each) ? 1 : 0, {{"logdirectory", each.path}});
  page.gauge("braid_directory_full", "1 while a directory has no space for records");
  for (const DirectoryFigures& each : snapshot.directories)
    page.add(each.disk == DiskState::kFull || each.disk == DiskState::kUnwritable ? 1 : 0,
             {{"logdirectory", each.path}});
  page.gauge("braid_directory_shortfall_bytes",
             "about how much more must be deleted or moved before a full directory accepts records");
  for (const DirectoryFigures& each : snapshot.directories)
    page.add(each.cleaner != nullptr ? each.cleaner->shortfall_bytes : 0, {{"logdirectory", each.path}});
  page.gauge("braid_directory_size_bytes", "bytes in the retained log files of a directory");
  for (const DirectoryFigures& each : snapshot.directories) page.add(each.size_bytes, {{"logdirectory", each.path}});
  page.gauge("braid_directory_set_aside_bytes",
             "bytes of records that are kept but not served, with several directories");
  for (const DirectoryFigures& each : snapshot.directories)
    page.add(each.set_aside_bytes, {{"logdirectory", each.path}});
  page.counter("braid_directory_written_position", "position up to which the log of a directory is written");
  for (const DirectoryFigures& each : snapshot.directories)
    if (each.online) page.add(each.written.value, {{"logdirectory", each.path}});
  page.gauge("braid_disk_full", "1 while a disk has no space for records")
      .add(snapshot.disk == DiskState::kFull || is_unwritable ? 1 : 0);
  page.gauge("braid_disk_hung", "1 while a disk counts as hung").add(is_hung ? 1 : 0);
  page.gauge("braid_disk_stall_seconds", "how long the log has been waiting for one write or fsync")
      .add(std::chrono::duration<double>(snapshot.disk_stall).count());
}

void add_io_scheduling(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  page.gauge("braid_directory_io_limit_bytes", "bytes of reads and write-back that may be in flight beside the log");
  for (const DirectoryFigures& each : snapshot.directories)
    if (each.online) page.add(each.io_limit_bytes, {{"logdirectory", each.path}});
  page.counter("braid_directory_io_wait_seconds_total", "time that reads and write-back have waited for that limit");
  for (const DirectoryFigures& each : snapshot.directories)
    if (each.online) page.add(std::chrono::duration<double>(each.io_waited).count(), {{"logdirectory", each.path}});
}

}  // namespace

void add_log(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  constexpr double kMicrosecond = 1e-6;
  const LogFigures& log = snapshot.log;
  const storage::Progress& progress = log.progress;
  const MetricFamilies::Labels layout = {{"layout", snapshot.layout}};
  add_disk_state(snapshot, page);
  add_io_scheduling(snapshot, page);
  page.counter("braid_commitlog_appended_position", "end position of the log in bytes").add(log.appended.value, layout);
  page.counter("braid_commitlog_written_position",
               "position up to which the log is written and survives a process crash")
      .add(progress.written.value, layout);
  page.counter("braid_commitlog_synced_position", "position up to which the log is fsynced and survives a power loss")
      .add(progress.synced.value, layout);
  page.gauge("braid_commitlog_flush_behind_bytes", "bytes appended but not yet fsynced")
      .add(log.appended.value - progress.synced.value, layout);
  page.begin(prometheus::MetricType::Histogram, "braid_commitlog_append_seconds",
             "time to append one batch to the in-memory tail")
      .histogram(log.appends_us, kMicrosecond, layout);
  page.begin(prometheus::MetricType::Histogram, "braid_commitlog_write_seconds", "duration of log writes without fsync")
      .histogram(log.groups.written_us, kMicrosecond, layout);
  page.begin(prometheus::MetricType::Histogram, "braid_commitlog_flush_seconds", "duration of log writes with fsync")
      .histogram(log.groups.synced_us, kMicrosecond, layout);
  page.begin(prometheus::MetricType::Histogram, "braid_commitlog_group_commit_batch",
             "bytes per log write (group commit size)")
      .histogram(log.groups.bytes, 1, layout);
  add_footprint(snapshot, layout, page);
  page.gauge("braid_memory_limit_bytes", "limit of a memory pool")
      .add(snapshot.tail_bytes_max, {{"of", "commitlog_tail"}})
      .add(snapshot.request_memory.limit_bytes, {{"of", "requests"}})
      .add(snapshot.fetch_memory.limit_bytes, {{"of", "fetches"}})
      .add(snapshot.metrics_memory.limit_bytes, {{"of", "metrics"}});
  page.gauge("braid_memory_used_bytes", "bytes in use in a memory pool")
      .add(snapshot.request_memory.used_bytes, {{"of", "requests"}})
      .add(snapshot.fetch_memory.used_bytes, {{"of", "fetches"}})
      .add(snapshot.metrics_memory.used_bytes, {{"of", "metrics"}});
  page.gauge("braid_memory_waiting", "connections or fetches waiting for a memory pool")
      .add(snapshot.request_memory.waiting, {{"of", "requests"}})
      .add(snapshot.fetch_memory.waiting, {{"of", "fetches"}})
      .add(snapshot.metrics_memory.waiting, {{"of", "metrics"}});
  page.gauge("braid_fetch_sessions", "open fetch sessions").add(snapshot.fetch_sessions);
  add_mapped_reads(snapshot.mapped_reads, page);
  page.gauge("braid_produce_waiting_for_room", "Produce requests waiting for log space").add(snapshot.waiting_for_room);
  page.gauge("kafka_network_requestchannel_requestqueuesize", "requests waiting for memory or log space")
      .add(snapshot.request_memory.waiting + snapshot.waiting_for_room);
}

}  // namespace braid::broker
