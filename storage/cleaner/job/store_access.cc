#include "storage/cleaner/job/store_access.h"

#include <algorithm>
#include <boost/system/errc.hpp>
#include <cerrno>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/survey/file_sums.h"
#include "storage/errors.h"
#include "storage/offsets/resume_advice.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {

namespace {

std::vector<Span> find_duplicates(const LayoutSpace& layout, const SurveyedPartition& partition,
                                  const ListedFiles& listed) {
  const RelocationEntry& entry = partition.entry;
  if (!partition.policy.relocates_scattered || entry.segments.empty()) return {};
  std::vector<Span> spans = layout.shared_spans(partition.id, entry.start, entry.boundary, listed);
  for (Span& span : spans) span = part_of(span, entry.start, entry.boundary);
  return spans;
}

/// Visits the batches of one read, and moves `from` past them.
Result<ScanStep> visit_batches(const ReadBatches& found, const StoreAccess::Visitor& visit, Offset& from) {
  if (found.batches.empty() && !found.limited)
    return make_error_code(StorageErrc::not_yet);  // appended, but not written yet
  for (const ByteView stored : found.batches) {
    const protocol::RecordBatch batch(stored);
    TRY(const ScanStep step, visit(batch));
    if (step == ScanStep::kStop) return step;
    from = Offset{batch.next_offset()};
  }
  return ScanStep::kContinue;
}

}  // namespace

bool is_shutdown(const boost::system::error_code& error) { return error == boost::system::errc::operation_canceled; }

Result<void> StoreAccess::update_shared_files(std::vector<SharedFile>& files) {
  LayoutSpace& layout = store_.layout();
  const std::vector<SharedFile> known = std::exchange(files, {});
  std::vector<SharedFile> current;
  TRY_DO(host_.on_lane([&] { current = layout.shared_files(); }));
  Result<void> outcome = protocol::ok();
  for (const SharedFile& file : current) {
    const auto before = std::ranges::lower_bound(known, file.position, {}, &SharedFile::position);
    const bool is_known = before != known.end() && before->position == file.position && !before->active &&
                          !punched_.contains(file.position);
    const Result<SharedFile> loaded = file.active ? file : is_known ? *before : layout.load(file);
    if (loaded.has_value()) {
      files.emplace_back(*loaded).living = file.living;
      if (!is_known && loaded->hole_bytes > 0) TRY_DO(host_.on_lane([&] { layout.note_holes(*loaded); }));
    } else if (!is_missing(loaded.error())) {  // a missing one has just been freed
      outcome = loaded.error();
    }
  }
  punched_.clear();
  return outcome;
}

Result<Survey> StoreAccess::survey(std::span<const SharedFile> files, std::span<const LogPosition> wanted) {
  std::vector<PartitionId> ids;
  TRY_DO(host_.on_lane([&] { ids = store_.layout().store().partitions(); }));
  listed_ = choose_listed_files(files, ids.size(), wanted, surveyed_spans_max_);
  // The sizes of duplicates need not be exact, and their number is not limited by that of the live spans.
  const ListedFiles newest = choose_listed_files(files, ids.size(), {}, surveyed_spans_max_);
  Survey all;
  all.reserve(std::min(ids.size(), partition_count_ + kSurveyedPerAllocation));
  bool follows_unwritten = false;
  const auto add = [&](std::size_t index) {
    if (!store_.layout().contains(ids[index])) return;
    const PartitionView view = store_.view(ids[index]);
    const bool is_unwritten = view.end.value == 0;
    if (std::exchange(follows_unwritten, is_unwritten) && is_unwritten && all.back().entry.key.topic == view.topic) {
      ++all.back().represented;
      return;
    }
    SurveyedPartition& partition = all.emplace_back();
    partition.id = ids[index];
    const PartitionKey key{view.topic, view.queue};
    partition.topic_name = view.name;
    partition.truncations = store_.table().truncations(partition.id);
    partition.undated_end = store_.changes().undated_end(partition.id);
    const bool is_catalog = partition.id == store_.catalog().partition();
    const auto cleanable = is_catalog ? std::nullopt : host_.cleanable(key);
    partition.internal = !cleanable;
    partition.is_immovable = !cleanable && !is_catalog && !host_.is_rewritable(key);
    refresh(partition);
    if (cleanable) {
      partition.policy = partition.configured = cleanable->policy;
      partition.stable_end = cleanable->stable_end;
      partition.high_watermark = std::max(cleanable->high_watermark, cleanable->stable_end);
      partition.retained_from = cleanable->retained_from;
      partition.applies_retention = cleanable->applies_retention;
      partition.has_local_limits = cleanable->has_local_limits;
      partition.frees_full_disk = cleanable->frees_full_disk;
      partition.duplicates = find_duplicates(store_.layout(), partition, newest);
    }
    counters_.surveyed_spans += std::ssize(partition.spans) + std::ssize(partition.duplicates);
  };
  // The survey grows between the lane's jobs, because moving it takes long.
  for (std::size_t begin = 0; begin < ids.size(); begin += kSurveyedPerAllocation) {
    const std::size_t count = std::min(ids.size() - begin, kSurveyedPerAllocation);
    if (all.capacity() < all.size() + count) all.reserve(std::min(ids.size(), 2 * (all.size() + count)));
    TRY_DO(visit_each(count, [&](std::size_t index) { add(begin + index); }));
  }
  partition_count_ = all.size();
  growing_count_ = static_cast<std::size_t>(std::ranges::count_if(all, [](const SurveyedPartition& partition) {
    return partition.entry.segments.empty() && partition.live_bytes() > kGrowingPartitionBytesMin;
  }));
  return all;
}

