#include "broker/partition/hosted_store.h"

#include <algorithm>

#include "broker/config/resource_plan.h"
#include "broker/logging/log.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/lane_services.h"
#include "broker/partition/log_figures.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/replication_hooks.h"
#include "broker/partition/suspended_ack.h"
#include "broker/runtime/large_block_pool.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/wake.h"
#include "protocol/base/check.h"
#include "storage/errors.h"
#include "storage/index/record_tag.h"
#include "storage/limits.h"
#include "storage/offsets/resume_advice.h"
#include "storage/threads/store_threads.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::Durability;
using storage::LogPosition;
using storage::Offset;

struct TimedCommitWait final : CommitWaiter, Deadline {
  explicit TimedCommitWait(boost::asio::io_context& loop) : wake(loop) {}

  void committed(const boost::system::error_code& error) override {
    outcome = error;
    wake.now();
  }
  void passed() override { wake.now(); }

  Wake wake;
  boost::system::error_code outcome = make_error_code(PartitionErrc::commit_timed_out);
};

}  // namespace

/// The records of a topic with flush.ms are on the disk by then.
class HostedStore::SyncDue final : public Deadline {
 public:
  explicit SyncDue(Partition& partition) : partition_(partition) {}

  void passed() override {
    static_cast<void>(partition_.flush_count().appended(partition_.settings().flush, 0, due));  // begins anew
    partition_.store().log().request_sync();
    partition_.store().tell_writer_soon();
  }

 private:
  Partition& partition_;
};

HostedStore::HostedStore(StoreSet& owner, std::size_t number, const StoreParts& parts,
                         std::int64_t producer_expiration_ms)
    : owner_(owner),
      lane_(owner.lane()),
      index_(number),
      parts_(parts),
      producer_keeper_(parts.log, producer_expiration_ms),
      disk_(lane_.loop(), resource_plan().reader_count, [this] { fail(); }) {}

HostedStore::~HostedStore() = default;

void HostedStore::start() {
  disk_.threads();  // later there may be no address space left for them
  threads_ = std::make_unique<storage::StoreThreads>(
      log(), lane_.clock(), [this] { post_to(lane_.loop(), [this] { turn(); }); },
      parts_.directory != nullptr ? parts_.directory->scheduler.get() : nullptr);
  tell_writer_soon();
}

void HostedStore::stop_reading() {
  if (!failed_ || this == &owner_.metadata_store()) disk_.stop();
}

void HostedStore::stop() {
  stop_reading();
  if (threads_ == nullptr) return;
  if (!failed_) producer_keeper_.keep_all(lane_.ages());
  if (const auto stopped = threads_->stop(); stopped.has_error()) fail();
  threads_.reset();
}

std::unique_ptr<storage::StoreThreads> HostedStore::release_threads() { return std::move(threads_); }

Result<storage::Reservation> HostedStore::reserve(std::size_t bytes, storage::Purpose purpose) {
  if (disk_.failed()) return make_error_code(storage::StorageErrc::failed);  // that may precede fail() by a turn
  Result<storage::Reservation> reservation = log().reserve(bytes, purpose);
  if (reservation.has_error()) note_refusal(reservation.error(), bytes, purpose);
  return reservation;
}

void HostedStore::note_refusal(const boost::system::error_code& error, std::size_t bytes, storage::Purpose purpose) {
  if (storage::is_for_records(purpose) && error == make_error_code(storage::StorageErrc::disk_full))
    refused_bytes_ = std::max(refused_bytes_, bytes);
}

Result<storage::Appended> HostedStore::append_replicated(Partition& partition, Offset base, const storage::Batch& batch,
                                                         storage::Purpose purpose) {
  // Replication overtakes a waiting producer only until all that was ahead of that producer is written. Otherwise its
  // larger share of the write buffer could starve producers.
  if (purpose == storage::Purpose::kReplicate && room_waiters_ > 0 &&
      log().progress().written >= appended_before_waiter_)
    return make_error_code(storage::StorageErrc::not_yet);
  const protocol::Instant began = lane_.clock().now();
  Result<storage::Appended> appended = log().append_at(partition.place().stored, base, batch, purpose);
  if (appended.has_error()) note_refusal(appended.error(), log().entry_bytes(batch.bytes.size()), purpose);
  if (appended.has_value()) note_append(partition, batch.bytes, *appended, began);
  return appended;
}

storage::Appended HostedStore::append(Partition& partition, protocol::ByteView batch, protocol::WallTime now,
                                      storage::Reservation& reservation, std::span<const std::int64_t> tag_hashes,
                                      const storage::BatchLoan* loan) {
  protocol::check(partition.is_writable(), "only a writable leader appends");
  const protocol::Instant began = lane_.clock().now();
  const TopicSettings& settings = partition.settings();
  const storage::Appended appended = log().append(partition.place().stored,
                                                  {.bytes = batch,
                                                   .epoch = partition.leader_epoch(),
                                                   .tag_hashes = tag_hashes,
                                                   .durability = partition.durability(),
                                                   .now = now,
                                                   .segments = settings.segments,
                                                   .loan = loan},
                                                  reservation);
  note_append(partition, batch, appended, began);
  if (partition.topic().replicated) {
    owner_.replication()->appended(partition, batch, appended, loan);
    return appended;
  }
  queue_of(settings.durability)
      .push({.position = appended.end_position,
             .partition = &partition,
             .end = appended.end,
             .bytes = batch.size(),
             .waiter = nullptr,
             .start_moved = false});
  return appended;
}

