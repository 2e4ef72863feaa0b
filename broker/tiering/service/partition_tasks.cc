#include "broker/tiering/service/partition_tasks.h"

#include <algorithm>
#include <utility>

#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/runtime/spawn.h"
#include "broker/tiering/format/object_writer.h"
#include "broker/tiering/rules/bucket_tasks.h"
#include "broker/tiering/rules/limits.h"
#include "broker/tiering/rules/repair_tasks.h"
#include "broker/tiering/service/isolating_store.h"
#include "broker/tiering/service/log_comparison.h"
#include "protocol/base/check.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

/// What an upload's thread shares with the lane. A read that is still running when the task is cancelled keeps it
/// alive.
struct UploadChannel {
  explicit UploadChannel(std::shared_ptr<TieredPartition> of) : tiered(std::move(of)) {}

  const std::shared_ptr<TieredPartition> tiered;  // only the lane looks into it
  TaskControl control;
  protocol::Result<storage::ReadBatches> read;  // the lane's until it signals
};

boost::asio::awaitable<void> read_for_upload(std::shared_ptr<UploadChannel> channel, storage::ReadRequest request) {
  const Partition* const partition = channel->tiered->partition;
  protocol::Result<storage::ReadPlan> plan = make_error_code(PartitionErrc::not_leader);
  if (partition != nullptr) plan = partition->store().plan_read(*partition, request);
  if (plan.has_value()) {
    channel->read = co_await read_on_disk(partition->store(), *std::move(plan), storage::IoClass::kBackground);
  } else {
    channel->read = plan.error();
  }
  // After the epoch has ended, the log may hold other records at these offsets.
  const Partition* const still_led = channel->tiered->partition;
  if (still_led == nullptr) {
    channel->read = make_error_code(PartitionErrc::not_leader);
  } else if (channel->read.error() == make_error_code(storage::StorageErrc::corrupt)) {
    still_led->store().report_read_error(*still_led, request.from, channel->read.error());
  }
  channel->control.signal();
}

/// Uploads the objects of one update. It runs on the task's thread, and has the lane read the log.
struct LogUploader {
  TieringContext& context;
  std::shared_ptr<UploadChannel> channel;
  ObjectStore& store;
  ObjectContent content;

  /// Records that were relocated during a read are found by planning it again.
  protocol::Result<storage::ReadBatches> read(const storage::ReadRequest& request) const {
    protocol::Result<storage::ReadBatches> batches = read_once(request);
    if (batches.error() == make_error_code(storage::StorageErrc::stale_read)) return read_once(request);
    return batches;
  }

  protocol::Result<storage::ReadBatches> read_once(const storage::ReadRequest& request) const {
    if (channel->control.is_cancelled()) return make_error_code(PartitionErrc::not_leader);
    boost::asio::io_context& loop = context.lane.loop();
    post_to(loop, [&loop, shared = channel, request] { spawn(loop, read_for_upload(shared, request)); });
    if (!channel->control.wait_for_signal()) return make_error_code(PartitionErrc::not_leader);
    return std::move(channel->read);
  }

  ObjectResult<StoredObject> operator()(storage::Offset begin, const std::vector<SpanningTransaction>& open,
                                        const std::function<std::string(const ObjectSummary&)>& key_of) {
    content.begin = begin;
    content.open = open;
    const auto writer = ObjectWriter::measure(content, [this](const auto& request) { return read(request); });
    if (writer.has_error()) return ObjectError{ObjectErrorCause::kSource, {}, writer.error().message};
    ObjectWriter& object = **writer;
    const std::string key = key_of(object.summary());
    while (true) {
      const std::chrono::milliseconds wait = context.throttle.admit(object.size_bytes(), context.lane.clock().now());
      if (wait.count() == 0) break;
      if (!channel->control.sleep(wait)) return cancelled_task_error(key);
    }
    TRY_DO(store.put(key, object));
    return StoredObject{object.summary(), object.index().open};
  }
};

/// What a single broker has uploaded is in its log, unless it runs on a backup or has lost a directory.
ObjectResult<bool> is_from_another_log(const LogUploader& uploader, const std::string& folder, const UploadId& upload,
                                       storage::Offset begin) {
  if (upload.writer == uploader.context.writer) return false;
  const ManifestLoader load = caching_manifest_loader(uploader.store);
  TRY(const ManifestTree tree, open_manifest_tree(folder, upload, load));
  for (const SpanningTransaction& open : tree.root->spanning) {
    if (open.is_committed &&
        std::ranges::count(uploader.content.aborted, open.first, &storage::AbortedTransaction::first) > 0)
      return true;
  }
  const storage::Offset last{tree.root->end.value - 1};
  if (last < std::max(begin, tree.root->start)) return false;
  const protocol::Result<storage::ReadBatches> local = uploader.read({last, tree.root->end, 1});
  if (local.error() == make_error_code(storage::StorageErrc::offset_out_of_range)) return true;
  if (local.has_error()) return ObjectError{ObjectErrorCause::kSource, {}, local.error().message()};
  if (local->batches.empty()) return true;
  TRY(const bool is_same, has_same_batch(uploader.store, tree, last, local->batches.front()));
  return !is_same;
}

