#include "tools/bench/report/metrics.h"

#include <algorithm>

#include "protocol/base/check.h"

namespace braid::bench {
namespace {

constexpr auto kResult = Metric::Kind::kResult;
constexpr auto kCause = Metric::Kind::kCause;
constexpr auto kHigher = Metric::Better::kHigher;
constexpr auto kLower = Metric::Better::kLower;

// The site's phases share these explanations.
constexpr std::string_view kAboutSiteLatency =
    "The time from when a record was due until its acknowledgement, including up to 5 ms of linger.";
constexpr std::string_view kAboutSiteWrites =
    "The records that were due in this phase. A fast read leaves few, which makes their p99 less certain.";
constexpr std::string_view kAboutSiteReads =
    "Read requests that the block device completed. Small batches that are scattered over the shared log can take one "
    "each, whereas a segment is read in large pieces.";
constexpr std::string_view kAboutSiteBytes =
    "Bytes from the disk for each byte that the consumer received. Below 1, some came from memory.";

constexpr std::string_view kAboutFsyncs =
    "One fsync of the shared log covers every waiting write, whatever its partition. The log per partition needs one "
    "fsync for each partition with a waiting write.";
constexpr std::string_view kAboutExpiry =
    "The log per partition expires records by deleting files. The shared log must first copy the surviving records out "
    "of a file.";

// clang-format off
constexpr Metric kMetrics[] = {
    {"site_p99", "site", kResult, "Site: steady writes, p99", "ms", kLower,
     "Four idempotent producers with 5 ms of linger write at a fixed rate, in this phase and all later ones. Latency "
     "counts from when a record was due. By default, Braid fsyncs before it acknowledges, and Kafka does not.",
     {"site_write_amplification", "site_p50", "site_disk_reads", "site_disk_writes", "replay_fsyncs"}},
    {"lagging_rate", "site", kResult, "Site: a lagging consumer", "MiB/s", kHigher,
     "A consumer reads one topic from its start, with the page cache as the writes left it.",
     {"lagging_operations", "lagging_disk_reads"}},
    {"lagging_p99", "site", kResult, "Site: write p99 with a lagging read", "ms", kLower, kAboutSiteLatency,
     {"lagging_p50", "lagging_writes"}},
    {"cold_topic_rate", "site", kResult, "Site: one topic from disk", "MiB/s", kHigher,
     "A consumer reads another topic, after the broker's files were evicted from the page cache.",
     {"cold_topic_disk_reads", "cold_topic_read_amplification"}},
    {"cold_topic_p99", "site", kResult, "Site: write p99 with one cold topic", "ms", kLower, kAboutSiteLatency,
     {"cold_topic_p50", "cold_topic_writes"}},
    {"replay_rate", "site", kResult, "Site: all topics from disk", "MiB/s", kHigher,
     "One consumer reads all topics at once, after another eviction.",
     {"replay_disk_reads", "replay_read_amplification", "replay_cached", "site_memory"}},
    {"replay_p99", "site", kResult, "Site: write p99 with a full replay", "ms", kLower, kAboutSiteLatency,
     {"replay_p50", "replay_writes"}},
    {"sustained_rate", "sustained", kResult, "Highest sustained write rate", "MiB/s", kHigher,
     "The highest rate of the site's records at which acknowledgements do not fall behind, and the hybrid's "
     "relocation does not either. It is found to within 10 %.",
     {"sustained_write_amplification", "sustained_p99", "sustained_failed_rate"}},
    {"durable_rate", "durable", kResult, "Durable writes", "acks/s", kHigher,
     "64 connections each send one 1 KiB record and wait for its acknowledgement. Every record is fsynced before it "
     "is acknowledged.",
     {"fsyncs_per_ack", "durable_write_amplification", "durable_cpu"}},
    {"durable_p99", "durable", kResult, "Durable write latency, p99", "ms", kLower,
     "The time from request to acknowledgement in the durable write case. One request in a hundred takes longer.",
     {"fsyncs_per_ack"}},
    {"defaults_rate", "defaults", kResult, "Small writes with default durability", "acks/s", kHigher,
     "The requests of the durable write case, on a topic without settings. The guarantees differ: Braid fsyncs before "
     "it acknowledges, and Kafka does not.",
     {"defaults_fsyncs", "defaults_cpu"}},
    {"transaction_rate", "transactions", kResult, "Durable transactions", "commits/s", kHigher,
     "16 producers each write one 1 KiB record to each of 16 partitions and commit. Records, markers and the "
     "transaction log are all fsynced.",
     {"fsyncs_per_commit", "transaction_cpu"}},
    {"transaction_p99", "transactions", kResult, "Durable transaction latency, p99", "ms", kLower,
     "The time from a transaction's first request to the acknowledgement of its commit. It includes any wait for the "
     "markers of the previous transaction.",
     {"fsyncs_per_commit"}},
    {"bulk_rate", "bulk", kResult, "Bulk writes", "MiB/s", kHigher,
     "Four connections pipeline 16 KiB batches with acks=1. Acknowledgements do not wait for an fsync.",
     {"cpu_per_gb", "bulk_write_amplification", "memory", "files", "descriptors"}},
    {"tail_rate", "tail", kResult, "Tail reads", "MiB/s", kHigher,
     "One consumer follows all partitions during bulk writes. This is the rate at which records reach it.",
     {"tail_cpu"}},
    {"warm_rate", "warm", kResult, "Warm reads", "MiB/s", kHigher,
     "One consumer reads older records of all partitions. An earlier read has brought the files into the page cache.",
     {"warm_cpu"}},
    {"cold_one_rate", "cold-one", kResult, "Cold read of one partition", "MiB/s", kHigher,
     "Single partitions are read after the files were evicted from the page cache. If they are small, several that "
     "lie far apart are read one after the other.",
     {"cold_one_disk_reads", "cold_one_read_amplification"}},
    {"cold_all_rate", "cold-all", kResult, "Cold read of all partitions", "MiB/s", kHigher,
     "One consumer catches up on the whole topic. The files were evicted from the page cache, which is then limited "
     "to half of the log.",
     {"cold_all_disk_reads", "cold_all_read_amplification", "cold_all_cached"}},
    {"restart_time", "restart", kResult, "Restart after kill -9", "ms", kLower,
     "The broker is killed immediately after a bulk write. The time runs until every partition is served again.",
     {"restart_cpu", "restart_files"}},
    {"create_time", "create", kResult, "Topic creation", "ms", kLower,
     "The time until every partition of a new topic has acknowledged one durable record. It includes work that a "
     "broker defers until the first write.",
     {"create_files"}},
    {"relocated_rate", "relocated", kResult, "Cold read after relocation", "MiB/s", kHigher,
     "The cold read of one partition, after commitlog.relocate.after.ms has moved the records into segments. The "
     "other brokers store segments from the start.",
     {"relocated_disk_reads", "relocated_read_amplification"}},
    {"retention_space", "retention", kResult, "Disk space with mixed retention", "MiB", kLower,
     "Two thirds of the written bytes expire, interleaved with a third that is kept. This is the whole data directory "
     "afterwards, without the preallocated blocks that the shared log releases at a shutdown.",
     {"retention_shared_space", "retention_write_amplification"}},
    {"index_size", "index", kResult, "Index size, 1 KiB records", "% of data", kLower,
     "A ConsumeQueue takes 20 bytes per record, which makes an offset lookup one array access. The indexes of a "
     "segment take at most 20 bytes per 4 KiB of log.",
     {"index_per_record"}},
    {"tiny_index_size", "index", kResult, "Index size, tiny compressed records", "% of data", kLower,
     "These are 2-byte values in zstd batches of 1,000. A ConsumeQueue in RocketMQ's format outgrows such a log, so "
     "the default, consumequeue.format=auto, converts it to the compact one. This is the size afterwards.",
     {"tiny_index_per_record", "rocketmq_index_size", "compact_index_size"}},
    {"custom_rate", "custom", kResult, "Custom workload", "records/s", kHigher,
     "The workload from the command line. It counts consumed records, or produced records in produce mode.",
     {"custom_cpu", "custom_fsyncs"}},
    {"custom_p99", "custom", kResult, "Custom workload latency, p99", "ms", kLower,
     "End-to-end latency in latency mode, and Fetch latency in consume mode. In the other modes it is Produce "
     "latency.",
     {"custom_cpu", "custom_fsyncs"}},
    {"like_rate", "like-durable", kResult, "Your traffic, durable writes", "MiB/s", kHigher,
     "64 connections each send one sampled batch and wait for its acknowledgement, which follows an fsync. Each "
     "partition gets its share of the source's traffic.",
     {"like_fsyncs", "like_cpu"}},
    {"like_p99", "like-durable", kResult, "Your traffic, durable latency, p99", "ms", kLower,
     "The time from request to acknowledgement in that case.",
     {"like_fsyncs"}},
    {"like_async_rate", "like-async", kResult, "Your traffic, writes without fsync", "MiB/s", kHigher,
     "The same requests, when acknowledgements do not wait for an fsync. That is Kafka's default.",
     {"like_async_cpu"}},
    {"like_read_rate", "like-read", kResult, "Your traffic, replay from the disk", "MiB/s", kHigher,
     "One consumer reads one topic after the other. The files were evicted from the page cache, which is then "
     "limited to half of the log.",
     {"like_disk_reads", "like_read_amplification", "like_cached"}},
    {"like_disk", "like-disk", kResult, "Your traffic, disk space", "MiB", kLower,
     "An estimate for one replica of what the source retains. The sampled batches are written in the proportions of "
     "the stored data, and the measured space per byte is scaled to the source's size.",
     {"like_index_size", "like_header_size", "like_fixed_space"}},
    {"like_retention_space", "like-retention", kResult, "Your traffic, space after expiry", "MiB", kLower,
     "The traffic is written, and then all topics expire except those with the longest retention. This is the whole "
     "data directory afterwards, without the preallocated blocks that the shared log releases at a shutdown.",
     {"like_retention_shared_space", "like_retention_write_amplification"}},

    {"site_write_amplification", "site", kCause, "Bytes written per byte", "bytes/byte", kLower,
     "What the broker wrote to the disk before the cold reads, including a final sync, for each acknowledged byte."},
    {"site_p50", "site", kCause, "Write latency, p50", "ms", kLower, kAboutSiteLatency},
    {"site_disk_reads", "site", kCause, "Disk reads", "reads/s", kLower,
     "Read requests that the block device completed although no consumer was reading."},
    {"site_disk_writes", "site", kCause, "Disk writes", "writes/s", kLower,
     "Write requests that the block device completed. Linux counts the flush of an fsync among them."},
    {"replay_fsyncs", "site", kCause, "fsyncs per Produce request", "fsyncs", kLower,
     "The average over all phases. A request has batches for several partitions."},
    {"replay_cached", "site", kCause, "Page cache used", "% of log", kLower,
     "What the page cache held of the broker's files after the read. The site does not limit it."},
    {"site_memory", "site", kCause, "Peak anonymous memory", "MiB", kLower,
     "The most in all phases, without mapped files and the page cache. Kafka's depends on its configured heap."},
    {"lagging_operations", "site", kCause, "Disk reads per MiB", "reads/MiB", kLower, kAboutSiteReads},
    {"lagging_disk_reads", "site", kCause, "Bytes read per byte", "bytes/byte", kLower, kAboutSiteBytes},
    {"lagging_p50", "site", kCause, "Write latency, p50", "ms", kLower, kAboutSiteLatency},
    {"lagging_writes", "site", kCause, "Writes measured", "writes", kHigher, kAboutSiteWrites},
    {"cold_topic_disk_reads", "site", kCause, "Disk reads per MiB", "reads/MiB", kLower, kAboutSiteReads},
    {"cold_topic_read_amplification", "site", kCause, "Bytes read per byte", "bytes/byte", kLower, kAboutSiteBytes},
    {"cold_topic_p50", "site", kCause, "Write latency, p50", "ms", kLower, kAboutSiteLatency},
    {"cold_topic_writes", "site", kCause, "Writes measured", "writes", kHigher, kAboutSiteWrites},
    {"replay_disk_reads", "site", kCause, "Disk reads per MiB", "reads/MiB", kLower, kAboutSiteReads},
    {"replay_read_amplification", "site", kCause, "Bytes read per byte", "bytes/byte", kLower, kAboutSiteBytes},
    {"replay_p50", "site", kCause, "Write latency, p50", "ms", kLower, kAboutSiteLatency},
    {"replay_writes", "site", kCause, "Writes measured", "writes", kHigher, kAboutSiteWrites},
    {"sustained_write_amplification", "sustained", kCause, "Bytes written per byte", "bytes/byte", kLower,
     "What the broker wrote to the disk at that rate, for each acknowledged byte."},
    {"sustained_p99", "sustained", kCause, "Write latency, p99", "ms", kLower, kAboutSiteLatency},
    {"sustained_failed_rate", "sustained", kCause, "Lowest rate that was too high", "MiB/s", kHigher,
     "At this rate, the acknowledgements or relocation fell behind."},
    {"fsyncs_per_ack", "durable", kCause, "fsyncs per acknowledgement", "fsyncs", kLower, kAboutFsyncs},
    {"durable_write_amplification", "durable", kCause, "Bytes written per byte", "bytes/byte", kLower,
     "An fsync writes whole pages, so a small record that is alone in its file costs at least one page. The shared "
     "log packs the records of all partitions into the same pages."},
    {"durable_cpu", "durable", kCause, "CPU per acknowledgement", "µs", kLower,
     "The broker's user and system time. Each write and each fsync is a system call, and often a hand-over between "
     "threads."},
    {"defaults_fsyncs", "defaults", kCause, "fsyncs per acknowledgement", "fsyncs", kLower,
     "By default Braid waits for an fsync, which the shared log shares among all waiting writes. Kafka leaves its "
     "writes in the page cache."},
    {"defaults_cpu", "defaults", kCause, "CPU per acknowledgement", "µs", kLower,
     "The broker's user and system time."},
    {"fsyncs_per_commit", "transactions", kCause, "fsyncs per transaction", "fsyncs", kLower,
     "On the shared log, the records of a transaction share one fsync, and so do its markers. The log per partition "
     "fsyncs every partition for both."},
    {"transaction_cpu", "transactions", kCause, "CPU per transaction", "µs", kLower,
     "The broker's user and system time, including the coordinator's."},
    {"cpu_per_gb", "bulk", kCause, "CPU per GB written", "s/GB", kLower,
     "The shared log combines the batches of many partitions into one system call, where the log per partition needs "
     "one each. Writeback by kernel threads is not included."},
    {"bulk_write_amplification", "bulk", kCause, "Bytes written per byte", "bytes/byte", kLower,
     "Large batches fill whole pages in every layout. The shared log also writes its ConsumeQueues, and zeroes new "
     "blocks in advance to keep fsyncs cheap."},
    {"memory", "bulk", kCause, "Memory", "MiB", kLower,
     "The anonymous resident memory of the broker at the end of the bulk writes, which grows with buffers and "
     "per-partition state. It excludes the page cache."},
    {"files", "bulk", kCause, "Files", "files", kLower,
     "The log per partition has a segment, two indexes and metadata for each partition, all of which must be created "
     "and recovered. The shared log has ConsumeQueue files for each partition, but writes them lazily, so this count "
     "can lack those of partitions with few records."},
    {"descriptors", "bulk", kCause, "Open descriptors", "descriptors", kLower,
     "The log per partition needs an open file for each active partition, or must reopen files through a cache. The "
     "shared log appends to one file."},
    {"tail_cpu", "tail", kCause, "CPU per GB written and read", "s/GB", kLower,
     "The broker's user and system time. Records that a consumer reads at once come from memory in every layout."},
    {"warm_cpu", "warm", kCause, "CPU per GB read", "s/GB", kLower,
     "A segment is sent as one range. The shared log gathers a partition's batches one by one. Braid also checks "
     "each batch before it sends it, which Kafka does not."},
    {"cold_one_disk_reads", "cold-one", kCause, "Disk reads per MiB", "reads/MiB", kLower,
     "Read requests that the block device completed. The shared log needs about one for each batch that lies between "
     "those of other partitions, whereas a segment is read in large pieces."},
    {"cold_one_read_amplification", "cold-one", kCause, "Bytes read per byte", "bytes/byte", kLower,
     "A partition is scattered over the shared log, so reading it takes many small reads that include parts of its "
     "neighbours. A segment is contiguous, though read-ahead may fetch more than is needed."},
    {"cold_all_disk_reads", "cold-all", kCause, "Disk reads per MiB", "reads/MiB", kLower,
     "Read requests that the block device completed. The shared log is read in large pieces only if one Fetch "
     "response covers most of the partitions that are interleaved in it."},
    {"cold_all_read_amplification", "cold-all", kCause, "Bytes read per byte", "bytes/byte", kLower,
     "When all partitions are read, the neighbours in the shared log are needed too. Anything above 1 is indexes, "
     "headers and read-ahead."},
    {"cold_all_cached", "cold-all", kCause, "Page cache used", "% of log", kLower,
     "The most that the page cache held of the broker's files during the read. The limit is 50 %."},
    {"restart_cpu", "restart", kCause, "CPU until serving", "ms", kLower,
     "The shared log scans its entries since the last checkpoint. The log per partition checks the segments that were "
     "being written, and Kafka also starts a JVM."},
    {"restart_files", "restart", kCause, "Files", "files", kLower,
     "The files in the data directory. The log per partition must open those of every partition."},
    {"create_files", "create", kCause, "Files created", "files", kLower,
     "The log per partition creates and fsyncs a directory, a segment and two indexes for each partition. The shared "
     "log appends one entry."},
    {"relocated_disk_reads", "relocated", kCause, "Disk reads per MiB", "reads/MiB", kLower,
     "Read requests that the block device completed. Relocated records are contiguous, like those of any segment."},
    {"relocated_read_amplification", "relocated", kCause, "Bytes read per byte", "bytes/byte", kLower,
     "Anything above 1 is indexes and read-ahead."},
    {"retention_shared_space", "retention", kCause, "Space outside segments", "MiB", kLower,
     "While the broker runs: CommitLog files, including those that are preallocated or kept for reuse, as well as "
     "indexes and metadata. Most of it does not grow with the data."},
    {"retention_write_amplification", "retention", kCause, "Bytes written per byte", "bytes/byte", kLower,
     kAboutExpiry},
    {"index_per_record", "index", kCause, "Index bytes per record", "bytes", kLower,
     "A ConsumeQueue has an entry for each record, and a segment index one for each 4 KiB of log or for each larger "
     "batch."},
    {"tiny_index_per_record", "index", kCause, "Index bytes per record", "bytes", kLower,
     "A compact ConsumeQueue has an entry for each batch, and a segment index one for each 4 KiB of log or for each "
     "larger batch."},
    {"rocketmq_index_size", "index", kCause, "With RocketMQ's queue", "% of data", kLower,
     "The same records with consumequeue.format=rocketmq, which takes 20 bytes per record. With auto, a queue keeps "
     "this format while it is below 1 MiB, and always on a topic with tags."},
    {"compact_index_size", "index", kCause, "With a compact queue", "% of data", kLower,
     "The same records with consumequeue.format=compact, which takes 32 bytes per batch. Brokers without a "
     "ConsumeQueue repeat the previous result."},
    {"custom_cpu", "custom", kCause, "CPU per record", "µs", kLower,
     "The broker's user and system time for writing the records and reading them once."},
    {"custom_fsyncs", "custom", kCause, "fsyncs per 1,000 records", "fsyncs", kLower, kAboutFsyncs},
    {"like_fsyncs", "like-durable", kCause, "fsyncs per acknowledgement", "fsyncs", kLower, kAboutFsyncs},
    {"like_cpu", "like-durable", kCause, "CPU per acknowledgement", "µs", kLower,
     "The broker's user and system time. Each write and each fsync is a system call, and often a hand-over between "
     "threads."},
    {"like_async_cpu", "like-async", kCause, "CPU per acknowledgement", "µs", kLower,
     "The broker's user and system time, including its background writes."},
    {"like_disk_reads", "like-read", kCause, "Disk reads per MiB", "reads/MiB", kLower,
     "Read requests that the block device completed. The shared log is read in large pieces only if one Fetch "
     "response covers most of the partitions that are interleaved in it."},
    {"like_read_amplification", "like-read", kCause, "Bytes read per byte", "bytes/byte", kLower,
     "A topic's batches share pages of the shared log with those of other topics, which are read too. Segments add "
     "only indexes and read-ahead."},
    {"like_cached", "like-read", kCause, "Page cache used", "% of log", kLower,
     "The most that the page cache held of the broker's files during the read. The limit is 50 %."},
    {"like_index_size", "like-disk", kCause, "Index", "% of data", kLower,
     "A ConsumeQueue takes 20 bytes per record, or 32 per batch on the topics that consumequeue.format=auto would "
     "convert at the source's size. The indexes of a segment take at most 20 bytes per 4 KiB of log."},
    {"like_header_size", "like-disk", kCause, "Entry headers", "% of data", kLower,
     "The shared log stores a header with each batch. Segments store the batches alone."},
    {"like_fixed_space", "like-disk", kCause, "Fixed space", "MiB", kLower,
     "Preallocated space, metadata and partly filled blocks, which do not grow with the data."},
    {"like_retention_shared_space", "like-retention", kCause, "Space outside segments", "MiB", kLower,
     "CommitLog files, including those that are preallocated or kept for reuse, as well as indexes and metadata. "
     "Most of it does not grow with the data."},
    {"like_retention_write_amplification", "like-retention", kCause, "Bytes written per byte", "bytes/byte", kLower,
     kAboutExpiry},
};
// clang-format on

}  // namespace

Scale scale_of(const Metric& metric) {
  if (metric.unit.ends_with("/s") || metric.unit == "ms" || metric.unit == "µs" || metric.unit == "s/GB" ||
      metric.unit == "writes")
    return Scale::kTimed;
  if (metric.unit == "% of data") return Scale::kPercentOfData;
  if (metric.unit == "MiB" && metric.kind == kResult) return Scale::kDisk;
  return metric.id.ends_with("_space") || metric.id.ends_with("index_per_record") ? Scale::kPartOfDisk : Scale::kCount;
}

bool depends_on_load(const Metric& metric) {
  // The retention cases write a fixed set of batches.
  const bool counts_live_writes =
      metric.id.ends_with("_write_amplification") && !metric.case_name.ends_with("retention");
  return counts_live_writes || scale_of(metric) == Scale::kTimed;
}

std::span<const Metric> all_metrics() { return kMetrics; }

const Metric& metric_of(std::string_view id) {
  const Metric* const found = std::ranges::find(kMetrics, id, &Metric::id);
  protocol::check(found != std::end(kMetrics), "the metric exists");
  return *found;
}

}  // namespace braid::bench
