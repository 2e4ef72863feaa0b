#include "storage/cleaner/store_access.h"

#include <algorithm>
#include <boost/system/errc.hpp>
#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/errors.h"

namespace braid::storage {

bool is_shutdown(const boost::system::error_code& error) { return error == boost::system::errc::operation_canceled; }

Result<Survey> StoreAccess::survey() {
  std::vector<PartitionId> ids;
  TRY_DO(host_.on_lane([&] { ids = store_.layout().store().partitions(); }));
  Survey all;
  all.reserve(ids.size());
  const auto add = [&](std::size_t index) {
    if (!store_.layout().contains(ids[index])) return;
    SurveyedPartition& partition = all.emplace_back();
    partition.id = ids[index];
    partition.topic_name = store_.view(partition.id).name;
    partition.truncations = store_.truncations(partition.id);
    refresh(partition);
    const auto cleanable =
        partition.id == store_.catalog_partition() ? std::nullopt : host_.cleanable(partition.entry.key);
    partition.internal = !cleanable;
    if (cleanable) {
      partition.policy = partition.configured = cleanable->policy;
      partition.stable_end = cleanable->stable_end;
      partition.applies_retention = cleanable->applies_retention;
    }
  };
  TRY_DO(visit_each(ids.size(), add));
  return all;
}

bool StoreAccess::exists(const SurveyedPartition& partition) const {
  return store_.layout().contains(partition.id) && store_.truncations(partition.id) == partition.truncations;
}

bool StoreAccess::is_current(const SurveyedPartition& partition) const {
  if (!exists(partition)) return false;
  const auto cleanable = host_.cleanable(partition.entry.key);
  return cleanable && cleanable->policy == partition.configured;
}

void StoreAccess::refresh(SurveyedPartition& partition) const {
  partition.entry = store_.entry(partition.id);
  partition.spans = store_.spans(partition.id);
}

Result<ReadBatches> StoreAccess::read(PartitionId partition, const ReadRequest& request) {
  Result<ReadPlan> plan = ReadPlan{};
  TRY_DO(host_.on_lane([&] { plan = store_.plan_read(partition, request); }));
  if (plan.has_error()) return plan.error();
  return store_.read(*plan);
}

Result<void> StoreAccess::scan(const SurveyedPartition& partition, Offset from, Offset end, const Visitor& visit) {
  for (std::size_t bytes = kCleanerReadBytesMin; from < end; bytes = std::min(4 * bytes, kCleanerReadBytesMax)) {
    TRY(const ReadBatches found, read(partition.id, {from, end, bytes}));
    if (found.batches.empty()) return make_error_code(StorageErrc::not_yet);  // appended, but not written yet
    for (const ByteView stored : found.batches) {
      const protocol::RecordBatch batch(stored);
      TRY(const ScanStep step, visit(batch));
      if (step == ScanStep::kStop) return protocol::ok();
      from = Offset{batch.next_offset()};
    }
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
    end = store_.changes_end();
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

Result<void> StoreAccess::prepare_segments() {
  TRY_DO(change_each(1, [this](std::size_t) { return store_.create_catalog(); }));
  return sync();
}

Result<void> StoreAccess::throttle(std::size_t bytes) {
  if (bytes_per_second_ <= 0) return protocol::ok();
  owed_ms_ += 1000 * static_cast<double>(bytes) / std::max(bytes_per_second_, 1.0);
  while (owed_ms_ >= kCleanerTickMsMin) {
    owed_ms_ -= kCleanerTickMsMin;
    TRY_DO(host_.pause(kCleanerTickMsMin));
    // A new limit applies at once, so that one that was set too low can be undone.
    double current = 0;
    TRY_DO(host_.on_lane([&] { current = host_.settings().bytes_per_second_max; }));
    if (std::exchange(bytes_per_second_, current) != current) owed_ms_ = 0;
  }
  return protocol::ok();
}

Result<void> StoreAccess::contain(const Result<void>& outcome, std::string_view activity,
                                  const SurveyedPartition& partition) {
  if (outcome.has_value() || is_shutdown(outcome.error())) return outcome;
  for (const StorageErrc transient : {StorageErrc::offset_out_of_range, StorageErrc::unknown_partition,
                                      StorageErrc::stale_read, StorageErrc::not_yet})
    if (outcome.error() == make_error_code(transient)) return protocol::ok();
  ++counters_.errors;
  host_.report(CleanerHost::Severity::kError, std::string(activity) + " of " + partition.name() +
                                                  " failed and will be retried: " + outcome.error().message());
  return protocol::ok();
}

Result<void> StoreAccess::sweep() {
  TRY_DO(host_.on_lane([&] { unswept_.merge(store_.take_unswept()); }));
  if (unswept_.empty()) return protocol::ok();
  const std::vector<PartitionKey> keys(unswept_.begin(), unswept_.end());
  std::vector<std::vector<RelocatedSegment>> listed(keys.size());
  const auto list = [&](std::size_t index) {
    if (const auto id = store_.find(keys[index].topic, keys[index].queue)) listed[index] = store_.entry(*id).segments;
  };
  TRY_DO(visit_each(keys.size(), list));
  TRY_DO(sync());
  Result<void> outcome = protocol::ok();
  for (std::size_t index = 0; index < keys.size(); ++index) {
    TRY_DO(host_.pause(0));  // does not delay a shutdown
    if (auto removed = store_.relocated_files().remove_unlisted(keys[index], listed[index]); removed.has_error()) {
      outcome = removed;
    } else {
      unswept_.erase(keys[index]);
    }
  }
  return outcome;
}

}  // namespace braid::storage
