#include "broker/tiering/service/tiered_partitions.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/directories/directory_set.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/pacer.h"
#include "broker/runtime/spawn.h"
#include "broker/tiering/rules/limits.h"
#include "broker/tiering/service/limits.h"
#include "broker/tiering/service/spanning_markers.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

const RemotePartition& remote_or_default(const TopicSettings& settings, std::int32_t index) {
  static const RemotePartition kNothingCommitted;
  const RemotePartition* const state = settings.remote != nullptr ? settings.remote->find(index) : nullptr;
  return state != nullptr ? *state : kNothingCommitted;
}

protocol::Uuid generation_of(const TopicImage& topic) {
  return topic.settings->remote != nullptr ? topic.settings->remote->generation : protocol::Uuid{};
}

std::vector<storage::Span> local_spans_of(const Partition& partition) {
  if (storage::RelocatingStore* const store = partition.store().parts().relocation)
    return store->table().spans(partition.place().stored);
  const storage::PartitionView view = partition.view();
  return {{.begin = view.start, .end = view.end, .bytes = view.size_bytes, .timestamp_max = -1}};
}

TieringMachine::Task observe_partition(TieredPartition& tiered, const TieringFacts& facts) {
  return tiered.machine.observe(facts, [&] {
    // The machine measures how long records have waited on the monotonic clock.
    std::vector<storage::Span> spans = local_spans_of(*tiered.partition);
    for (storage::Span& span : spans) {
      if (span.timestamp_max < 0) continue;
      const std::int64_t age_ms = std::max<std::int64_t>(facts.ages.now_ms() - span.timestamp_max, 0);
      span.timestamp_max = std::max<std::int64_t>(facts.now_ms - age_ms, 0);
    }
    return spans;
  });
}

/// After this wait an upload is due, however few bytes there are.
std::int64_t longest_upload_wait_ms(const TieringSettings& settings) {
  const auto limit = [](std::int64_t milliseconds) { return milliseconds < 0 ? INT64_MAX : milliseconds; };
  const std::int64_t postponed_ms = settings.copy_lag_bytes == 0 ? 0 : limit(settings.copy_lag_ms);
  return std::min(std::max(settings.upload_ms, postponed_ms), limit(settings.local_retention_ms));
}

void report_tier_gap(TieredPartition& tiered, const RemotePartition& remote) {
  if (std::exchange(tiered.has_reported_gap, has_gap(remote)) || !has_gap(remote)) return;
  log(LogLevel::kError, "tiering",
      "some records are in neither the bucket nor the local log, so nothing of this partition is deleted from the "
      "bucket. Delete the records below the gap's end to continue",
      {{"topic", tiered.partition->topic().name},
       {"partition", std::to_string(tiered.index)},
       {"gap_end_offset", std::to_string(remote.gap_end.value)}});
}

}  // namespace

void TieredPartitions::start() {
  context_.registry.add_listener(*this);
  spawn(context_.lane.loop(), run());
}

void TieredPartitions::metadata_changed(const MetadataChange& change) {
  if (sleeps_ && change.after.tiered.size() > 0) work_.fire();
  const bool is_adopted = change.before.tiering->store.marked_by != 0 && change.after.tiering->store.marked_by == 0;
  for (auto next = topics_.begin(); is_adopted && next != topics_.end(); ++next) {
    for (const Pointer& tiered : next->second.partitions)
      if (tiered != nullptr) tiered->machine.check_all();
  }
  for (const auto& [before, after] : change.topics) {
    if (before == nullptr || before->settings->remote == nullptr) continue;
    const bool has_ended = after == nullptr || generation_of(*after) != generation_of(*before);
    if (const auto found = topics_.find(before->id); has_ended && found != topics_.end())
      for (Pointer& tiered : found->second.partitions) retire(tiered);
    if (after == nullptr || after->settings->remote == before->settings->remote) continue;
    const auto announce_start = [this, id = after->id](std::int32_t index) {
      if (Partition* const partition = context_.registry.find(id, index)) partition->changed();
    };
    if (has_ended) {
      for (const auto& state : before->settings->remote->partitions) announce_start(state->index);
    }
    if (after->settings->remote == nullptr) continue;
    after->settings->remote->partitions.for_each_change(
        before->settings->remote->partitions, [&](const RemotePartition* old, const RemotePartition* state) {
          if (state != nullptr && state->start != (old != nullptr ? old->start : storage::Offset{0}))
            announce_start(state->index);
        });
  }
}