ObjectContent content_of_upload(const Partition& partition, const UpdatePlan& plan) {
  protocol::check(plan.begin == plan.end || plan.end <= partition.last_stable_offset(),
                  "only records below the last stable offset are uploaded");
  const std::span<const storage::EpochStart> epochs = partition.view().epochs;
  return {.begin = plan.begin,
          .end = plan.end,
          .bytes_max = static_cast<std::uint64_t>(plan.object_bytes),
          .epochs = {epochs.begin(), epochs.end()},
          .aborted = partition.producers().find_aborted(plan.begin, plan.end)};
}

/// Returns whether the records below the high watermark are fsynced.
boost::asio::awaitable<bool> sync_for_upload(LaneServices& lane, const Partition& partition) {
  const bool acknowledges_synced = partition.durability() == storage::Durability::kSynced;
  StorePositions appended;
  appended.add(partition.store(), partition.store().appended_end());
  const protocol::Result<void> synced = co_await appended.synced_unless_full(lane);
  // On a full disk, later appends wait for the space that this upload will free.
  co_return synced.has_value() ||
      (acknowledges_synced && synced.error() == make_error_code(storage::StorageErrc::disk_full));
}

void note_task_failure(TieringContext& context, TieredPartition& tiered, const ObjectError& error, bool is_update) {
  tiered.machine.failed(context.now_ms());
  if (tiered.partition == nullptr || error.cause == ObjectErrorCause::kCancelled) return;
  // The TaskStore has reported the errors of the store. One that ends an update concerns this partition too.
  if (is_store_error(error) && !is_update) return;
  for (RemoteWriteCounters* const counters : {&context.counters, tiered.counters.get()})
    if (!is_store_error(error)) ++(is_update ? counters->copy_errors : counters->delete_errors);
  if (std::exchange(tiered.problem, error.message) == error.message) return;
  if (const auto suppressed = context.partition_error_rate.admit(context.lane.clock().now()))
    log(error.cause == ObjectErrorCause::kSource ? LogLevel::kWarning : LogLevel::kError, "tiering",
        is_update ? "cannot update the remote log of a partition; retrying" : "cannot delete remote objects; retrying",
        {{"topic", tiered.partition->topic().name},
         {"partition", std::to_string(tiered.index)},
         {"error", error.message},
         {"suppressed", std::to_string(*suppressed)}});
}

}  // namespace

boost::asio::awaitable<void> run_update_task(TieringContext& context, std::shared_ptr<TieredPartition> tiered,
                                             UpdatePlan plan, std::string folder) {
  const auto channel = std::make_shared<UploadChannel>(tiered);
  TaskStore store = context.task_store(channel->control, StoreActivity::kUpload, tiered->counters.get());
  LogUploader uploader{context, channel, store, content_of_upload(*tiered->partition, plan)};
  BucketPlace place{store, std::move(folder), context.metadata.image()->tiering->writers};
  if (!context.metadata.clustered())
    place.has_records_of_another_log = [&](const UploadId& other) -> ObjectResult<bool> {
      ObjectResult<bool> judged = is_from_another_log(uploader, place.folder, other, plan.begin);
      const bool is_unreadable =
          judged.has_error() && (judged.error().not_found() || judged.error().cause == ObjectErrorCause::kDamaged);
      return is_unreadable ? ObjectResult<bool>(false) : judged;
    };
  tiered->task = &channel->control;
  tiered->may_leave_objects = true;
  bool is_synced = true;
  if (plan.begin < plan.end) is_synced = co_await sync_for_upload(context.lane, *tiered->partition);

  const UploadId upload{plan.before.manifest.sequence + 1, tiered->epoch, context.writer, random_tiering_number(),
                        context.wall_ms()};
  const protocol::Instant deadline = context.lane.clock().now() + std::chrono::milliseconds(kUploadDurationMsMax);
  ObjectResult<UpdateResult> result = ObjectError{ObjectErrorCause::kSource, {}, "the local log cannot be fsynced"};
  const TieringContext::Work work = [&] {
    const auto uploader_up_to = [&uploader](storage::Offset end) -> ObjectUploader {
      uploader.content.end = end;
      return std::ref(uploader);
    };
    const auto has_time = [&] { return context.lane.clock().now() < deadline; };
    result = plan.lost ? run_repair(place, plan, upload, uploader_up_to)
                       : run_update(place, plan, upload, std::ref(uploader), has_time);
  };
  if (is_synced) co_await context.run(channel->control, work);
  tiered->task = nullptr;
  if (result.has_error() && channel->control.is_cancelled()) co_return tiered->machine.failed(context.now_ms());
  if (result.has_error() && !plan.lost && is_object_loss(result.error())) tiered->machine.check_all();
  if (result.has_error()) co_return note_task_failure(context, *tiered, result.error(), true);
  tiered->suspects = std::move(result->suspects);
  if (!tiered->suspects.empty()) co_return tiered->machine.failed(context.now_ms());
  tiered->machine.updated(std::move(result->update), std::move(result->manifest));
}

