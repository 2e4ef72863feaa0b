#include "broker/replication/service/discarded_records.h"

#include <algorithm>

#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/partition_reads.h"
#include "broker/replication/service/limits.h"
#include "broker/replication/service/side_files.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "protocol/records/record_batch.h"
#include "storage/env/io_scheduler.h"
#include "storage/errors.h"
#include "storage/segment/segment_format.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::Offset;
using storage::StorageErrc;

Result<std::uint64_t> space_for_discarded(storage::FileSystem& files) {
  TRY(const std::uint64_t used, tree_bytes(files, std::string(kDiscardedDirectory)));
  TRY(const std::uint64_t spare, spare_bytes(files));
  return std::min(spare / 2, kDiscardedBytesMax - std::min(used, kDiscardedBytesMax));
}

/// Equal paths hold equal records, so a repetition after a crash takes no more space.
std::string discarded_path(const ReplicaKey& key, const std::string& topic, storage::LeaderEpoch epoch, Offset from) {
  std::string directory(kDiscardedDirectory);
  directory.append("/").append(topic).append("/").append(std::to_string(key.index)).append("-");
  directory.append(std::to_string(epoch.value)).append("-").append(protocol::to_text(key.topic));
  return storage::segment_stem(directory, from).append(storage::kLogSuffix);
}

}  // namespace

void DiscardedRecords::save(const ReplicaKey& key, Offset from) {
  queue_[key] = from;
  if (!std::exchange(running_, true)) spawn(lane_.loop(), save_queued());
}

asio::awaitable<void> DiscardedRecords::save_queued() {
  Result<std::uint64_t> space = std::uint64_t{0};
  const auto measure = [&] {
    if (files_ != nullptr) space = space_for_discarded(*files_);
  };
  co_await workers_.finish(lane_.loop(), measure);
  if (space.has_error())
    log(LogLevel::kError, "replication", "cannot measure the space for discarded records",
        {{"cause", space.error().message()}});
  bytes_left_ = space.has_value() ? *space : 0;
  while (!queue_.empty()) {
    const ReplicaKey key = queue_.begin()->first;
    const Offset from = queue_.begin()->second;
    co_await save_one(key, from);
    if (queue_.erase(key) > 0) on_finished_(key);
  }
  running_ = false;
}

asio::awaitable<void> DiscardedRecords::save_one(ReplicaKey key, Offset from) {
  const ReplicaLogView view = logs_.view(key);
  const Offset end = view.end;
  const std::string topic = logs_.replica(key).partition().topic().name;
  const std::string path = discarded_path(key, topic, view.last_epoch(), from);
  Saved saved{path + ".part", from};
  HostedStore& store = logs_.replica(key).partition().store();
  const bool is_readable = co_await store.reached(storage::Durability::kSynced, logs_.sync_store(store));
  if (!is_readable) co_return;  // a failed store drops nothing either
  Result<void> outcome = co_await write_batches(key, end, saved);

  Result<void> completed = protocol::ok();
  const auto complete = [&] {
    if (files_ == nullptr) return;
    const Result<std::uint64_t> earlier = tree_bytes(*files_, path);
    const bool adds_records = earlier.has_error() || *earlier < saved.bytes;
    completed = adds_records ? complete_side_file(*files_, saved.path, path) : remove_side_file(*files_, saved.path);
  };
  co_await workers_.finish(lane_.loop(), complete);
  if (completed.has_error()) {
    outcome = completed;
    saved = {.path = {}, .end = from};
  }
  const std::string file = saved.bytes > 0 ? path : std::string("none");
  if (outcome.has_value()) {
    log_data_loss(LogLevel::kWarning, "replication",
                  "saved records that an election has lost, before removing them from the log",
                  {{"topic", topic},
                   {"partition", std::to_string(key.index)},
                   {"start_offset", std::to_string(from.value)},
                   {"end_offset", std::to_string(end.value)},
                   {"file", file},
                   {"bytes", std::to_string(saved.bytes)}});
    co_return;
  }
  const bool lacks_space = outcome.error() == make_error_code(StorageErrc::disk_full);
  log_data_loss(
      LogLevel::kError, "replication", "cannot save all records that an election has lost; removing them from the log",
      {{"topic", topic},
       {"partition", std::to_string(key.index)},
       {"start_offset", std::to_string(from.value)},
       {"saved_end_offset", std::to_string(saved.end.value)},
       {"end_offset", std::to_string(end.value)},
       {"file", file},
       {"cause", lacks_space ? std::string("the discarded directory has reached 1 GiB or half of the free space")
                             : outcome.error().message()}});
}

asio::awaitable<Result<void>> DiscardedRecords::write_batches(ReplicaKey key, Offset end, Saved& saved) {
  for (int retries = 0; saved.end < end;) {
    if (!queue_.contains(key)) co_return make_error_code(StorageErrc::unknown_partition);
    const Offset from = std::min(std::max(saved.end, logs_.view(key).start), end);
    const storage::ReadRequest request{from, end, kSideFileChunkBytes};
    const auto read = co_await read_batches(logs_.replica(key).partition(), request);
    if (read.has_error()) {
      if (read.error() == make_error_code(StorageErrc::corrupt) || ++retries > kDiscardedRetriesMax)
        co_return read.error();
      co_await delay(kVerifyRetryDelay);  // its index is being rebuilt, or the cleaner has moved the records
      continue;
    }
    if (read->batches.empty()) break;  // compaction has removed the rest
    protocol::Bytes bytes;
    for (const protocol::ByteView batch : read->batches) bytes.insert(bytes.end(), batch.begin(), batch.end());
    if (bytes.size() > bytes_left_) co_return make_error_code(StorageErrc::disk_full);
    Result<void> written = protocol::ok();
    const auto write = [&] {
      const storage::IoScope scope(storage::IoClass::kForeground);  // the replica cannot catch up meanwhile
      written = extend_side_file(*files_, saved.path, saved.bytes, bytes);
    };
    co_await workers_.finish(lane_.loop(), write);
    if (written.has_error()) co_return written;
    bytes_left_ -= bytes.size();
    saved.bytes += bytes.size();
    saved.end = Offset{protocol::RecordBatch(read->batches.back()).next_offset()};
  }
  co_return protocol::ok();
}

}  // namespace braid::broker
