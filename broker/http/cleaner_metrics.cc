#include <string>

#include "broker/http/metrics_parts.h"
#include "storage/cleaner/cleaner.h"

namespace braid::broker {
namespace {

void add_space(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  using Topic = storage::SpaceReport::Topic;
  const auto by_topic = [&](const char* name, const char* help, std::int64_t Topic::* member) {
    page.gauge(name, help);
    add_by_topic(snapshot, page, snapshot.cleaner->space->topics, member);
  };
  by_topic("braid_topic_live_bytes", "bytes of a topic's live batches", &Topic::live_bytes);
  by_topic("braid_topic_dead_bytes", "bytes of a topic's deleted batches in files that it still uses",
           &Topic::dead_bytes);
  by_topic("braid_topic_relocated_bytes", "live bytes of a topic in relocated segments", &Topic::relocated_bytes);
  by_topic("braid_topic_pinned_bytes", "dead bytes in the sealed CommitLog files that a topic keeps alive",
           &Topic::pinned_bytes);
}

void add_log_files(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  const auto by_file = [&](const char* name, const char* help, const auto& bytes_of) {
    page.gauge(name, help);
    for (const DirectoryFigures& directory : snapshot.directories) {
      if (directory.cleaner == nullptr) continue;
      for (const auto& [position, use] : directory.cleaner->space->files) {
        MetricFamilies::Labels labels = {{"file", std::to_string(position.value)}};
        if (snapshot.directories.size() > 1) labels.push_back({"logdirectory", directory.path});
        page.add(bytes_of(use), std::move(labels));
      }
    }
  };
  using File = storage::SpaceReport::LogFile;
  by_file("braid_commitlog_file_live_bytes", "live bytes in a CommitLog file",
          [](const File& use) { return use.live_bytes; });
  by_file("braid_commitlog_file_dead_bytes", "dead bytes in a CommitLog file",
          [](const File& use) { return use.dead_bytes(); });
}

}  // namespace

std::int64_t relocated_bytes(const MetricsSnapshot& snapshot) {
  if (snapshot.cleaner == nullptr) return 0;
  std::int64_t bytes = 0;
  for (const auto& [topic, use] : snapshot.cleaner->space->topics) bytes += use.relocated_bytes;
  return bytes;
}

void add_cleaner(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  if (snapshot.cleaner == nullptr) return;
  const storage::CleanerCounters& counters = snapshot.cleaner->counters;
  page.counter("braid_cleaner_rounds_total", "completed rounds of the cleaner").add(counters.rounds);
  page.counter("braid_cleaner_errors_total", "failed steps of retention, relocation and compaction")
      .add(counters.errors);
  page.counter("braid_cleaner_expired_bytes_total", "bytes deleted by retention").add(counters.expired_bytes);
  page.gauge("braid_cleaner_retention_late_partitions", "partitions that the last retention check has not searched yet")
      .add(snapshot.cleaner->late_retentions);
  page.counter("braid_cleaner_punched_files_total", "searches of a CommitLog file for blocks that holes can free")
      .add(counters.punched_files);
  page.counter("braid_cleaner_relocated_bytes_total", "bytes written by relocation").add(counters.relocated_bytes);
  page.gauge("braid_cleaner_relocation_backlog_bytes",
             "scattered bytes in the CommitLog that are waiting to be relocated")
      .add(snapshot.cleaner->backlog_bytes);
  page.gauge("braid_cleaner_relocation_suspended",
             "1 while most scattered records stay in the CommitLog, because their partitions are too small")
      .add(std::int64_t{snapshot.cleaner->is_scatter_suspended ? 1 : 0});
  page.gauge("braid_cleaner_overdue_bytes", "deleted bytes that should have left the disk by their topic's segment.ms")
      .add(snapshot.cleaner->overdue_log_bytes + snapshot.cleaner->overdue_segment_bytes);
  page.counter("braid_cleaner_compactions_total", "completed compaction passes").add(counters.compactions);
  page.gauge("braid_cleaner_compaction_blocked_partitions", "partitions whose compaction waits at damaged records")
      .add(snapshot.cleaner->blocked_compactions);
  page.counter("braid_cleaner_compaction_written_bytes_total", "bytes written by compaction")
      .add(counters.compaction_written_bytes);
  page.counter("braid_cleaner_shrinking_written_bytes_total", "bytes copied to erase deleted records from segments")
      .add(counters.shrinking_written_bytes);
  page.gauge("braid_cleaner_grace_seconds", "uptime left in the grace period after a clock gap or an upgrade")
      .add(snapshot.cleaner->grace_left_ms / 1000);
  if (snapshot.detail != MetricsDetail::kBroker) add_space(snapshot, page);
  if (snapshot.detail == MetricsDetail::kPartitions) add_log_files(snapshot, page);
}

}  // namespace braid::broker