boost::asio::awaitable<void> run_sweep_task(TieringContext& context, std::shared_ptr<TieredPartition> tiered,
                                            RemotePartition state, std::string folder) {
  TaskControl control;
  TaskStore store = context.task_store(control, StoreActivity::kDelete, tiered->counters.get());
  const BucketPlace place{
      store, std::move(folder), context.metadata.image()->tiering->writers, {}, tiered->machine.first_commit()};
  ObjectResult<SweepResult> result;
  const TieringContext::Work work = [&] { result = run_sweep(place, state); };
  tiered->task = &control;
  co_await context.run(control, work);
  tiered->task = nullptr;
  if (result.has_error()) co_return note_task_failure(context, *tiered, result.error(), false);
  context.health.succeeded(StoreActivity::kDelete);
  tiered->suspects = std::move(result->suspects);
  if (!tiered->suspects.empty()) co_return tiered->machine.failed(context.now_ms());
  tiered->machine.swept(result->range, result->listed_objects, context.now_ms());
}

boost::asio::awaitable<void> run_expiry_task(TieringContext& context, std::shared_ptr<TieredPartition> tiered,
                                             UpdatePlan plan, std::string folder) {
  TaskControl control;
  TaskStore store = context.task_store(control, StoreActivity::kDelete, tiered->counters.get());
  const BucketPlace place{store, std::move(folder), context.metadata.image()->tiering->writers};
  ObjectResult<storage::Offset> result;
  const TieringContext::Work work = [&] { result = run_expiry(place, plan); };
  tiered->task = &control;
  co_await context.run(control, work);
  tiered->task = nullptr;
  if (result.has_error()) co_return note_task_failure(context, *tiered, result.error(), false);
  tiered->machine.expired(*result);
}

boost::asio::awaitable<void> run_check_task(TieringContext& context, std::shared_ptr<TieredPartition> tiered,
                                            CheckPlan plan, std::string folder,
                                            std::shared_ptr<ExpiryApprovals> approvals) {
  TaskControl control;
  TaskStore store = context.task_store(control, StoreActivity::kDelete, tiered->counters.get());
  IsolatingStore isolating(store, context.lane.clock(), std::chrono::milliseconds(0));
  const BucketPlace place{
      plan.replaces_unreadable ? static_cast<ObjectStore&>(isolating) : store, std::move(folder), {}};
  if (!context.config().verifies_records) plan.verified_end = plan.state.end;
  const protocol::Instant deadline = context.lane.clock().now() + std::chrono::milliseconds(kUploadDurationMsMax);
  ObjectResult<CheckResult> result;
  const TieringContext::Work work = [&] {
    result = run_check(place, plan, [&] { return context.lane.clock().now() < deadline; });
  };
  tiered->task = &control;
  co_await context.run(control, work);
  tiered->task = nullptr;
  if (result.has_error()) co_return note_task_failure(context, *tiered, result.error(), false);
  tiered->machine.checked(plan, *result);
  if (tiered->partition == nullptr) co_return;
  const protocol::Instant now = context.lane.clock().now();
  if (approvals != nullptr && result->readable_end > plan.begin)
    approvals->approve({tiered->topic, tiered->index}, result->readable_end, now);
  if (!result->lost || !tiered->problem.empty()) co_return;
  if (const auto suppressed = context.loss_rate.admit(now))
    log(LogLevel::kError, "tiering", "the bucket has lost uploaded data; the local records are kept and uploaded again",
        {{"topic", tiered->partition->topic().name},
         {"partition", std::to_string(tiered->index)},
         {"error", result->loss},
         {"suppressed", std::to_string(*suppressed)}});
}

}  // namespace braid::broker