void HostedStore::note_append(Partition& partition, protocol::ByteView batch, const storage::Appended& appended,
                              protocol::Instant began) {
  const TopicSettings& settings = partition.settings();
  producer_keeper_.appended(partition, batch, appended, lane_);
  appended_ = appended.end_position;
  partition.appended_bytes_ += std::ssize(batch);
  const std::int64_t records = appended.end.value - appended.base.value;
  const protocol::Instant done = lane_.clock().now();
  appends_us_.count(
      static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(done - began).count()));
  if (partition.flush_count().appended(settings.flush, records, done)) log().request_sync();
  if (settings.flush.topic_interval) sync_by(partition, *settings.flush.topic_interval);
  tell_writer_soon();
}

Result<storage::Appended> HostedStore::append_internal(Partition& partition, protocol::ByteView batch,
                                                       protocol::WallTime now, storage::Purpose purpose) {
  TRY_DO(partition.check_writable(Acks::kLeader));
  if (partition.is_paused()) return make_error_code(storage::StorageErrc::not_yet);
  TRY(storage::Reservation reservation, reserve(log().entry_bytes(batch.size()), purpose));
  const bool is_tagged = !partition.settings().tag_header.empty() && protocol::RecordBatch(batch).control();
  return append(partition, batch, now, reservation, {&storage::kControlTagHash, is_tagged ? 1U : 0U});
}

Result<storage::ReadPlan> HostedStore::plan_read(const Partition& partition, const storage::ReadRequest& request) {
  Result<storage::ReadPlan> plan = log().plan_read(partition.place().stored, request);
  if (plan.has_value()) plan->store = &log();
  return plan;
}

std::optional<storage::Placement> HostedStore::estimate_placement(const Partition& partition, Offset from) const {
  return log().estimate_placement(partition.place().stored, from);
}

void HostedStore::report_read_error(const Partition& partition, Offset offset, const boost::system::error_code& error) {
  if (partition.topic().replicated && error == make_error_code(storage::StorageErrc::corrupt))
    owner_.replication()->found_corrupt(partition, offset);
  const auto suppressed = read_error_rate_.admit(lane_.clock().now());
  if (!suppressed) return;
  std::string cause = error.message();
  if (error == make_error_code(storage::StorageErrc::corrupt)) cause = "the stored batch is corrupt or unreadable";
  if (error == make_error_code(storage::StorageErrc::not_yet))
    cause = "the partition's index is being rebuilt, or too many reads wait for its disk";
  const auto damage = log().find_damage(partition.place().stored, offset);
  if (parts().relocation != nullptr && error == make_error_code(storage::StorageErrc::corrupt)) {
    if (const auto resume = parts().relocation->find_resume_offset(partition.place().stored, offset))
      cause += "; " + storage::advise_resuming(partition.topic().name, storage::QueueId{partition.place().index},
                                               *resume, partition.settings().cleaning.compacts);
  }
  broker::log(LogLevel::kError, "partition", "cannot read records: " + cause,
              {{"topic", partition.topic().name},
               {"partition", std::to_string(partition.place().index)},
               {"offset", std::to_string(offset.value)},
               {"file", damage ? damage->path : std::string("unknown")},
               {"position", damage ? std::to_string(damage->position) : std::string("unknown")},
               {"suppressed", std::to_string(*suppressed)}});
}

bool HostedStore::is_stuck_without_space() const {
  constexpr std::chrono::milliseconds kTwoRetries{2 * storage::kDiskFullRetryMs};
  return lacks_space_since_ && lane_.clock().now() - *lacks_space_since_ >= kTwoRetries;
}

LogPosition HostedStore::appended_end() const { return std::max(appended_, log().progress().written); }

LogFigures HostedStore::figures() const {
  const storage::Progress progress = log().progress();
  LogFigures taken{std::max(appended_, progress.written), progress, {}, appends_us_.counts()};
  if (threads_ != nullptr) taken.groups = threads_->group_counts();
  return taken;
}

void HostedStore::sync_by(Partition& partition, std::chrono::milliseconds interval) {
  std::unique_ptr<Deadline>& due = partition.sync_due();
  if (due == nullptr) due = std::make_unique<SyncDue>(partition);
  lane_.deadlines().add(*due, lane_.clock().now() + interval);
}

