#include "broker/partition/store_set.h"

#include <algorithm>
#include <chrono>

#include "broker/partition/hosted_store.h"
#include "broker/partition/lane_services.h"
#include "broker/runtime/spawn.h"
#include "protocol/base/check.h"
#include "storage/errors.h"
#include "storage/limits.h"

namespace braid::broker {

StoreSet::StoreSet(LaneServices& services, const StoreParts& metadata, std::int64_t producer_expiration_ms,
                   std::function<void()> fatal)
    : lane_(services), on_fatal_(std::move(fatal)), producer_expiration_ms_(producer_expiration_ms) {
  directories_.push_back({.store = &add(metadata)});
  lane_.wake_writers_ = [this] {
    for (HostedStore* const store : all_) store->tell_writer_soon();
  };
}

StoreSet::~StoreSet() = default;

HostedStore& StoreSet::add(const StoreParts& parts) {
  protocol::check(all_.size() < kHostedStoresMax, "every store has a bit in a StoreMask");
  HostedStore& store =
      *owned_.emplace_back(std::make_unique<HostedStore>(*this, all_.size(), parts, producer_expiration_ms_));
  all_.push_back(&store);
  if (replication_ != nullptr) store.producer_keeper().expect_truncation();
  return store;
}

const LogDirectory* StoreSet::directory_of(const HostedStore& store) const {
  const auto found = std::ranges::find(directories_, &store, &LogDirectory::store);
  return found == directories_.end() ? nullptr : &*found;
}

void StoreSet::stop() {
  lane_.deadlines().stop();
  for (HostedStore* const store : all_) store->stop();
}

void StoreSet::set_producer_expiration(std::int64_t expiration_ms) {
  producer_expiration_ms_ = expiration_ms;
  for (HostedStore* const store : all_) store->producer_keeper().set_expiration(expiration_ms);
}

void StoreSet::replicate(ReplicationHooks& hooks) {
  replication_ = &hooks;
  for (HostedStore* const store : all_) store->producer_keeper().expect_truncation();
}

void StoreSet::lane_failed() { lane_.failed_ = true; }

void StoreSet::report_failure(HostedStore& store) {
  for (const FailureListener& listener : failure_listeners_) listener(store);
  retry_room_waiters();
  lane_.wake_moved();
  if (&store == &metadata_store()) on_fatal_();
}

void StoreSet::await_room(std::unique_ptr<RoomWaiter> waiter) {
  const StoreMask stores = waiter->stores();
  count_waiter(stores);
  room_waiters_.push_back({std::move(waiter), stores});
}

void StoreSet::count_waiter(StoreMask stores) {
  for (HostedStore* const store : all_)
    if ((stores & store->mask()) != 0 && store->room_waiters_++ == 0) store->appended_before_waiter_ = store->appended_;
}

void StoreSet::uncount_waiter(StoreMask stores) {
  for (HostedStore* const store : all_) {
    if ((stores & store->mask()) == 0) continue;
    --store->room_waiters_;
    store->appended_before_waiter_ = store->appended_;
  }
}

bool StoreSet::room_is_awaited(StoreMask stores) const {
  return std::ranges::any_of(
      all_, [&](const HostedStore* store) { return (stores & store->mask()) != 0 && store->room_waiters_ > 0; });
}

void StoreSet::reassign_room_waiters() {
  for (HostedStore* const store : all_) store->room_waiters_ = 0;
  for (Waiting& each : room_waiters_) {
    each.stores = each.waiter->stores();
    count_waiter(each.stores);
  }
}

void StoreSet::retry_room_waiters() {
  const StoreMask every_store = (all_.back()->mask() << 1U) - 1;
  StoreMask blocked = 0;
  for (auto next = room_waiters_.begin(); next != room_waiters_.end() && blocked != every_store;) {
    if ((next->stores & blocked) != 0 || !next->waiter->try_again()) {
      blocked |= (next++)->stores;
      continue;
    }
    uncount_waiter(next->stores);
    next = room_waiters_.erase(next);
  }
}

// Posted, because many partitions change their roles in one job.
void StoreSet::release_refused_writers() {
  if (std::exchange(is_release_posted_, true)) return;
  post_to(lane_.loop(), [this] {
    is_release_posted_ = false;
    std::erase_if(room_waiters_, [this](const Waiting& each) {
      if (each.waiter->needs_space() || !each.waiter->try_again()) return false;
      uncount_waiter(each.stores);
      return true;
    });
    retry_room_waiters();
    lane_.wake_moved();
  });
}

void StorePositions::add(HostedStore& store, storage::LogPosition position) {
  for (auto& [known, highest] : positions_) {
    if (known != &store) continue;
    highest = std::max(highest, position);
    return;
  }
  positions_.emplace_back(&store, position);
}

void StorePositions::add(const StorePositions& other) {
  for (const auto& [store, position] : other.positions_) add(*store, position);
}

void StorePositions::request_syncs() const {
  for (const auto& [store, position] : positions_) {
    if (store->failed() || store->log().progress().synced >= position) continue;
    store->log().request_sync();
    store->tell_writer_soon();
  }
}

boost::asio::awaitable<StoreMask> StorePositions::synced() const {
  request_syncs();
  StoreMask failed = 0;
  for (const auto& each : positions_) {
    const bool is_synced = co_await each.first->reached(storage::Durability::kSynced, each.second);
    if (!is_synced) failed |= each.first->mask();
  }
  co_return failed;
}

boost::asio::awaitable<protocol::Result<void>> StorePositions::synced_unless_full(LaneServices& lane,
                                                                                  protocol::Instant deadline) const {
  request_syncs();
  for (const auto& each : positions_) {
    while (!each.first->failed()) {
      const storage::Progress progress = each.first->log().progress();
      if (progress.failed || progress.synced >= each.second) break;
      if (each.first->is_stuck_without_space() && progress.waits_for_space && progress.written < each.second)
        co_return make_error_code(storage::StorageErrc::disk_full);
      const protocol::Instant now = lane.clock().now();
      if (now >= deadline) co_return make_error_code(storage::StorageErrc::not_yet);
      const protocol::Instant retry_at = now + std::chrono::milliseconds(storage::kDiskFullRetryMs);
      static_cast<void>(co_await lane.moved_by(std::min(deadline, retry_at)));
    }
  }
  const StoreMask failed = co_await synced();
  if (failed != 0) co_return make_error_code(storage::StorageErrc::failed);
  co_return protocol::ok();
}

}  // namespace braid::broker
