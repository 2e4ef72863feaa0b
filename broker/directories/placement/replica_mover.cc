#include "broker/directories/placement/replica_mover.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <string>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "protocol/base/check.h"
#include "storage/errors.h"

namespace braid::broker {

namespace asio = boost::asio;

void ReplicaMover::move(const Partition& partition, HostedStore& target) {
  const Key key{partition.topic().id, partition.place().index};
  // A move that is already being committed is undone by another one.
  if (&partition.store() == &target && !partition.is_paused()) {
    wanted_.erase(key);
    ledger_.end_move(key);
    return;
  }
  const LogDirectory* const directory = registry_.stores().directory_of(target);
  if (directory != nullptr && ledger_.find(key)) ledger_.begin_move(key, directory->id);
  start(key, target);
}

void ReplicaMover::resume() {
  const auto moves = ledger_.record().moves;  // a move may begin, and end, inside start()
  for (const auto& [key, id] : moves) {
    HostedStore* const target = ledger_.store_of(id);
    if (target != nullptr && registry_.find(key.first, key.second) != nullptr) start(key, *target);
  }
}

void ReplicaMover::start(const Key& key, HostedStore& target) {
  // A spare copy in the target may hold records that exist nowhere else. The move resumes once SpareCopies removes it.
  if (const HostedStore* const recorded = ledger_.locate(key).store;
      recorded != &target && copy_target(key) != &target && find_stored(target, key.first, key.second)) {
    wanted_.erase(key);
    return;
  }
  wanted_[key] = &target;
  if (!std::exchange(running_, true)) spawn(registry_.lane().loop(), run());
}

std::optional<FutureReplica> ReplicaMover::future_replica(const Partition& partition) const {
  const Key key{partition.topic().id, partition.place().index};
  const HostedStore* target = nullptr;
  if (const auto wanted = wanted_.find(key); wanted != wanted_.end()) {
    target = wanted->second;
  } else if (const auto waiting = ledger_.record().moves.find(key); waiting != ledger_.record().moves.end()) {
    target = ledger_.store_of(waiting->second);
  }
  if (target == nullptr || target == &partition.store()) return std::nullopt;
  if (copy_target(key) == target) return copy_->progress();
  const storage::PartitionView view = partition.view();
  return FutureReplica{target, 0, view.end.value - view.start.value};
}

const HostedStore* ReplicaMover::copy_target(const Key& key) const {
  return copy_ && copy_->key() == key ? &copy_->target() : nullptr;
}

bool ReplicaMover::is_wanted() const {
  const auto wanted = wanted_.find(copy_->key());
  return wanted != wanted_.end() && wanted->second == &copy_->target();
}

/// Whether the copy has lost its source or its target. The move then continues when both are back.
bool ReplicaMover::is_interrupted() const {
  const Partition* const source = copy_->source();
  return source == nullptr || source->store().failed() || copy_->target().failed() || registry_.lane().failed();
}

asio::awaitable<void> ReplicaMover::run() {
  while (!wanted_.empty() && !registry_.lane().failed()) {
    const Key key = wanted_.begin()->first;
    HostedStore& target = *wanted_.begin()->second;
    const Partition* const partition = registry_.find(key.first, key.second);
    if (partition == nullptr || &partition->store() == &target) {
      wanted_.erase(key);
      if (partition != nullptr) ledger_.end_move(key);
      continue;
    }
    const std::string name = partition->topic().name + "-" + std::to_string(key.second);
    copy_.emplace(registry_, *partition, target);
    protocol::Result<void> done = co_await catch_up();
    if (done.has_value()) {
      co_await ledger_.lock();
      done = co_await complete();
      ledger_.unlock();
    }
    report(name, done.error());
    const bool begins_again = done.error() == make_error_code(storage::StorageErrc::stale_read);
    if (!begins_again && is_wanted()) {
      wanted_.erase(key);
      if (done.has_value() || !is_interrupted()) ledger_.end_move(key);
    }
    copy_.reset();
    ended_(key);
    if (begins_again) co_await delay(kDirectoryCheckInterval);
  }
  running_ = false;
}

asio::awaitable<protocol::Result<void>> ReplicaMover::catch_up() {
  const protocol::Clock& clock = registry_.lane().clock();
  protocol::Instant report_at = clock.now() + kMoveProgressInterval;
  do {
    const protocol::Result<std::size_t> copied = co_await copy_->step();
    if (copied.has_error()) co_return copied.error();
    if (clock.now() >= report_at) {
      report_at = clock.now() + kMoveProgressInterval;
      log(LogLevel::kInfo, "storage", "moving a partition to another directory",
          {{"remaining_offsets", std::to_string(copy_->progress().lag)},
           {"partitions", std::to_string(wanted_.size())}});
    }
    // In short waits, so that a cancellation or a higher rate takes effect at once.
    for (auto unpaid = static_cast<double>(*copied); unpaid > 0 && is_wanted();) {
      const auto rate = static_cast<double>(std::max<std::int64_t>(
          1, metadata_.image()->broker->integer("replica.alter.log.dirs.io.max.bytes.per.second")));
      const double paid = std::min(unpaid, rate * std::chrono::duration<double>(kDirectoryCheckInterval).count());
      unpaid -= paid;
      co_await delay(std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::duration<double>(paid / rate)));
    }
    if (!is_wanted()) co_return storage::file_error(ECANCELED);
  } while (!copy_->has_caught_up());
  const protocol::Result<void> synced = co_await copy_->sync();  // leaves little to fsync during the pause
  co_return synced;
}

