#include "storage/cleaner/job/segment_commits.h"

#include <utility>

#include "storage/cleaner/limits.h"
#include "storage/errors.h"

namespace braid::storage {

Result<void> SegmentCommits::prepare() {
  if (is_prepared_) return protocol::ok();
  TRY_DO(access_.change_each(1, [this](std::size_t) { return access_.store().catalog().create(); }));
  TRY_DO(access_.sync());
  is_prepared_ = true;
  return protocol::ok();
}

void SegmentCommits::add(const PartitionKey& key, std::span<const RelocatedSegment> written, Change change) {
  paths_.merge(access_.store().relocated_files().paths_to_sync(key, written));
  changes_.push_back(std::move(change));
}

bool SegmentCommits::is_full() const { return changes_.size() >= kPartitionsPerCommit; }

Result<void> SegmentCommits::commit() {
  const std::vector<Change> changes = std::exchange(changes_, {});
  if (changes.empty()) return protocol::ok();
  TRY_DO(access_.store().relocated_files().sync(std::exchange(paths_, {})));
  for (const Change& change : changes) TRY_DO(change.watch.verify());

  std::vector<const Change*> waiting;
  const auto record = [&](std::size_t index) -> Result<LogPosition> {
    const Result<LogPosition> position = changes[index].record();
    if (position.has_value() && changes[index].on_durable) waiting.push_back(&changes[index]);
    return position.error() == make_error_code(StorageErrc::stale_read) ? LogPosition{0} : position;
  };
  const Result<void> recorded = access_.change_each(changes.size(), record);
  TRY_DO(access_.sync());
  TRY_DO(access_.visit_each(waiting.size(), [&](std::size_t index) { waiting[index]->on_durable(); }));
  return recorded;
}

}  // namespace braid::storage