// The markers should precede the first write of any client, so they do not wait for the next round.
void TieredPartitions::leadership_gained(Partition& partition) {
  if (partition.settings().tiering == nullptr) return;
  if (sleeps_) work_.fire();
  if (partition.remote() == nullptr || partition.remote()->spanning.empty()) return;
  post_to(context_.lane.loop(), [this, id = partition.topic().id, index = partition.place().index] {
    Partition* const gained = context_.registry.find(id, index);
    if (gained != nullptr && gained->is_writable()) write_spanning_markers(*gained, context_.lane.clock().wall_now());
  });
}

void TieredPartitions::leadership_lost(Partition& partition) {
  const auto found = topics_.find(partition.topic().id);
  const auto index = static_cast<std::size_t>(partition.place().index);
  if (found != topics_.end() && index < found->second.partitions.size()) retire(found->second.partitions[index]);
}

void TieredPartitions::retire(Pointer& tiered) {
  if (tiered == nullptr) return;
  if (tiered->task != nullptr) tiered->task->cancel();
  if (tiered->may_leave_objects && abandoned_.size() < kTieringReportsMax)
    abandoned_[tiered->generation] = {tiered->topic, tiered->generation, INT64_MAX};
  std::exchange(tiered->partition, nullptr)->retention_floors().reset(RetentionHolder::kTiering);
  to_commit_.erase(tiered);
  tiered = nullptr;
}

boost::asio::awaitable<void> TieredPartitions::run() {
  while (!context_.lane.failed()) {
    if (context_.lane.clock().now() >= commit_at_) co_await commit();
    for (const storage::DeletionLog::Line& line : deletions_.take_lines(context_.now_ms()))
      log(LogLevel::kInfo, "tiering", line.text);
    const std::int64_t hosted = co_await scan();
    // An error ends with the next success, or when nothing is left to try.
    if (updates_.running == 0 && !has_failed_update_) context_.health.forget(StoreActivity::kUpload);
    if (!has_failed_deletion_ && context_.metadata.image()->tiering->ended.size() == 0)
      context_.health.forget(StoreActivity::kDelete);
    if (hosted > 0 || !abandoned_.empty() || updates_.running > 0) {
      const std::int64_t interval_ms = std::max(kTieringTickMs, hosted / kScannedPartitionsPerMs);
      co_await pause(std::min(context_.config().task_interval_ms, interval_ms));
      continue;
    }
    image_ = nullptr;
    static_cast<void>(co_await work_.wait());
  }
}

boost::asio::awaitable<void> TieredPartitions::pause(std::int64_t interval_ms) {
  for (; interval_ms > kTieringTickMs; interval_ms -= kTieringTickMs) {
    co_await delay(std::chrono::milliseconds(kTieringTickMs));
    if (context_.lane.clock().now() < commit_at_ || to_commit_.empty()) continue;
    co_await commit();
    image_ = co_await context_.durable_image();  // queued tasks must plan with the committed states
  }
  co_await delay(std::chrono::milliseconds(interval_ms));
}