Result<LogPosition> HostedStore::trim(Partition& partition, Offset start) {
  // A follower may learn of its leader's trim before it learns of the commit.
  if (partition.settings().tiering != nullptr && partition.is_writable())
    protocol::check(start <= partition.log_start(), "a tiered leader commits its log start before it trims");
  if (partition.is_paused()) return make_error_code(storage::StorageErrc::not_yet);
  if (start <= partition.view().end) producer_keeper_.keep_below(partition, start);
  TRY(const LogPosition position, log().trim(partition.place().stored, start));
  if (position.value > 0)
    synced_queue_.push(
        {.position = position, .partition = &partition, .end = {}, .bytes = 0, .waiter = nullptr, .start_moved = true});
  tell_writer_soon();
  return position;
}

void HostedStore::start_moved(Partition& partition) {
  partition.changed();
  if (partition.replica() != nullptr) owner_.replication()->start_moved(partition);
}

void HostedStore::await(Durability durability, LogPosition position, AckWaiter& waiter) {
  AckQueue& queue = queue_of(durability);
  const storage::Progress progress = log().progress();
  const bool is_durable = (durability == Durability::kSynced ? progress.synced : progress.written) >= position;
  // Not before high watermarks have risen to there.
  if (is_durable && (queue.empty() || queue.front_position() > position)) return waiter.acknowledged(true);
  if (failed_) return waiter.acknowledged(false);
  queue.push({.position = std::max(position, queue.back_position()),
              .partition = nullptr,
              .end = {},
              .bytes = 0,
              .waiter = &waiter,
              .start_moved = false});
}

asio::awaitable<bool> HostedStore::reached(Durability durability, LogPosition position) {
  const storage::Progress progress = log().progress();
  if (failed_ || progress.failed) co_return false;
  if ((durability == Durability::kSynced ? progress.synced : progress.written) >= position) co_return true;
  SuspendedAck told(lane_.loop());
  await(durability, position, told);
  if (durability == Durability::kSynced) log().request_sync();
  tell_writer_soon();
  const bool has_reached = co_await told.wait();
  co_return has_reached;
}

asio::awaitable<Result<void>> HostedStore::committed(Partition& partition, storage::Offset end,
                                                     protocol::Instant deadline) {
  TimedCommitWait wait(lane_.loop());
  partition.await_commit(end, wait);
  lane_.deadlines().add(wait, deadline);
  co_await wait.wake.wait();
  if (wait.outcome) co_return wait.outcome;
  co_return protocol::ok();
}

void HostedStore::tell_writer_soon() {
  if (writer_told_soon_ || threads_ == nullptr) return;
  writer_told_soon_ = true;
  post_to(lane_.loop(), [this] {
    writer_told_soon_ = false;
    if (threads_ != nullptr) threads_->appended();
  });
}

void HostedStore::turn() {
  if (threads_ == nullptr || failed_) return;
  if (disk_.failed() || threads_->turn().has_error()) {
    fail();
    return;
  }
  const storage::Progress progress = log().progress();
  advance(written_queue_, progress.written);
  advance(synced_queue_, progress.synced);
  if (owner_.replication() != nullptr) owner_.replication()->progressed(*this);
  if (!progress.waits_for_space) lacks_space_since_.reset();
  if (progress.waits_for_space) {
    if (!lacks_space_since_) lacks_space_since_ = lane_.clock().now();
    written_queue_.report_full_disk();
    synced_queue_.report_full_disk();
  }
  owner_.retry_room_waiters();
  lane_.wake_moved();
  bury();
  if (on_growth_ && progress.written >= growth_position_) growth_position_ = on_growth_();
  LargeBlockPool::shared().release_idle(lane_.clock().now());
  producer_keeper_.turn(lane_.ages());
}

void HostedStore::advance(AckQueue& queue, LogPosition position) {
  AckQueue::Entry entry;
  while (queue.pop(position, entry)) handle(entry, true);
}

void HostedStore::handle(const AckQueue::Entry& entry, bool is_durable) {
  if (entry.waiter != nullptr) {
    entry.waiter->acknowledged(is_durable);
  } else if (entry.start_moved) {
    if (is_durable) start_moved(*entry.partition);
  } else if (is_durable) {
    entry.partition->raise_high_watermark(entry.end, entry.bytes);
  }
}

void HostedStore::fail() {
  if (failed_) return;
  failed_ = true;
  disk_.fail();
  if (this == &owner_.metadata_store()) owner_.lane_failed();
  if (lane_.failed())
    broker::log(LogLevel::kError, "storage", "a write or an fsync failed: nothing more is acknowledged");
  for (AckQueue* queue : {&written_queue_, &synced_queue_}) {
    AckQueue::Entry entry;
    while (queue->pop_any(entry)) handle(entry, false);
  }
  owner_.report_failure(*this);
}

void HostedStore::bury() {
  const auto passed = [&](const AckQueue& queue) {
    return queue.empty() || queue.front_position() > graves_.front().position;
  };
  while (!graves_.empty() && passed(written_queue_) && passed(synced_queue_)) graves_.pop_front();
}

}  // namespace braid::broker
