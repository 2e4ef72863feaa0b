#include "broker/partition/read/partition_reads.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "broker/limits.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/partition/read/remote_reader.h"
#include "broker/partition/read/visibility.h"
#include "broker/partition/remote/remote_state.h"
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
  const RemotePartition* const remote = partition.remote();
  if (remote == nullptr || !remote->has_records()) return low;
  return std::max(low, std::min(remote->totals.timestamp_max, std::numeric_limits<std::int64_t>::max() - 1));
}

/// As with a produce: to look through a large batch, packed or not, would hold the lane up.
bool takes_long(const storage::ReadBatches& read) {
  return std::ranges::any_of(read.batches,
                             [](protocol::ByteView batch) { return batch.size() > kCompressedOnLoopBytesMax; });
}

/// The batches that a look-up by time examines next. Without any, it continues at `next`.
struct TimedBatches {
  storage::ReadBatches read;
  Offset next;
  std::shared_ptr<const void> remote_memory = {};
};

asio::awaitable<Result<TimedBatches>> read_remote_by_time(TimeLookup lookup, Partition& partition,
                                                          storage::ReadRequest request) {
  auto reading = await_remote_read(lookup.registry, partition, {request}, lookup.remote_deadline);
  RemoteBatches step = co_await std::move(reading);
  if (step.error) co_return step.error;
  co_return TimedBatches{{{}, std::move(step.batches)}, step.next, std::move(step.memory)};
}

asio::awaitable<Result<TimedBatches>> read_local_by_time(TimeLookup lookup, Partition& partition,
                                                         storage::ReadRequest request) {
  auto read = co_await read_batches(partition, request);
  if (read.has_value()) co_return TimedBatches{*std::move(read), request.end};
  const Partition* const failed = lookup.registry.find(lookup.topic, lookup.partition);
  if (failed == nullptr || read.error() == make_error_code(StorageErrc::stale_read)) co_return read.error();
  // Records were deleted or the read failed; only the latter is worth a log line.
  if (read.error() != make_error_code(StorageErrc::offset_out_of_range)) {
    failed->store().report_read_error(*failed, request.from, read.error());
  } else if (is_remote(*failed, request.from)) {
    co_return make_error_code(StorageErrc::stale_read);
  }
  co_return read.error();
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

asio::awaitable<Result<std::optional<TimedRecord>>> find_time(TimeLookup lookup, std::int64_t timestamp) {
  protocol::Decompressor decompressor;
  Offset next{0};
  bool has_asked_store = false;
  while (true) {
    Partition* const of = lookup.registry.find(lookup.topic, lookup.partition);
    if (of == nullptr) co_return make_error_code(StorageErrc::unknown_partition);
    const Offset start = of->log_start();
    const Offset end = visible_end(*of, Isolation::kReadUncommitted);
    next = std::max(next, start);
    const bool reads_remote = is_remote(*of, next);
    if (!reads_remote && !std::exchange(has_asked_store, true))
      next = std::max(next, of->store().log().find_time(of->place().stored, timestamp));
    if (next >= end) co_return std::optional<TimedRecord>{};
    const storage::ReadRequest request{next, end, kTimeLookupReadBytes, timestamp};
    auto reading = reads_remote ? read_remote_by_time(lookup, *of, request) : read_local_by_time(lookup, *of, request);
    const Result<TimedBatches> batches = co_await std::move(reading);
    if (batches.error() == make_error_code(StorageErrc::stale_read)) continue;
    if (batches.has_error()) co_return batches.error();
    next = batches->next;
    Result<std::optional<TimedRecord>> found = std::optional<TimedRecord>{};
    const auto look = [&] { found = find_time(batches->read, timestamp, start, end, decompressor, next); };
    if (takes_long(batches->read)) {
      co_await lookup.workers.finish(lookup.registry.lane().loop(), look);
    } else {
      look();
    }
    if (found.has_error() || *found || (batches->read.batches.empty() && !reads_remote)) co_return found;
  }
}

// Nearly always the first look finds it: the store's greatest time is that of a batch. If none of its records can be
// seen (trimmed away, or not below the high watermark yet), what is left is halved with each look.
asio::awaitable<Result<std::optional<TimedRecord>>> find_greatest_time(TimeLookup lookup) {
  const Partition* const of = lookup.registry.find(lookup.topic, lookup.partition);
  if (of == nullptr) co_return make_error_code(StorageErrc::unknown_partition);
  std::optional<TimedRecord> greatest;
  std::int64_t asked = greatest_possible_time(*of);
  std::int64_t low = 0;  // greater than all that was found
  std::int64_t high = asked + 1;
  while (low < high) {
    const auto found = co_await find_time(lookup, asked);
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