void TieredPartitions::decide(TieringDecision& decision, TieredPartition& tiered) const {
  const TopicImage* const topic = decision.find_led(tiered.topic, tiered.index, tiered.epoch);
  if (tiered.partition == nullptr || topic == nullptr || generation_of(*topic) != tiered.generation) return;
  if (tiered.generation.unset()) decision.begin_generation(*topic);
  decision.confirm_suspects({tiered.topic, tiered.generation}, tiered.index, tiered.suspects);
  RemotePartition state = decision.state(*topic, tiered.index);
  const storage::Offset start = std::max(state.start, tiered.partition->log_start());
  if (tiered.machine.awaits_commit()) state = tiered.machine.decide(state, *topic->settings->tiering).value_or(state);
  if (state.start > start) tiered.expired = {start, state.start};
  if (const storage::Offset wanted = tiered.partition->requested_start(); wanted > tiered.partition->log_start())
    state = with_start(std::move(state), wanted);
  decision.set_state(*topic, std::move(state));
}

// After a timeout everything is decided again, on metadata that shows whether the first attempt took effect.
boost::asio::awaitable<void> TieredPartitions::commit() {
  if (to_commit_.empty() && abandoned_.empty()) co_return;
  const std::int64_t interval_ms = std::min(context_.config().task_interval_ms, kTieringCommitIntervalMsMax);
  commit_at_ = context_.lane.clock().now() + std::chrono::milliseconds(interval_ms);
  std::vector<Pointer> waiting(to_commit_.begin(), to_commit_.end());
  std::ranges::stable_sort(waiting, {}, [](const Pointer& each) { return each->waits_for_commit_since; });
  std::span<const Pointer> rest = waiting;
  bool is_committed = co_await commit_some(rest);
  while (is_committed && !rest.empty()) {
    co_await yield_to(context_.lane.loop());
    is_committed = co_await commit_some(rest);
  }
}

boost::asio::awaitable<bool> TieredPartitions::commit_some(std::span<const Pointer>& waiting) {
  const auto abandoned = std::exchange(abandoned_, {});
  std::vector<std::pair<Pointer, bool>> decided;  // with whether its task was part of the decision
  const std::function<void(TieringDecision&)> decide_all = [&](TieringDecision& decision) {
    decided.clear();
    for (const auto& entry : abandoned) decision.purge_again(entry.second);
    for (auto next = waiting.begin(); next != waiting.end() && decision.bytes() < kTieringCommitBytesMax; ++next) {
      decide(decision, **next);
      decided.emplace_back(*next, (*next)->machine.awaits_commit());
    }
  };
  const protocol::Result<void> committed = co_await context_.commit(decide_all);
  if (committed.has_error()) {
    abandoned_.insert(abandoned.begin(), abandoned.end());
    co_return false;
  }
  waiting = waiting.subspan(decided.size());
  for (const auto& [tiered, had_task] : decided) {
    if (tiered->partition == nullptr) continue;
    to_commit_.erase(tiered);
    tiered->suspects.clear();
    if (had_task) finish_commit(*tiered);
  }
  co_return true;
}

void TieredPartitions::finish_commit(TieredPartition& tiered) {
  const RemotePartition& latest = remote_or_default(tiered.partition->settings(), tiered.index);
  tiered.may_leave_objects = false;
  tiered.machine.commit_finished(latest);
  const auto [begin, end] = std::exchange(tiered.expired, {});
  const storage::RetentionLimits& limits = tiered.retention.limits;
  if (begin < end && end <= latest.start && limits.deletes())
    deletions_.note_remote(tiered.partition->topic().name, storage::QueueId{tiered.index}, {begin, end}, limits.ms,
                           limits.bytes);
}

void TieredPartitions::sample_disks() {
  disks_.assign(context_.registry.stores().all().size(), {});
  for (const Directory& directory : context_.directories.all()) {
    const LogCleaner* const cleaner = directory.cleaner();
    if (cleaner == nullptr) continue;
    const auto status = cleaner->status();
    disks_[directory.entry().store->index()] = {.is_nearly_full = cleaner->disk_is_nearly_full(),
                                                .holds_retention = cleaner->is_holding(),
                                                .is_full = directory.is_in_state(DiskState::kFull),
                                                .approvals = cleaner->approvals(),
                                                .grace_left_ms = status->grace_left_ms};
  }
}

