#include "storage/threads/store_threads.h"

#include <pthread.h>

#include <chrono>
#include <utility>

#include "protocol/base/check.h"
#include "storage/env/descriptor_wait.h"
#include "storage/env/io_scheduler.h"
#include "storage/env/start_thread.h"
#include "storage/errors.h"
#include "storage/limits.h"
#include "storage/threads/background_work.h"

namespace braid::storage {
namespace {

/// What `top -H` shows; at most fifteen characters. A thread without its name works as well.
void name_this_thread(const char* name) { static_cast<void>(::pthread_setname_np(::pthread_self(), name)); }

}  // namespace

StoreThreads::StoreThreads(LogStore& store, const protocol::Clock& clock, std::function<void()> tell_lane,
                           IoScheduler* scheduler)
    : store_(store),
      concurrent_(store.background().concurrent_work()),
      clock_(clock),
      tell_lane_(std::move(tell_lane)),
      scheduler_(scheduler) {
  if (concurrent_ != nullptr) {
    concurrent_->set_concurrent(true);
    syncer_ = start_thread([this] { sync(); });
    allocator_.thread = start_thread([this] { allocate(); });
  }
  writer_ = start_thread([this] { write(); });
  maintenance_.thread = start_thread([this] { maintain(); });
}

StoreThreads::~StoreThreads() {
  static_cast<void>(stop());  // whoever wants to know how it ended calls stop() itself
}

void StoreThreads::appended() {
  if (writer_bell_.ring()) writer_wakeups_.fetch_add(1, std::memory_order_relaxed);
}

Result<void> StoreThreads::turn() {
  // Before anything is looked at: what happens from here on asks for a turn of its own.
  lane_told_.exchange(false);
  if (stopping_.load()) return outcome();
  take_back(maintenance_);
  take_back(allocator_);
  if (maintenance_.hand.load() == Hand::kEmpty) give(maintenance_, store_.background().next_chore(clock_.now()));
  if (concurrent_ != nullptr && allocator_.hand.load() == Hand::kEmpty)
    give(allocator_, concurrent_->next_allocation(clock_.now()));
  if (store_.background().wants_write_out()) appended();
  return outcome();
}

Result<void> StoreThreads::stop() {
  if (!stopping_.exchange(true)) {
    for (Doorbell* bell : {&maintenance_.bell, &allocator_.bell, &writer_bell_, &sync_bell_}) bell->ring();
    for (std::thread* thread : {&maintenance_.thread, &allocator_.thread, &writer_, &syncer_})
      if (thread->joinable()) thread->join();
    if (concurrent_ != nullptr) concurrent_->set_concurrent(false);
  }
  take_back(maintenance_);
  take_back(allocator_);
  return outcome();
}

StoreThreads::Counts StoreThreads::counts() const {
  return {groups_.load(std::memory_order_relaxed), writer_wakeups_.load(std::memory_order_relaxed),
          lane_notices_.load(std::memory_order_relaxed), chores_};
}

StoreThreads::GroupCounts StoreThreads::group_counts() const {
  GroupCounts all{group_bytes_.counts(), written_us_.counts(), synced_us_.counts()};
  const DurationHistogram::Counts background = background_synced_us_.counts();
  for (std::size_t i = 0; i < background.buckets.size(); ++i) all.synced_us.buckets[i] += background.buckets[i];
  all.synced_us.sum += background.sum;
  return all;
}

void StoreThreads::write() {
  name_this_thread("braid-writer");
  DescriptorWait descriptor_wait;
  const UnpacedIo unpaced("producers wait for the log's writer");
  while (true) {
    writer_bell_.look();
    const bool last = stopping_.load();
    const auto step = write_and_count();
    if (step.has_error()) {
      writer_error_ = step.error();
      writer_failed_.store(true);
      return tell_lane();
    }
    if (concurrent_ != nullptr && concurrent_->wants_background_sync()) sync_bell_.ring();
    if (*step == Step::kWorked) {
      groups_.fetch_add(1, std::memory_order_relaxed);
      tell_lane();
      continue;
    }
    if (last && *step == Step::kIdle) return;
    writer_bell_.sleep(store_.background().next_write_out());
  }
}

Result<Step> StoreThreads::write_and_count() {
  const Progress before = store_.progress();
  const protocol::Instant began = clock_.now();
  auto step = store_.background().write_out(began);
  if (step.has_error() || *step != Step::kWorked) return step;
  const Progress after = store_.progress();
  const auto took = std::chrono::duration_cast<std::chrono::microseconds>(clock_.now() - began);
  // The positions of a write that closes a file include the unused rest of that file.
  if (after.written.value % store_.file_bytes() != 0)
    group_bytes_.count(static_cast<std::uint64_t>(after.written.value - before.written.value));
  // A background fsync that ends during this write does not cover it.
  const bool has_synced = after.synced > before.synced && (concurrent_ == nullptr || after.synced == after.written);
  if (has_synced && scheduler_ != nullptr) scheduler_->note_durable_write(began);
  (has_synced ? synced_us_ : written_us_).count(static_cast<std::uint64_t>(took.count()));
  return step;
}

void StoreThreads::maintain() {
  name_this_thread("braid-maint");
  DescriptorWait descriptor_wait;
  tell_lane();  // a first turn, for what the opening left to do
  while (true) {
    maintenance_.bell.look();
    const bool last = stopping_.load();
    if (run_given(maintenance_)) continue;
    if (last) return;
    maintenance_.bell.sleep(clock_.now() + std::chrono::milliseconds(kMaintenanceTickMs));
    // What is due by time, as a mark on an idle log, is found by the lane's next look. With a chore out it comes
    // anyway.
    if (maintenance_.hand.load() == Hand::kEmpty) tell_lane();
  }
}

void StoreThreads::allocate() {
  name_this_thread("braid-alloc");
  DescriptorWait descriptor_wait;
  while (true) {
    allocator_.bell.look();
    const bool last = stopping_.load();
    if (run_given(allocator_)) continue;
    if (last) return;
    allocator_.bell.sleep(std::nullopt);
  }
}

void StoreThreads::sync() {
  name_this_thread("braid-sync");
  const UnpacedIo unpaced("the log's writer waits for a background fsync that is running");
  while (true) {
    sync_bell_.look();
    if (stopping_.load()) return;
    if (!concurrent_->wants_background_sync()) {
      sync_bell_.sleep(std::nullopt);
      continue;
    }
    const protocol::Instant began = clock_.now();
    if (const auto synced = concurrent_->background_sync(); synced.has_error()) {
      sync_error_ = synced.error();
      sync_failed_.store(true);
      return tell_lane();
    }
    const auto took = std::chrono::duration_cast<std::chrono::microseconds>(clock_.now() - began);
    background_synced_us_.count(static_cast<std::uint64_t>(took.count()));
    tell_lane();
  }
}

void StoreThreads::give(Runner& runner, std::unique_ptr<Chore> task) {
  if (task == nullptr) return;
  ++chores_;
  runner.task = std::move(task);
  runner.hand.store(Hand::kGiven);
  runner.bell.ring();
}

bool StoreThreads::run_given(Runner& runner) {
  if (runner.hand.load() != Hand::kGiven) return false;
  const IoScope scope(IoClass::kHigh);  // producers will soon wait for this task, or for the next one on its thread
  runner.task->run();
  runner.hand.store(Hand::kDone);
  tell_lane();
  return true;
}

void StoreThreads::tell_lane() {
  if (lane_told_.exchange(true)) return;
  lane_notices_.fetch_add(1, std::memory_order_relaxed);
  tell_lane_();
}

/// A chore that is done.
void StoreThreads::take_back(Runner& runner) {
  if (runner.hand.load() != Hand::kDone) return;
  runner.hand.store(Hand::kEmpty);
  const auto finished = store_.background().finish(std::move(runner.task));
  if (finished.has_error()) chore_error_ = finished.error();
}

Result<void> StoreThreads::outcome() const {
  if (chore_error_) return *chore_error_;
  if (sync_failed_.load() && sync_error_ != make_error_code(StorageErrc::failed)) return sync_error_;
  if (writer_failed_.load()) return writer_error_;
  return protocol::ok();
}

}  // namespace braid::storage