bool StoreAccess::exists(const SurveyedPartition& partition) const {
  return store_.layout().contains(partition.id) && store_.table().truncations(partition.id) == partition.truncations;
}

bool StoreAccess::is_current(const SurveyedPartition& partition) const {
  if (!exists(partition)) return false;
  const auto cleanable = host_.cleanable(partition.entry.key);
  return cleanable && cleanable->policy == partition.configured && cleanable->retained_from >= partition.retained_from;
}

void StoreAccess::refresh(SurveyedPartition& partition) const {
  partition.entry = store_.table().entry(partition.id);
  // Internal partitions are short, and sum_by_file() needs their share of each file.
  partition.spans =
      partition.internal ? store_.table().spans(partition.id) : store_.table().spans(partition.id, listed_);
}

Result<void> StoreAccess::refresh_if_current(SurveyedPartition& partition) {
  bool is_valid = false;
  TRY_DO(host_.on_lane([&] {
    is_valid = is_current(partition);
    if (is_valid) refresh(partition);
  }));
  return is_valid ? protocol::ok() : make_error_code(StorageErrc::stale_read);
}

Result<ReadBatches> StoreAccess::read(PartitionId partition, const ReadRequest& request) {
  Result<ReadPlan> plan = ReadPlan{};
  TRY_DO(host_.on_lane([&] { plan = store_.plan_read(partition, request); }));
  if (plan.has_error()) return plan.error();
  Result<ReadBatches> found = store_.read(*plan);
  if (found.has_error()) damage_ = store_.find_damage(partition, request.from);
  return found;
}

Result<void> StoreAccess::scan(const SurveyedPartition& partition, Offset from, Offset end, const Visitor& visit) {
  for (std::size_t bytes = kCleanerReadBytesMin; from < end; bytes = std::min(4 * bytes, kCleanerReadBytesMax)) {
    TRY(const ReadBatches found, read(partition.id, {from, end, bytes}));
    TRY(const ScanStep step, visit_batches(found, visit, from));
    if (step == ScanStep::kStop) break;
  }
  return protocol::ok();
}

Result<void> StoreAccess::advance_scans(std::vector<JointScan>& scans, std::string_view activity,
                                        std::size_t sweep_bytes) {
  const auto has_ended = [](const JointScan& each) { return each.from >= each.end; };
  std::erase_if(scans, has_ended);
  std::vector<ReadPlan> plans;
  std::vector<boost::system::error_code> refusals(scans.size());
  // A first batch may exceed its scan's limit. Scans that find the budget used up by those get their turn next time.
  ReadBudget budget{.bytes_left = sweep_bytes > 0 ? SIZE_MAX / 2 : kJointReadBytesMax,
                    .first_batch_bytes_max = kJointReadBytesMax,
                    .sweep_bytes = sweep_bytes};
  const auto plan_read = [&](std::size_t index) {
    const JointScan& each = scans[index];
    Result<ReadPlan> plan = make_error_code(StorageErrc::stale_read);
    if (exists(*each.partition)) plan = store_.plan_read(each.partition->id, {each.from, each.end, each.read_bytes});
    refusals[index] = plan.error();
    if (plan.has_value()) plans.push_back(*std::move(plan));
    budget.bytes_left += each.read_bytes;
  };
  TRY_DO(visit_each(scans.size(), plan_read));

  const ReadResults results = store_.read_many(plans, budget);
  auto result = results.begin();
  for (std::size_t index = 0; index < scans.size(); ++index) {
    JointScan& each = scans[index];
    const auto visit = [&] -> Result<ScanStep> {
      if (refusals[index]) return refusals[index];
      const Result<ReadBatches>& found = *result++;
      if (found.has_value()) {
        each.found_bytes = 0;
        for (const ByteView batch : found->batches) each.found_bytes += batch.size();
        return visit_batches(*found, each.visit, each.from);
      }
      damage_ = store_.find_damage(each.partition->id, each.from);
      return found.error();
    };
    const Result<ScanStep> step = visit();
    if (step.has_error() || *step == ScanStep::kStop) each.end = each.from;
    if (step.has_value()) continue;
    if (each.on_error) each.on_error(step.error());
    TRY_DO(contain(step.error(), activity, *each.partition));
  }
  std::erase_if(scans, has_ended);
  return protocol::ok();
}

