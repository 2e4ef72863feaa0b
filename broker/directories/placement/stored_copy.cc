#include "broker/directories/placement/stored_copy.h"

#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/partition/stored_partitions.h"
#include "broker/replication/service/side_files.h"
#include "protocol/base/crc32c.h"
#include "protocol/records/record_batch.h"
#include "storage/errors.h"
#include "storage/segment/segment_format.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::Offset;
using storage::StorageErrc;

Offset end_of_read(const storage::ReadBatches& read) {
  return read.batches.empty() ? Offset{0} : Offset{protocol::RecordBatch(read.batches.back()).next_offset()};
}

/// The checksum leaves out the leader epoch, which a move may raise.
bool holds_batch(const storage::ReadBatches& read, const protocol::RecordBatch& batch) {
  const auto base_of = [](protocol::ByteView bytes) { return protocol::RecordBatch(bytes).base_offset(); };
  const auto found = std::ranges::lower_bound(read.batches, batch.base_offset(), {}, base_of);
  return found != read.batches.end() && base_of(*found) == batch.base_offset() &&
         found->size() == batch.bytes().size() && protocol::RecordBatch(*found).crc() == batch.crc();
}

/// Saving must not fill a disk that producers still use.
Result<void> extend_if_it_fits(storage::FileSystem& files, const std::string& path, std::uint64_t position,
                               protocol::ByteView bytes, std::uint64_t needed_bytes) {
  if (position == 0) TRY_DO(remove_side_file(files, path));  // a crash may have left it
  TRY(const std::uint64_t spare, spare_bytes(files));
  if (spare < std::max<std::uint64_t>(needed_bytes, bytes.size())) return make_error_code(StorageErrc::disk_full);
  const Result<void> written = extend_side_file(files, path, position, bytes);
  if (storage::is_disk_full(written)) return make_error_code(StorageErrc::disk_full);
  return written;
}

}  // namespace

StoredCopy::StoredCopy(asio::io_context& loop, HostedStore& store, const PartitionName& key)
    : loop_(loop),
      store_(store),
      key_(key),
      stored_(*find_stored(store, key.first, key.second)),
      topic_(store.log().view(stored_).name),
      extent_(CopyExtent::of(store.log().view(stored_))),
      size_bytes_(store.log().view(stored_).size_bytes) {}

bool StoredCopy::exists() const { return !store_.failed() && find_stored(store_, key_.first, key_.second) == stored_; }

asio::awaitable<Result<storage::ReadBatches>> StoredCopy::read(Offset from) const {
  if (!exists()) co_return make_error_code(StorageErrc::unknown_partition);
  if (from >= extent_.end) co_return storage::ReadBatches{};
  auto plan = store_.log().plan_read(stored_, {from, extent_.end, kMoveStepBytes});
  if (plan.has_error()) co_return plan.error();
  plan->store = &store_.log();
  auto reading = read_on_disk(store_, *plan, storage::IoClass::kBackground);
  Result<storage::ReadBatches> batches = co_await std::move(reading);
  if (!exists()) co_return make_error_code(StorageErrc::unknown_partition);
  co_return batches;
}

asio::awaitable<Result<Offset>> StoredCopy::find_own_records(const StoredCopy& other, Offset from) const {
  const std::array<HostedStore*, 2> both{&store_, &other.store_};
  for (HostedStore* const store : both) {
    const bool synced = co_await store->reached(storage::Durability::kSynced, store->appended_end());
    if (!synced) co_return make_error_code(StorageErrc::unknown_partition);
  }
  bool has_matched = false;
  storage::ReadBatches theirs;
  for (Offset next = from; next < extent_.end;) {
    const Result<storage::ReadBatches> own = co_await read(next);
    if (own.has_error()) co_return own.error();
    if (own->batches.empty()) break;  // compaction has removed the rest
    for (const protocol::ByteView bytes : own->batches) {
      const protocol::RecordBatch batch(bytes);
      if (batch.record_count() == 0) continue;
      const Offset base{batch.base_offset()};
      if (end_of_read(theirs) <= base) {
        Result<storage::ReadBatches> more = co_await other.read(std::max(base, other.extent_.start));
        if (more.has_error() && more.error() != make_error_code(StorageErrc::corrupt)) co_return more.error();
        theirs = more.has_value() ? *std::move(more) : storage::ReadBatches{};
      }
      if (!holds_batch(theirs, batch)) co_return has_matched ? base : extent_.start;
      has_matched = true;
    }
    next = end_of_read(*own);
  }
  co_return has_matched ? extent_.end : extent_.start;
}

std::uint64_t StoredCopy::estimate_bytes(Offset from) const {
  const auto share = static_cast<double>(extent_.end.value - from.value) /
                     static_cast<double>(extent_.end.value - extent_.start.value);
  return static_cast<std::uint64_t>(share * static_cast<double>(size_bytes_));
}

asio::awaitable<Result<void>> StoredCopy::write_batches(SavedFile& saved, std::uint32_t& checksum) const {
  storage::FileSystem& files = *store_.parts().directory->files;
  while (saved.end < extent_.end && saved.bytes < kSetAsideFileBytes) {
    const Result<storage::ReadBatches> own = co_await read(saved.end);
    if (own.has_error()) co_return own.error();
    const std::uint64_t needed_bytes = saved.bytes == 0 ? estimate_bytes(saved.end) : 0;
    saved.end = own->batches.empty() ? extent_.end : end_of_read(*own);
    protocol::Bytes chunk;
    for (const protocol::ByteView bytes : own->batches) {
      const protocol::RecordBatch batch(bytes);
      if (batch.record_count() == 0) continue;
      if (saved.path.empty())
        saved.path = storage::segment_stem(fmt::format("{}/{}/{}-{}-{}", kDiscardedDirectory, topic_, key_.second,
                                                       batch.partition_leader_epoch(), protocol::to_text(key_.first)),
                                           Offset{batch.base_offset()});
      checksum = protocol::crc32c(bytes.first(protocol::kBatchHeaderBytes), checksum);
      chunk.insert(chunk.end(), bytes.begin(), bytes.end());
    }
    if (chunk.empty()) continue;
    Result<void> written = protocol::ok();
    const auto write = [&] {
      written = extend_if_it_fits(files, saved.path + ".part", saved.bytes, chunk, needed_bytes);
    };
    co_await store_.disk().threads().finish(loop_, write);
    if (written.has_error()) co_return written;
    saved.bytes += chunk.size();
  }
  co_return protocol::ok();
}

asio::awaitable<Result<StoredCopy::SavedFile>> StoredCopy::save_file(Offset from) const {
  SavedFile saved{.end = from};
  std::uint32_t checksum = 0;
  Result<void> done = co_await write_batches(saved, checksum);
  if (!saved.path.empty() && !store_.failed()) {
    storage::FileSystem& files = *store_.parts().directory->files;
    const std::string partial = saved.path + ".part";
    // Two copies can differ at the same offsets, whereas a repetition after a crash should replace its own file.
    saved.path += fmt::format(".{:08x}{}", checksum, storage::kLogSuffix);
    const auto complete = [&] {
      if (done.has_value()) done = complete_side_file(files, partial, saved.path);
      if (done.has_error()) static_cast<void>(remove_side_file(files, partial));  // the next attempt removes it too
    };
    co_await store_.disk().threads().finish(loop_, complete);
  }
  if (done.has_error()) co_return done.error();
  if (!exists()) co_return make_error_code(StorageErrc::unknown_partition);
  co_return saved;
}

}  // namespace braid::broker
