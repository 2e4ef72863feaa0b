#include "broker/partition/read/partition_reads.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "broker/limits.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/partition/read/visibility.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::Offset;
using storage::StorageErrc;

/// The greatest time for which the store does not rule out that a record has it or a later one; negative: it does so
/// for all. Never waits for the disk.
std::int64_t greatest_possible_time(const Partition& partition) {
  const storage::PartitionId stored = partition.place().stored;
  const Offset end = partition.view().end;
  std::int64_t low = -1;
  std::int64_t high = std::numeric_limits<std::int64_t>::max() - 1;  // no record has it; high - low fits
  while (high - low > 1) {
    const std::int64_t middle = low + (high - low) / 2;
    (partition.store().log().find_time(stored, middle) < end ? low : high) = middle;
  }
  return low;
}

/// As with a produce: to look through a large batch, packed or not, would hold the lane up.
bool takes_long(const storage::ReadBatches& read) {
  return std::ranges::any_of(read.batches,
                             [](protocol::ByteView batch) { return batch.size() > kCompressedOnLoopBytesMax; });
}

}  // namespace

asio::awaitable<Result<storage::ReadBatches>> read_batches(const Partition& partition, storage::ReadRequest request) {
  const auto plan = partition.store().plan_read(partition, request);
  if (plan.has_error()) co_return plan.error();
  if (plan->from_memory) co_return read_planned(*plan);
  auto reading = read_on_disk(partition.store(), *plan);
  Result<storage::ReadBatches> read = co_await std::move(reading);
  co_return read;
}

asio::awaitable<Result<std::optional<TimedRecord>>> find_time(PartitionRegistry& registry, Workers& workers,
                                                              protocol::Uuid topic, std::int32_t partition,
                                                              std::int64_t timestamp) {
  protocol::Decompressor decompressor;
  Offset next{0};
  bool begun = false;
  while (true) {
    Partition* const of = registry.find(topic, partition);
    if (of == nullptr) co_return make_error_code(StorageErrc::unknown_partition);
    const Offset start = of->view().start;
    const Offset end = visible_end(*of, Isolation::kReadUncommitted);
    if (!begun) next = of->store().log().find_time(of->place().stored, timestamp);
    begun = true;
    next = std::max(next, start);
    if (next >= end) co_return std::optional<TimedRecord>{};
    const storage::ReadRequest request{next, end, kTimeLookupReadBytes, timestamp};
    const auto read = co_await read_batches(*of, request);
    if (read.has_error() && read.error() == make_error_code(StorageErrc::stale_read)) continue;
    // Records were deleted or the read failed; only the latter is worth a log line.
    if (read.has_error() && read.error() != make_error_code(StorageErrc::offset_out_of_range)) {
      if (const Partition* const failed = registry.find(topic, partition))
        failed->store().report_read_error(*failed, next, read.error());
    }
    if (read.has_error()) co_return read.error();
    if (read->batches.empty()) co_return std::optional<TimedRecord>{};
    Result<std::optional<TimedRecord>> found = std::optional<TimedRecord>{};
    const auto look = [&] { found = find_time(*read, timestamp, start, end, decompressor, next); };
    if (takes_long(*read)) {
      co_await workers.finish(registry.lane().loop(), look);
    } else {
      look();
    }
    if (found.has_error()) co_return found.error();
    if (*found) co_return *found;
  }
}

// Nearly always the first look finds it: the store's greatest time is that of a batch. If none of its records can be
// seen (trimmed away, or not below the high watermark yet), what is left is halved with each look.
asio::awaitable<Result<std::optional<TimedRecord>>> find_greatest_time(PartitionRegistry& registry, Workers& workers,
                                                                       protocol::Uuid topic, std::int32_t partition) {
  const Partition* const of = registry.find(topic, partition);
  if (of == nullptr) co_return make_error_code(StorageErrc::unknown_partition);
  std::optional<TimedRecord> greatest;
  std::int64_t asked = greatest_possible_time(*of);
  std::int64_t low = 0;  // greater than all that was found
  std::int64_t high = asked + 1;
  while (low < high) {
    const auto found = co_await find_time(registry, workers, topic, partition, asked);
    if (found.has_error()) co_return found.error();
    if (*found) {
      greatest = *found;
      low = (*found)->timestamp + 1;
    } else {
      high = asked;
    }
    asked = low + (high - low) / 2;
  }
  co_return greatest;
}

}  // namespace braid::broker