Result<void> StoreAccess::complete_scans(std::vector<JointScan> scans, std::string_view activity) {
  std::vector<JointScan> active;
  for (auto next = scans.begin(); next != scans.end() || !active.empty();) {
    while (next != scans.end() && active.size() < kJointReadBytesMax / kCleanerReadBytesMin)
      active.push_back(std::move(*next++));
    const std::size_t share_bytes = std::min(kJointReadBytesMax / active.size(), kCleanerReadBytesMax);
    for (JointScan& each : active) each.read_bytes = std::clamp(4 * each.read_bytes, kCleanerReadBytesMin, share_bytes);
    TRY_DO(advance_scans(active, activity));
  }
  return protocol::ok();
}

Result<void> StoreAccess::visit_each(std::size_t count, const std::function<void(std::size_t)>& visit) {
  return change_each(count, [&](std::size_t index) {
    visit(index);
    return LogPosition{0};
  });
}

Result<void> StoreAccess::change_each(std::size_t count,
                                      const std::function<Result<LogPosition>(std::size_t)>& change) {
  std::size_t next = 0;
  for (int polls = 0; next < count;) {
    Result<LogPosition> outcome = LogPosition{0};
    const auto job = [&] {
      for (const std::size_t end = std::min(count, next + kCleanedPerLaneJob); next < end; ++next) {
        outcome = change(next);
        if (outcome.has_error()) return;
      }
    };
    TRY_DO(host_.on_lane(job));
    if (outcome.has_value()) continue;
    if (outcome.error() != make_error_code(StorageErrc::not_yet) || ++polls > kCleanerPollsMax) return outcome.error();
    TRY_DO(host_.pause(kCleanerPollMs));
  }
  return protocol::ok();
}

Result<void> StoreAccess::sync() {
  LogPosition end;
  const auto request = [&] {
    end = store_.changes().end();
    store_.request_sync();
  };
  TRY_DO(host_.on_lane(request));
  for (int polls = 0; store_.progress().synced < end; ++polls) {
    if (store_.progress().failed) return make_error_code(StorageErrc::failed);
    if (polls > kCleanerPollsMax) return file_error(ETIMEDOUT);
    TRY_DO(host_.pause(kCleanerPollMs));
  }
  return protocol::ok();
}

DiskPressure StoreAccess::disk_pressure() {
  const auto space = store_.relocated_files().file_system().space();
  if (space.has_error() || space->total_bytes == 0) return {};  // some file systems do not say
  const auto bounded = [](std::uint64_t bytes) {
    return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, INT64_MAX / 2));
  };
  return {.eager = space->available_bytes < space->total_bytes / 100 * (100 - kEagerDiskPercent),
          .available_bytes = bounded(space->available_bytes),
          .total_bytes = bounded(space->total_bytes),
          .total_inodes = space->total_inodes,
          .available_inodes = space->available_inodes,
          .lacks_inodes = is_short_of_inodes(*space, growing_count_),
          .has_inexact_blocks = space->has_inexact_blocks};
}

void StoreAccess::configure(const CleanerSettings& settings) {
  const DiskPressure disk = disk_pressure();
  range_bytes_ = std::min(std::max(disk.total_bytes / kRangesPerDisk, kRangeBytesMin), settings.range_bytes_max);
  memory_bytes_ = settings.range_bytes_max;
  surveyed_spans_max_ = settings.surveyed_spans_max;
  const double bytes_per_second = disk.eager ? 0 : settings.bytes_per_second_max;
  if (std::exchange(bytes_per_second_, bytes_per_second) != bytes_per_second) owed_ms_ = 0;
}

void StoreAccess::begin_step() {
  step_bytes_ = 0;
  step_end_ = clock_.now() + std::chrono::milliseconds(kCleanerStepMs);
}

void StoreAccess::spend(std::size_t bytes) {
  step_bytes_ += static_cast<std::int64_t>(bytes);
  if (bytes_per_second_ > 0) owed_ms_ += 1000 * static_cast<double>(bytes) / std::max(bytes_per_second_, 1.0);
}

// Copied bytes count twice: they are read and written.
bool StoreAccess::step_is_over() const {
  return step_bytes_ >= 2 * range_bytes_ || owed_ms_ >= kCleanerStepMs || clock_.now() >= step_end_;
}

bool StoreAccess::is_throttled() const { return owed_ms_ >= kCleanerTickMsMin; }

