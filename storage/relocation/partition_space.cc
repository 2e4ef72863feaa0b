// The LayoutSpace of the partition layout.
#include "storage/partition/partition_store.h"

#include <algorithm>
#include "storage/partition/limits.h"
#include "storage/relocation/layout_space.h"
#include "storage/relocation/span_index.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {
namespace {

class PartitionSpace final : public LayoutSpace {
 public:
  PartitionSpace(PartitionStore& log, FileSystem& files) : store_(log), files_(files) {}

  LogStore& store() const override { return store_; }
  FileSystem& file_system() const override { return files_; }
  bool contains(PartitionId partition) const override { return store_.contains(partition); }

  std::vector<Span> spans(PartitionId partition) const override {
    std::vector<Span> all;
    for (const SegmentInfo& segment : store_.segments(partition)) all.push_back(span_of(segment, Span::Place::kSealed));
    if (!all.empty()) all.back().place = Span::Place::kActive;
    return all;
  }

  std::int64_t bytes_below(PartitionId partition, const Cut& cut) const override {
    const std::shared_ptr<const SegmentList> segments = store_.segment_files(partition);
    std::int64_t bytes = 0;
    for (const std::shared_ptr<Segment>& segment : *segments) {
      const SegmentInfo info = segment->info();
      if (info.base >= cut.offset) break;
      if (info.end > cut.offset) return bytes + cut.dead_bytes.value_or(0);
      bytes += info.bytes;
    }
    return bytes;
  }

  std::unique_ptr<SpanIndex> index_of(PartitionId partition, const Span& span) const override {
    const std::shared_ptr<const SegmentList> segments = store_.segment_files(partition);
    const auto found =
        std::ranges::partition_point(*segments, [&](const auto& each) { return each->info().end <= span.begin; });
    if (found == segments->end() || (*found)->info().base > span.begin) return nullptr;
    return index_segment(*found, span);
  }

  Result<LogPosition> persist_state(PartitionId partition) override { return store_.persist_state(partition); }
  bool trim_persists_state() const override { return true; }
  std::optional<FilePosition> find_damage(const ReadPlan& plan) const override { return PartitionStore::locate(plan); }
  std::optional<Offset> find_readable(const ReadPlan& plan, Offset damaged) const override {
    return PartitionStore::find_readable(plan, damaged);
  }

  Result<void> retry_with_reserve(const std::function<Result<void>()>& write) override {
    return store_.space_reserve().release_until(write);
  }
  std::int64_t resuming_bytes(std::int64_t disk_bytes) const override {
    const VolumeSizes volume(disk_bytes);
    const std::int64_t headroom_bytes = std::min(kDiskHeadroomBytes, volume.headroom_bytes_max());
    return headroom_bytes + reserve_bytes_for(4 * headroom_bytes, volume);
  }
  std::shared_ptr<Segment> first_segment(PartitionId partition) const override {
    const std::shared_ptr<const SegmentList> segments = store_.segment_files(partition);
    return segments->empty() ? nullptr : segments->front();
  }

 private:
  PartitionStore& store_;
  FileSystem& files_;
};

}  // namespace

std::unique_ptr<LayoutSpace> space_of(PartitionStore& store, FileSystem& files) {
  return std::make_unique<PartitionSpace>(store, files);
}

}  // namespace braid::storage
