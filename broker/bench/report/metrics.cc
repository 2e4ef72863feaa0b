#include "broker/bench/report/metrics.h"

namespace braid::bench {
namespace {

constexpr auto kResult = Metric::Kind::kResult;
constexpr auto kCause = Metric::Kind::kCause;
constexpr auto kHigher = Metric::Better::kHigher;
constexpr auto kLower = Metric::Better::kLower;

constexpr Metric kMetrics[] = {
    {"durable_rate", "durable", kResult, "Durable writes", "acks/s", kHigher,
     "64 connections each send one 1 KiB record and wait for its acknowledgement. Every record is fsynced before it is "
     "acknowledged."},
    {"durable_p99", "durable", kResult, "Durable write latency, p99", "ms", kLower,
     "The time from request to acknowledgement in the durable write case. One request in a hundred takes longer."},
    {"transaction_rate", "transactions", kResult, "Durable transactions", "commits/s", kHigher,
     "16 producers each write one 1 KiB record to each of 16 partitions and commit. Records, markers and the "
     "transaction log are all fsynced."},
    {"transaction_p99", "transactions", kResult, "Durable transaction latency, p99", "ms", kLower,
     "The time from a transaction's first request to the acknowledgement of its commit. It includes any wait for the "
     "markers of the previous transaction."},
    {"bulk_rate", "bulk", kResult, "Bulk writes", "MiB/s", kHigher,
     "Four connections pipeline 16 KiB batches with acks=1. Acknowledgements do not wait for an fsync."},
    {"tail_rate", "tail", kResult, "Tail reads", "MiB/s", kHigher,
     "One consumer follows all partitions during bulk writes. This is the rate at which records reach it."},
    {"lagging_rate", "lagging", kResult, "Lagging reads", "MiB/s", kHigher,
     "One consumer is the first to read recent records of all partitions, after they have left the broker's memory. "
     "The page cache is as the writes left it."},
    {"warm_rate", "warm", kResult, "Warm reads", "MiB/s", kHigher,
     "One consumer reads older records of all partitions. An earlier read has brought the files into the page cache."},
    {"cold_one_rate", "cold-one", kResult, "Cold read of one partition", "MiB/s", kHigher,
     "One partition is read after the files were evicted from the page cache. Its share of the data shrinks as "
     "partitions are added, so latency dominates at high counts."},
    {"cold_all_rate", "cold-all", kResult, "Cold read of all partitions", "MiB/s", kHigher,
     "One consumer catches up on the whole topic. The files were evicted from the page cache."},
    {"restart_time", "restart", kResult, "Restart after kill -9", "ms", kLower,
     "The broker is killed immediately after a bulk write, with the data of all earlier cases in its log. The time "
     "runs until every partition is served again."},
    {"create_time", "create", kResult, "Topic creation", "ms", kLower,
     "The time until every partition of a new topic has acknowledged one durable record. It includes work that a "
     "broker defers until the first write."},
    {"relocated_rate", "relocated", kResult, "Cold read after relocation", "MiB/s", kHigher,
     "The cold read of one partition, after commitlog.relocate.after.ms has moved the records into segments. The other "
     "brokers store segments from the start."},
    {"retention_space", "retention", kResult, "Disk space with mixed retention", "MiB", kLower,
     "95 % of the written bytes expire, interleaved with 5 % that are kept. This is the whole data directory "
     "afterwards, including preallocated space."},
    {"custom_rate", "custom", kResult, "Custom workload", "records/s", kHigher,
     "The workload from the command line. It counts consumed records, or produced records in produce mode."},
    {"custom_p99", "custom", kResult, "Custom workload latency, p99", "ms", kLower,
     "End-to-end latency in latency mode, and Fetch latency in consume mode. In the other modes it is Produce "
     "latency."},

    {"fsyncs_per_ack", "durable", kCause, "fsyncs per acknowledgement", "fsyncs", kLower,
     "One fsync of the shared log covers every waiting write, whatever its partition. Separate logs need one fsync for "
     "each partition with a waiting write."},
    {"fsyncs_per_commit", "transactions", kCause, "fsyncs per transaction", "fsyncs", kLower,
     "On the shared log, the records of a transaction share one fsync, and so do its markers. Separate logs fsync "
     "every partition for both."},
    {"durable_write_amplification", "durable", kCause, "Bytes written per byte, durable", "bytes/byte", kLower,
     "An fsync writes whole pages, so a small record that is alone in its file costs at least one page. The shared log "
     "packs the records of all partitions into the same pages."},
    {"bulk_write_amplification", "bulk", kCause, "Bytes written per byte, bulk", "bytes/byte", kLower,
     "Large batches fill whole pages in both layouts. The shared log also writes its ConsumeQueues, and zeroes new "
     "blocks in advance to keep fsyncs cheap."},
    {"lagging_disk_reads", "lagging", kCause, "Bytes read per byte, lagging", "bytes/byte", kLower,
     "Writes that do not wait for an fsync stay in the page cache while memory lasts. Only the shared log's durable "
     "writes bypass it, so that the first consumer that falls behind reads them from the disk."},
    {"cold_one_read_amplification", "cold-one", kCause, "Bytes read per byte, one partition", "bytes/byte", kLower,
     "A partition is scattered over the shared log, so reading it takes many small reads that include parts of its "
     "neighbours. A segment is contiguous, though read-ahead may fetch more than is needed."},
    {"cold_all_read_amplification", "cold-all", kCause, "Bytes read per byte, all partitions", "bytes/byte", kLower,
     "When all partitions are read, the neighbours in the shared log are needed too. Anything above 1 is indexes, "
     "headers and read-ahead."},
    {"files", "bulk", kCause, "Files", "files", kLower,
     "Separate logs have a segment, two indexes and metadata for each partition, all of which must be created and "
     "recovered. The shared log has ConsumeQueue files for each partition, but writes them lazily, so this count can "
     "lack those of partitions with few records."},
    {"descriptors", "bulk", kCause, "Open descriptors", "descriptors", kLower,
     "Separate logs need an open file for each active partition, or must reopen files through a cache. The shared log "
     "appends to one file."},
    {"memory", "bulk", kCause, "Memory", "MiB", kLower,
     "The anonymous resident memory of the broker at the end of the bulk writes, which grows with buffers and "
     "per-partition state. It excludes the page cache."},
    {"cpu_per_gb", "bulk", kCause, "CPU per GB written", "s/GB", kLower,
     "The shared log combines the batches of many partitions into one system call, where separate logs need one each. "
     "Writeback by kernel threads is not included."},
    {"index_size", "index", kCause, "Index size, 1 KiB records", "% of data", kLower,
     "A ConsumeQueue takes 20 bytes per record, which makes an offset lookup one array access. The indexes of a "
     "segment take at most 20 bytes per 4 KiB of log."},
    {"tiny_index_size", "index", kCause, "Index size, tiny compressed records", "% of data", kLower,
     "These are 2-byte values in zstd batches of 1,000. The ConsumeQueue still takes 20 bytes per record, so it "
     "outgrows the log itself."},
    {"compact_index_size", "index", kCause, "Index size, tiny compressed records, compact queue", "% of data", kLower,
     "The same records with consumequeue.format=compact, which takes 32 bytes per batch. The other columns have no "
     "ConsumeQueue and repeat the previous result."},
    {"retention_write_amplification", "retention", kCause, "Bytes written per byte, mixed retention", "bytes/byte",
     kLower,
     "Separate logs expire records by deleting files. The shared log must first copy the surviving records out of a "
     "file."},
};

}  // namespace

std::span<const Metric> all_metrics() { return kMetrics; }

}  // namespace braid::bench