asio::awaitable<protocol::Result<void>> ReplicaMover::complete() {
  const Key key = copy_->key();
  const LogDirectory* const directory = registry_.stores().directory_of(copy_->target());
  const std::optional<storage::DirectoryId> before = ledger_.find(key);
  if (!is_wanted()) co_return storage::file_error(ECANCELED);
  if (directory == nullptr) co_return make_error_code(storage::StorageErrc::failed);
  if (copy_->source() == nullptr || !before) co_return make_error_code(storage::StorageErrc::unknown_partition);
  const storage::DirectoryId after = directory->id;

  copy_->source()->set_paused(true);
  protocol::Result<void> done = co_await copy_->complete();
  if (done.has_value()) {
    ledger_.place(key, after);
    done = co_await ledger_.save();
    if (done.has_error()) ledger_.place(key, *before);
  }
  if (Partition* const partition = copy_->source()) {
    if (done.has_value()) copy_->switch_over(*partition);
    protocol::check(ledger_.find(key) == (&partition->store() == &copy_->target() ? after : *before),
                    "after a move, the ledger names the copy that is served");
    partition->set_paused(false);
    if (partition->settings().schedule) partition->changed();  // its timer index has to follow
    if (partition->store().failed()) registry_.close(*partition);
  }
  registry_.stores().retry_room_waiters();
  co_return done;
}

void ReplicaMover::report(const std::string& name, const boost::system::error_code& outcome) const {
  const LogDirectory* const directory = registry_.stores().directory_of(copy_->target());
  const std::string path = directory != nullptr ? directory->path : "offline";
  if (!outcome) {
    log(LogLevel::kInfo, "storage", "moved a partition", {{"partition", name}, {"directory", path}});
  } else if (outcome == make_error_code(storage::StorageErrc::stale_read)) {
    log(LogLevel::kInfo, "storage", "records were removed during a move; copying again", {{"partition", name}});
  } else if (is_wanted() && is_interrupted()) {
    log(LogLevel::kInfo, "storage", "a move is interrupted, because its partition or its target is offline or gone",
        {{"partition", name}, {"target", path}});
  } else {
    log(is_wanted() ? LogLevel::kWarning : LogLevel::kInfo, "storage", "a partition stays in its directory",
        {{"partition", name}, {"target", path}, {"cause", outcome.message()}});
  }
}

}  // namespace braid::broker