boost::asio::awaitable<std::int64_t> TieredPartitions::scan() {
  sleeps_ = true;  // whatever changes from here on is seen by another round
  has_failed_update_ = has_failed_deletion_ = false;
  if (topics_.empty() && context_.metadata.image()->tiered.size() == 0) co_return 0;
  const auto image = co_await context_.durable_image();
  if (image == nullptr) co_return 0;
  image_ = image;
  sample_disks();
  Pacer pacer;
  for (auto next = topics_.begin(); next != topics_.end();) {
    if (pacer.due()) co_await pacer.yield();
    const TopicImage* const topic = image->find(next->first);
    const bool is_tiered = topic != nullptr && topic->settings->tiering != nullptr;
    if (!is_tiered) std::ranges::for_each(next->second.partitions, [this](Pointer& each) { retire(each); });
    next = is_tiered ? std::next(next) : topics_.erase(next);
  }
  std::int64_t hosted = 0;
  for (const auto& topic : image->tiered) {
    Topic& known = topics_[topic->id];
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      if (pacer.due(2)) co_await pacer.yield();
      Partition* const partition = context_.registry.find(topic->id, index);
      if (partition == nullptr) continue;
      ++hosted;
      if (!partition->is_writable()) {
        if (check_ != nullptr && check_->allows_changes(*image))
          followers_.observe(*partition, disk_of(*partition).approvals);
        continue;
      }
      announce_expiry(known, *topic, *partition);
      // The metadata may have moved on while this round waited.
      const RemoteTopic* const latest = partition->settings().remote.get();
      if ((latest != nullptr ? latest->generation : protocol::Uuid{}) == generation_of(*topic))
        visit(*topic, follow(known, *topic, *partition));
    }
  }
  start_tasks(updates_);
  start_tasks(sweeps_);
  sleeps_ = hosted == 0;
  co_return hosted;
}

TieredPartitions::Pointer& TieredPartitions::follow(Topic& topic, const TopicImage& image, Partition& partition) {
  topic.partitions.resize(static_cast<std::size_t>(image.partition_count));
  Pointer& tiered = topic.partitions[static_cast<std::size_t>(partition.place().index)];
  if (tiered == nullptr)
    tiered = std::make_shared<TieredPartition>(TieredPartition{.partition = &partition,
                                                               .topic = image.id,
                                                               .index = partition.place().index,
                                                               .epoch = partition.leader_epoch(),
                                                               .counters = topic.counters,
                                                               .machine = TieringMachine(context_.config().backoff())});
  tiered->generation = generation_of(image);  // the end of a generation has retired it
  return tiered;
}

TieringFacts TieredPartitions::facts_of(const TopicImage& topic, const Partition& partition) const {
  const TopicSettings& settings = *topic.settings;
  const storage::PartitionView view = partition.view();
  const Disk disk = disk_of(partition);
  TieringFacts facts{.remote = remote_or_default(settings, partition.place().index),
                     .settings = *settings.tiering,
                     .retention = {disk.holds_retention ? storage::RetentionLimits{} : settings.cleaning.retention},
                     .local_start = view.start,
                     .stable_end = partition.last_stable_offset(),
                     .end = view.end,
                     .appended_bytes = partition.appended_bytes(),
                     .disk_is_nearly_full = disk.is_nearly_full,
                     .now_ms = context_.now_ms(),
                     .disk_is_full = disk.is_full,
                     .ages = context_.lane.ages()};
  if (!disk.is_nearly_full && !disk.is_full) facts.retention.step = storage::retention_step(settings.cleaning);
  if (disk.approvals == nullptr) return facts;
  const ExpiryApprovals::Key key(topic.id, partition.place().index);
  facts.expiring_end = disk.approvals->requested_end(key);
  facts.approved_end = disk.approvals->approved_end(key).value_or(storage::Offset{0});
  return facts;
}

