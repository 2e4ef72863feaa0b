#include "broker/replication/service/log_copies.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "broker/logging/warn_once.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/write_retry.h"
#include "broker/replication/protocol/stream_codec.h"
#include "broker/replication/service/limits.h"
#include "broker/replication/service/side_files.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "protocol/wire/frame.h"
#include "storage/env/io_scheduler.h"
#include "storage/errors.h"

namespace braid::broker {

namespace asio = boost::asio;

struct LogCopies::Copy {
  ReplicaKey key = {};
  std::string topic = {};
  std::string partial_path = {};
  protocol::Bytes buffered = {};
  std::uint64_t stored_bytes = 0;
  std::uint64_t replayed_bytes = 0;
  protocol::Instant report_at = {};
  boost::system::error_code error = {};
  std::optional<storage::Offset> replaced_from = {};
  bool is_writing = false;
  bool is_complete = false;
  bool is_resumed = false;
  bool is_dropped = false;  // its replica may be gone

  bool is_usable() const { return !is_dropped && !error; }
};

LogCopies::LogCopies(PartitionRegistry& registry, ShardLogs& logs, Workers& workers, storage::FileSystem* files,
                     Finished on_finished)
    : registry_(registry),
      logs_(logs),
      workers_(workers),
      files_(files),
      on_finished_(std::move(on_finished)),
      discarded_(registry, logs, workers, files,
                 [this](const ReplicaKey& key) { on_finished_(key, std::optional<storage::Offset>()); }),
      worker_jobs_(registry.lane().loop(), 1),
      installs_(registry.lane().loop(), kConcurrentInstallsMax) {}

void LogCopies::find_existing() {
  if (files_ == nullptr) return;
  auto found = list_copies(*files_);
  if (found.has_error())
    return log(LogLevel::kError, "replication", "cannot list the copies of logs", {{"cause", found.error().message()}});
  unclaimed_ = *std::move(found);
}

void LogCopies::remove_unclaimed() {
  const auto offline = registry_.offline();
  std::set<std::string> awaited;  // they are installed when their directories return
  for (const auto& [topic, index] : *offline) {
    const std::string path = copy_path(ReplicaKey{topic, index});
    if (unclaimed_.erase(path) > 0) awaited.insert(path);
  }
  for (const std::string& path : std::exchange(unclaimed_, std::move(awaited)))
    if (const auto removed = remove_side_file(*files_, path); removed.has_error())
      log(LogLevel::kError, "replication", "cannot delete an unused copy of a log",
          {{"file", path}, {"cause", removed.error().message()}});
}

LogCopies::SharedCopy LogCopies::add(const ReplicaKey& key) {
  drop_copy(key);
  auto copy = std::make_shared<Copy>();
  copy->key = key;
  copy->topic = logs_.replica(key).partition().topic().name;
  copy->partial_path = copy_path(key).append(".").append(std::to_string(++last_number_)).append(".part");
  copy->report_at = lane_.clock().now() + kCopyProgressInterval;
  copies_[key] = copy;
  return copy;
}

void LogCopies::forget(Copy& copy) {
  copy.is_dropped = true;
  buffered_bytes_ -= std::exchange(copy.buffered, {}).size();
  stored_bytes_ -= copy.stored_bytes;
  copies_.erase(copy.key);
}

void LogCopies::report(LogLevel level, const Copy& copy, std::string_view message) const {
  if (copy.error)
    return log(level, "replication", message,
               {{"topic", copy.topic}, {"partition", std::to_string(copy.key.index)}, {"cause", copy.error.message()}});
  log(level, "replication", message,
      {{"topic", copy.topic},
       {"partition", std::to_string(copy.key.index)},
       {"copied_bytes", std::to_string(std::max(copy.stored_bytes, copy.replayed_bytes))},
       {"installed_bytes", std::to_string(copy.replayed_bytes)}});
}

asio::awaitable<protocol::Result<void>> LogCopies::on_worker(std::function<protocol::Result<void>()> job) {
  protocol::Result<void> result = protocol::ok();
  const auto run = [&] {
    const storage::IoScope scope(storage::IoClass::kForeground);
    result = job();
  };
  co_await worker_jobs_.enter();
  co_await workers_.finish(lane_.loop(), run);
  worker_jobs_.leave();
  if (storage::is_disk_full(result)) co_return make_error_code(storage::StorageErrc::disk_full);
  co_return result;
}

// -- receiving

void LogCopies::begin_copy(const ReplicaSession& session, storage::EpochStart next, bool is_whole) {
  const SharedCopy copy = add(session.key);
  if (files_ == nullptr) {
    copy->error = make_error_code(storage::StorageErrc::disk_full);
    return;
  }
  report(LogLevel::kInfo, *copy, "copying a replica from its leader; the old log stays until the copy is complete");
  buffer(copy, is_whole ? StreamMessage(StreamReset{session, next}) : StreamMessage(StreamAdvance{session, next}));
}

protocol::Result<void> LogCopies::extend_copy(const ReplicaKey& key, const StreamMessage& message) {
  const SharedCopy& copy = copies_.at(key);
  if (copy->error) return copy->error;
  if (buffered_bytes_ >= kCopyBufferBytesMax) return make_error_code(storage::StorageErrc::not_yet);
  if (const auto* const append = std::get_if<StreamAppend>(&message); append && !is_intact(append->batch))
    return make_error_code(protocol::Errc::malformed);
  buffer(copy, message);
  return protocol::ok();
}

void LogCopies::buffer(const SharedCopy& copy, const StreamMessage& message) {
  const std::size_t size = stream_frame_bytes(message);
  copy->buffered.resize(copy->buffered.size() + size);
  encode_stream_frame(message, protocol::MutableBytes(copy->buffered).last(size));
  buffered_bytes_ += size;
  if (!std::exchange(copy->is_writing, true)) spawn(lane_.loop(), write_buffered(copy));
}

asio::awaitable<void> LogCopies::write_buffered(SharedCopy copy) {
  while (copy->is_usable() && !copy->buffered.empty()) {
    const protocol::Bytes bytes = std::exchange(copy->buffered, {});
    const std::uint64_t position = std::exchange(copy->stored_bytes, copy->stored_bytes + bytes.size());
    stored_bytes_ += bytes.size();
    // The logs must still have space for all copies, because a store frees the old records only later.
    auto writing = on_worker([&, needed = stored_bytes_ + bytes.size()] -> protocol::Result<void> {
      TRY(const std::uint64_t spare, spare_bytes(*files_));
      if (spare < needed) return make_error_code(storage::StorageErrc::disk_full);
      return extend_side_file(*files_, copy->partial_path, position, bytes);
    });
    const protocol::Result<void> written = co_await std::move(writing);
    buffered_bytes_ -= bytes.size();
    if (written.has_error() && !copy->is_dropped) {
      fail(*copy, written.error());
    } else {
      report_progress(*copy);
    }
  }
  copy->is_writing = false;
  if (copy->is_complete) spawn(lane_.loop(), install(copy));
}

void LogCopies::fail(Copy& copy, const boost::system::error_code& error) {
  copy.error = error;
  buffered_bytes_ -= std::exchange(copy.buffered, {}).size();
  if (copy.replaced_from) {
    report(LogLevel::kError, copy, "cannot install all of a replica's copy; fetching the rest from the leader");
  } else if (error == make_error_code(storage::StorageErrc::disk_full)) {
    report(LogLevel::kWarning, copy,
           "no space for a second copy of a replica; its log is replaced directly if two other replicas are in sync, "
           "and otherwise waits for free space or another replica");
  } else if (error == make_error_code(storage::StorageErrc::corrupt)) {
    report(LogLevel::kWarning, copy, "cannot replace only the damaged part of a replica; copying all of it");
  } else {
    report(LogLevel::kError, copy, "cannot copy a replica; retrying");
  }
}

void LogCopies::report_replaced_in_place(const ReplicaKey& key, storage::Offset from, storage::Offset end,
                                         const BrokerIds& isr) {
  log(LogLevel::kWarning, "replication",
      "removed a replica's records without a copy, for lack of space; until it is in sync again, only the other "
      "replicas have them",
      {{"topic", logs_.replica(key).partition().topic().name},
       {"partition", std::to_string(key.index)},
       {"start_offset", std::to_string(from.value)},
       {"end_offset", std::to_string(end.value)},
       {"isr", fmt::format("{}", fmt::join(isr, ","))}});
}

void LogCopies::report_whole_copy(const ReplicaKey& key, std::string_view reason) {
  log(LogLevel::kInfo, "replication", "a replica cannot continue its log, and copies the whole partition",
      {{"topic", logs_.replica(key).partition().topic().name},
       {"partition", std::to_string(key.index)},
       {"reason", std::string(reason)}});
}

void LogCopies::report_progress(Copy& copy) {
  if (copy.is_dropped || lane_.clock().now() < copy.report_at) return;
  copy.report_at = lane_.clock().now() + kCopyProgressInterval;
  report(LogLevel::kInfo, copy, "still copying a replica");
}

void LogCopies::drop_copy(const ReplicaKey& key) {
  discarded_.cancel(key);
  const auto found = copies_.find(key);
  if (found == copies_.end()) return;
  const SharedCopy copy = found->second;
  forget(*copy);
  // A log that went offline during the install lacks records that the replica has acknowledged.
  const Partition* const partition = registry_.find(key.topic, key.index);
  if ((copy->replaced_from || copy->is_resumed) && partition != nullptr && partition->store().failed()) {
    unclaimed_.insert(copy_path(key));
    return;
  }
  if (files_ != nullptr) spawn(lane_.loop(), remove_files(copy));
}

/// A complete copy that stayed would overwrite newer records at the next start, so this does not give up.
asio::awaitable<void> LogCopies::remove_files(SharedCopy copy) {
  while (true) {
    auto removing = on_worker([&, is_complete = copy->is_complete] -> protocol::Result<void> {
      if (is_complete) TRY_DO(remove_side_file(*files_, copy_path(copy->key)));
      return remove_side_file(*files_, copy->partial_path);
    });
    const protocol::Result<void> removed = co_await std::move(removing);
    if (removed.has_value()) co_return;
    warn_once("replication", "cannot delete the copy of a replica; retrying",
              {{"file", copy_path(copy->key)}, {"cause", removed.error().message()}});
    co_await delay(kCopyRetryDelay);
  }
}

// -- installing

void LogCopies::install_copy(const ReplicaKey& key) {
  const SharedCopy& copy = copies_.at(key);
  copy->is_complete = true;
  if (!copy->is_writing) spawn(lane_.loop(), install(copy));
}

bool LogCopies::resume_install(const ReplicaKey& key) {
  if (unclaimed_.empty() || unclaimed_.erase(copy_path(key)) == 0) return false;
  const SharedCopy copy = add(key);
  copy->is_resumed = true;
  report(LogLevel::kInfo, *copy, "installing a replica's copy again after an interruption");
  install_copy(key);
  return true;
}

asio::awaitable<void> LogCopies::install(SharedCopy copy) {
  if (copy->is_usable() && !copy->is_resumed) {
    auto completing = on_worker([&] { return complete_side_file(*files_, copy->partial_path, copy_path(copy->key)); });
    const protocol::Result<void> completed = co_await std::move(completing);
    if (completed.has_error() && !copy->is_dropped) fail(*copy, completed.error());
  }
  if (copy->is_usable()) {
    co_await installs_.enter();
    auto replaying = replay(copy);
    const protocol::Result<void> replayed = co_await std::move(replaying);
    installs_.leave();
    if (replayed.has_error() && !copy->is_dropped) fail(*copy, replayed.error());
  }
  if (copy->is_dropped) co_return;
  HostedStore& store = logs_.replica(copy->key).partition().store();
  const bool is_synced = co_await store.reached(storage::Durability::kSynced, logs_.sync_store(store));
  if (!is_synced || copy->is_dropped) co_return;  // after a failure, the install is repeated with the next store
  auto removing = remove_files(copy);
  co_await std::move(removing);
  if (copy->is_dropped) co_return;
  forget(*copy);
  if (!copy->error) report(LogLevel::kInfo, *copy, "replaced a replica's log with its new copy");
  on_finished_(copy->key, copy->error && !copy->replaced_from ? ReplacedFrom(copy->error) : copy->replaced_from);
}

asio::awaitable<protocol::Result<void>> LogCopies::replay(SharedCopy copy) {
  while (!copy->is_dropped) {
    protocol::Bytes frames;
    auto reading = on_worker([&, position = copy->replayed_bytes] -> protocol::Result<void> {
      TRY(frames, read_frames(*files_, copy_path(copy->key), position));
      return protocol::ok();
    });
    const protocol::Result<void> read = co_await std::move(reading);
    if (read.has_error() || frames.empty()) co_return read;
    for (protocol::ByteView rest = frames; !rest.empty();) {
      const auto frame = std::get<protocol::Frame>(protocol::split_frame(rest, kStreamFrameBytesMax));
      rest = rest.subspan(frame.consumed_bytes);
      const protocol::Result<StreamMessage> message = decode_stream_message(frame.body);
      if (message.has_error()) co_return message.error();
      auto applying = apply_when_possible(copy, *message);
      const protocol::Result<void> applied = co_await std::move(applying);
      if (applied.has_error()) co_return applied;
    }
    copy->replayed_bytes += frames.size();
    report_progress(*copy);
  }
  co_return protocol::ok();
}

/// On a disk that stays full it gives up, because deleting the copy may be the only way to free space.
asio::awaitable<protocol::Result<void>> LogCopies::apply_when_possible(SharedCopy copy, StreamMessage message) {
  const protocol::Instant give_up_at = lane_.clock().now() + kInstallSpaceWaitMax;
  const auto attempt = [&] -> boost::system::error_code {
    if (copy->is_dropped) return {};
    const auto error = (copy->replaced_from ? apply(*copy, message) : apply_first(*copy, message)).error();
    const bool waits = error == make_error_code(storage::StorageErrc::disk_full) && lane_.clock().now() < give_up_at;
    return waits ? make_error_code(storage::StorageErrc::not_yet) : error;
  };
  const WriteRetryLimits limits{.poll_interval = kCopyRetryDelay};
  co_return co_await write_when_possible(lane_, attempt, limits);
}

protocol::Result<void> LogCopies::apply_first(Copy& copy, const StreamMessage& message) {
  const auto* const whole = std::get_if<StreamReset>(&message);
  const auto* const part = std::get_if<StreamAdvance>(&message);
  if (whole == nullptr && part == nullptr) return make_error_code(protocol::Errc::malformed);
  const ReplicaSession& session = whole != nullptr ? whole->session : part->session;
  const storage::EpochStart next = whole != nullptr ? whole->next : part->next;
  // A release that does not know copies may have continued the log since.
  if (session.key != copy.key || (copy.is_resumed && session.leader_epoch < logs_.view(copy.key).last_epoch().value))
    return make_error_code(storage::StorageErrc::foreign);
  TRY_DO(whole != nullptr ? logs_.reset(copy.key, next) : logs_.truncate(copy.key, next));
  copy.replaced_from = logs_.view(copy.key).end;
  // A truncation ends lower if the offset is inside a batch.
  return copy.replaced_from == next.start ? protocol::ok() : make_error_code(storage::StorageErrc::offset_out_of_range);
}

protocol::Result<void> LogCopies::apply(Copy& copy, const StreamMessage& message) {
  if (const auto* const append = std::get_if<StreamAppend>(&message)) {
    TRY_DO(logs_.append(copy.key, append->batch, false));
  } else if (const auto* const advance = std::get_if<StreamAdvance>(&message)) {
    TRY_DO(logs_.advance(copy.key, advance->next));
  } else if (const auto* const producers = std::get_if<StreamProducers>(&message)) {
    TRY_DO(logs_.install_producers(copy.key, producers->snapshot));
  } else if (const auto* const commit = std::get_if<StreamCommit>(&message)) {
    // Otherwise every batch of the copy would be remembered for a rollback.
    logs_.replica(copy.key).partition().producers().commit(std::min(commit->high_watermark, logs_.view(copy.key).end));
  } else {
    return make_error_code(protocol::Errc::malformed);
  }
  return protocol::ok();
}

}  // namespace braid::broker