Result<void> StoreAccess::pause_for_throttle() {
  owed_ms_ -= kCleanerTickMsMin;
  return host_.pause(kCleanerTickMsMin);
}

// Compaction replaces whole segments, so their size decides how much free space it needs.
RelocatedWriter StoreAccess::open_writer(const SurveyedPartition& partition, const RelocationEntry& entry,
                                         SegmentRolling rolling) {
  const CleaningPolicy& policy = partition.configured;
  const std::int64_t bytes_max = policy.compacts ? std::min(policy.segment_bytes, range_bytes_) : policy.segment_bytes;
  return {store_.relocated_files(), entry, bytes_max, partition.live_bytes(), rolling};
}

Result<void> StoreAccess::contain(const Result<void>& outcome, std::string_view activity,
                                  const SurveyedPartition& partition) {
  if (outcome.has_value() || is_shutdown(outcome.error())) return outcome;
  const std::optional<FilePosition> damage = std::exchange(damage_, std::nullopt);
  for (const StorageErrc transient : {StorageErrc::offset_out_of_range, StorageErrc::unknown_partition,
                                      StorageErrc::stale_read, StorageErrc::not_yet})
    if (outcome.error() == make_error_code(transient)) return protocol::ok();
  ++counters_.errors;
  std::string cause = outcome.error().message();
  if (damage && outcome.error() == make_error_code(StorageErrc::corrupt))
    cause += " in " + damage->path + " at position " + std::to_string(damage->position);
  host_.report(CleanerHost::Severity::kError,
               std::string(activity) + " of " + partition.name() + " failed and will be retried: " + cause);
  return protocol::ok();
}

Result<void> StoreAccess::contain(const Result<void>& outcome, std::string_view activity) {
  if (outcome.has_value() || is_shutdown(outcome.error())) return outcome;
  ++counters_.errors;
  host_.report(CleanerHost::Severity::kError,
               std::string(activity) + " failed and will be retried: " + outcome.error().message());
  return protocol::ok();
}

// Reading the offsets also makes a replica repair itself.
Result<void> StoreAccess::report_lost(const PartitionKey& key, std::span<const Offset> offsets) {
  if (offsets.empty()) return protocol::ok();
  std::optional<PartitionId> id;
  std::string topic;
  Offset start;
  bool compacts = false;
  TRY_DO(host_.on_lane([&] {
    id = store_.find(key.topic, key.queue);
    if (!id) return;
    topic = store_.view(*id).name;
    start = store_.table().entry(*id).start;
    compacts = host_.cleanable(key).value_or(CleanerHost::Cleanable{}).policy.compacts;
  }));
  Offset reported_end;
  for (Offset from : offsets) {
    from = std::max(from, start);
    if (!id || from < reported_end) continue;
    if (read(*id, {from, Offset{from.value + 1}, 1}).error() != make_error_code(StorageErrc::corrupt)) continue;
    const std::optional<FilePosition> damage = std::exchange(damage_, std::nullopt);
    const std::optional<Offset> resume = store_.find_resume_offset(*id, from);
    if (!damage || !resume) continue;
    reported_end = *resume;
    ++counters_.errors;
    host_.report(CleanerHost::Severity::kError, "the segment " + damage->path + " of " + topic + "-" +
                                                    std::to_string(key.queue.value) + " is missing or too short; " +
                                                    advise_resuming(topic, key.queue, *resume, compacts));
  }
  return protocol::ok();
}

Result<void> StoreAccess::sweep() {
  for (const auto& [key, offset] : store_.relocated_files().take_lost()) TRY_DO(report_lost(key, {&offset, 1}));
  TRY_DO(host_.on_lane([&] { unswept_.merge(store_.changes().take_unswept()); }));
  std::vector<PartitionKey> keys(unswept_.begin(), unswept_.end());
  for (const PartitionKey& key : replacing_) std::erase(keys, key);
  if (keys.empty()) return protocol::ok();
  std::vector<std::vector<RelocatedSegment>> listed(keys.size());
  const auto list = [&](std::size_t index) {
    if (const auto id = store_.find(keys[index].topic, keys[index].queue))
      listed[index] = store_.table().entry(*id).segments;
  };
  TRY_DO(visit_each(keys.size(), list));
  TRY_DO(sync());
  Result<void> outcome = protocol::ok();
  for (std::size_t index = 0; index < keys.size(); ++index) {
    TRY_DO(host_.pause(0));  // does not delay a shutdown
    if (auto removed = store_.relocated_files().remove_unlisted(keys[index], listed[index]); removed.has_error()) {
      outcome = removed.error();
    } else {
      unswept_.erase(keys[index]);
      TRY_DO(report_lost(keys[index], *removed));
    }
  }
  return outcome;
}

}  // namespace braid::storage