TieredPartitions::Disk TieredPartitions::disk_of(const Partition& partition) const {
  const std::size_t store = partition.store().index();
  return store < disks_.size() ? disks_[store] : Disk{.holds_retention = true};
}

void TieredPartitions::announce_expiry(Topic& topic, const TopicImage& image, const Partition& partition) const {
  const std::int64_t left_ms = disk_of(partition).grace_left_ms;
  if (left_ms <= 0 && context_.lane.ages().gap_ms() == 0 && !context_.directories.is_holding())
    topic.has_announced_expiry = false;
  if (left_ms <= 0 || topic.has_announced_expiry) return;
  const RemotePartition& remote = remote_or_default(*image.settings, partition.place().index);
  const storage::RetentionLimits& limits = image.settings->cleaning.retention;
  if (!remote.has_records() || limits.ms < (disk_of(partition).holds_retention ? 0 : left_ms) ||
      storage::later_by(remote.totals.oldest_age_from_ms, limits.ms) >= storage::later_by(context_.wall_ms(), left_ms))
    return;
  topic.has_announced_expiry = true;
  log(LogLevel::kWarning, "tiering",
      "topic " + image.name +
          " will lose records when the grace period ends (retention.ms=" + std::to_string(limits.ms) + ")");
}

void TieredPartitions::visit(const TopicImage& topic, const Pointer& tiered) {
  Partition& partition = *tiered->partition;
  protocol::check(partition.leader_epoch() == tiered->epoch, "tiering state does not outlive its leader epoch");
  // A later remote state can arrive within a leader epoch, when metadata is restored or uploads are adopted.
  if (!tiered->has_markers ||
      (partition.remote() != nullptr && partition.last_stable_offset() < partition.remote()->end))
    tiered->has_markers = write_spanning_markers(partition, context_.lane.clock().wall_now());
  const TieringFacts facts = facts_of(topic, partition);
  partition.retention_floors().set(RetentionHolder::kTiering, local_deletion_end(&facts.remote, facts.settings));
  report_tier_gap(*tiered, facts.remote);
  const storage::Offset start = std::min({facts.remote.start, partition.log_start(), partition.high_watermark()});
  if (start > facts.local_start) static_cast<void>(partition.store().trim(partition, start));  // or in the next round
  if (facts.settings.copy_disabled && tiered->task != nullptr && tiered->machine.is_uploading()) tiered->task->cancel();

  const Task task = observe_partition(*tiered, facts);
  const bool needs_generation = task != Task::kNone && tiered->generation.unset();
  const bool needs_start = partition.requested_start() > std::max(facts.remote.start, partition.log_start());
  if (needs_generation || needs_start || tiered->machine.awaits_commit()) await_commit(tiered);
  if (!tiered->machine.has_failed_update() && !tiered->machine.has_failed_deletion()) tiered->problem.clear();
  has_failed_update_ = has_failed_update_ || tiered->machine.has_failed_update();
  has_failed_deletion_ = has_failed_deletion_ || tiered->machine.has_failed_deletion();
  if (task == Task::kNone || needs_generation || std::exchange(tiered->is_queued, true)) return;
  queue_of(task).waiting.push_back(tiered);
}

void TieredPartitions::await_commit(const Pointer& tiered) {
  if (to_commit_.insert(tiered).second) tiered->waits_for_commit_since = context_.lane.clock().now();
}

void TieredPartitions::start_tasks(TaskQueue& queue) {
  const std::size_t running_max = &queue == &updates_ ? context_.config().uploads_max : context_.config().sweeps_max;
  const bool is_allowed = image_ != nullptr && check_ != nullptr && check_->allows_changes(*image_);
  while (!queue.waiting.empty() && (queue.running < running_max || !is_allowed)) {
    const Pointer tiered = std::move(queue.waiting.front());
    queue.waiting.pop_front();
    tiered->is_queued = false;
    const TopicImage* const topic = is_allowed ? image_->find(tiered->topic) : nullptr;
    if (tiered->partition == nullptr || topic == nullptr || generation_of(*topic) != tiered->generation) continue;
    const TieringFacts facts = facts_of(*topic, *tiered->partition);
    const Task task = observe_partition(*tiered, facts);
    if (task == Task::kNone || &queue_of(task) != &queue) continue;
    std::string folder = partition_folder(topic->settings->remote->folder, tiered->index);
    ++queue.running;
    Job finished = [this, tiered, &queue] {
      --queue.running;
      if (tiered->partition != nullptr && (tiered->machine.awaits_commit() || !tiered->suspects.empty()))
        await_commit(tiered);
      start_tasks(queue);
    };
    spawn(context_.lane.loop(), begin_task(task, tiered, facts, std::move(folder)), std::move(finished));
  }
}

// This is no coroutine: the machine begins the task at once.
boost::asio::awaitable<void> TieredPartitions::begin_task(Task task, const Pointer& tiered, const TieringFacts& facts,
                                                          std::string folder) {
  TieringMachine& machine = tiered->machine;
  tiered->retention = facts.retention;
  if (task == Task::kSweep) return run_sweep_task(context_, tiered, machine.begin_sweep(facts), std::move(folder));
  if (task == Task::kExpire) return run_expiry_task(context_, tiered, machine.begin_expiry(facts), std::move(folder));
  if (task == Task::kCheck) {
    CheckPlan plan = machine.begin_check(facts);
    auto approvals = plan.is_complete ? nullptr : disk_of(*tiered->partition).approvals;
    return run_check_task(context_, tiered, std::move(plan), std::move(folder), std::move(approvals));
  }
  UpdatePlan plan = task == Task::kRepair ? machine.begin_repair(facts) : machine.begin_update(facts);
  plan.before.index = tiered->index;
  return run_update_task(context_, tiered, std::move(plan), std::move(folder));
}

std::optional<protocol::Uuid> TieredPartitions::add_to(TieringStatus& status,
                                                       std::optional<protocol::Uuid> after) const {
  const std::int64_t now_ms = context_.now_ms();
  Pacer pacer;
  for (auto next = after ? topics_.upper_bound(*after) : topics_.begin(); next != topics_.end(); ++next) {
    const auto& entry = *next;
    TieringStatus::Topic* sum = nullptr;
    for (const Pointer& tiered : entry.second.partitions) {
      if (tiered == nullptr || tiered->partition->settings().tiering == nullptr) continue;
      const Partition& partition = *tiered->partition;
      if (sum == nullptr) sum = &(status.topics[partition.topic().name] = {entry.second.counters->load()});
      const TieringSettings& settings = *partition.settings().tiering;
      const RemotePartition& remote = remote_or_default(partition.settings(), tiered->index);
      sum->remote_bytes += remote.totals.bytes;
      sum->remote_objects += remote.totals.objects;
      sum->undeleted_bytes += remote.unswept_bytes;
      sum->undeleted_objects += remote.unswept_objects;
      if (has_gap(remote) || !tiered->problem.empty()) ++sum->blocked_partitions;
      if (settings.copy_disabled) continue;
      const std::int64_t bytes = tiered->machine.backlog().bytes(partition.appended_bytes());
      sum->lag_bytes += bytes;
      sum->lag_objects += bytes / std::clamp(settings.upload_bytes, kUploadObjectBytesMin, kUploadObjectBytesMax);
      const std::int64_t waited_ms = std::max<std::int64_t>(tiered->machine.backlog().waited_ms(now_ms), 0);
      sum->lag_ms = std::max(sum->lag_ms, waited_ms);
      sum->overdue_ms = std::max(sum->overdue_ms, waited_ms - longest_upload_wait_ms(settings));
    }
    if (pacer.due(1 + entry.second.partitions.size())) return entry.first;
  }
  return std::nullopt;
}

}  // namespace braid::broker
