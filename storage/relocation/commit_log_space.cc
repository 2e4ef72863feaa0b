// The LayoutSpace of the commitlog layout.
#include <algorithm>
#include <utility>

#include "storage/commitlog/commit_log_store.h"
#include "storage/commitlog/maintenance/dead_entries.h"
#include "storage/commitlog/maintenance/file_end.h"
#include "storage/relocation/layout_space.h"
#include "storage/relocation/slice_spans.h"
#include "storage/relocation/span_index.h"

namespace braid::storage {
namespace {

class CommitLogSpace final : public LayoutSpace {
 public:
  explicit CommitLogSpace(CommitLogStore& log) : store_(log), files_(log.files()), geometry_{log.file_bytes()} {}

  LogStore& store() const override { return store_; }
  FileSystem& file_system() const override { return files_; }
  bool contains(PartitionId partition) const override { return store_.state().partition(partition) != nullptr; }
  std::vector<Span> spans(PartitionId partition) const override {
    return spans_from(partition, Offset{0}, std::nullopt);
  }
  std::vector<Span> spans_from(PartitionId partition, Offset from, const ListedFiles& listed) const override {
    return shared_spans(partition, std::max(from, store_.state().partition(partition)->start.decided()),
                        Offset{INT64_MAX}, listed);
  }
  std::vector<Span> shared_spans(PartitionId partition, Offset start, Offset end,
                                 const ListedFiles& listed) const override {
    return spans_of_slices(store_.state().partition(partition)->slices.living(start), end, listed,
                           geometry_.file_of(store_.progress().written));
  }
  void note_relocated(PartitionId partition) const override { store_.background().note_relocated(partition); }
  std::int64_t tail_bytes() const override { return store_.tail_bytes(); }
  std::int64_t bytes_below(PartitionId partition, const Cut& cut) const override {
    const ShardPartition& found = *store_.state().partition(partition);
    std::int64_t bytes = 0;
    for (const Slice& slice : found.slices.living(found.start.decided())) {
      if (slice.first >= cut.offset) break;
      if (slice.last >= cut.offset) return bytes + cut.dead_bytes.value_or(0);
      bytes += slice.bytes;
    }
    return bytes;
  }
  std::unique_ptr<SpanIndex> index_of(PartitionId partition, const Span& span) const override {
    const ShardPartition& found = *store_.state().partition(partition);
    if (span.files > 1 || span.begin < found.queue.begin() || span.end > found.queue.end()) return nullptr;
    return index_queue(store_.browser(), geometry_, found, span);
  }
  std::optional<std::int64_t> cached_timestamp(PartitionId partition, Offset offset) const override {
    const ConsumeQueue& queue = store_.state().partition(partition)->queue;
    const auto found = queue.begin() <= offset && offset < queue.end() ? queue.find(offset) : std::nullopt;
    return found && found->run.timestamp_max != kUnknownTimestamp ? std::optional(found->run.timestamp_max)
                                                                  : std::nullopt;
  }
  Result<LogPosition> persist_state(PartitionId partition) override { return store_.persist_state(partition); }
  bool trim_persists_state() const override { return false; }
  std::optional<FilePosition> find_damage(const ReadPlan& plan) const override { return store_.locate(plan); }

  std::vector<SharedFile> shared_files() const override {
    const LogPosition written = store_.progress().written;
    std::vector<SharedFile> all;
    for (const LogPosition file : store_.state().files()) {
      if (file >= written) break;
      const bool active = file == geometry_.file_of(written);
      const std::int64_t bytes = active ? geometry_.place_in_file(written) : 0;
      all.push_back({.position = file, .bytes = bytes, .active = active});
      const SliceTotals living = store_.state().living_in(file);
      all.back().living = {living.slices, living.bytes + framing_bytes_of(living.entries)};
    }
    return all;
  }

  Result<SharedFile> load(const SharedFile& file) const override {
    const LogFiles::State state = files_.state(file.position);
    TRY(const std::unique_ptr<File> opened, files_.open(log_file_path(file.position), {.read_ahead = false}));
    TRY(const std::uint64_t size, opened->size());
    SharedFile loaded{file.position, static_cast<std::int64_t>(size), state.created_ms.value_or(0)};
    if (state.is_rolled && state.filler) loaded.bytes = bytes_through_filler(geometry_, *state.filler);
    TRY(const std::uint64_t allocated, opened->allocated_bytes());
    if (std::cmp_less(allocated, loaded.bytes)) {
      TRY(const DiskSpace space, files_.space());
      if (!space.has_inexact_blocks) loaded.hole_bytes = loaded.bytes - static_cast<std::int64_t>(allocated);
    }
    if (state.created_ms) return loaded;
    EntryHeaderBytes bytes{};
    TRY_DO(opened->read(kSuperblockBytes, bytes));
    const ReadHeader first = read_header(bytes, store_.identity().seed, geometry_.entry_after(file.position));
    if (first.fault == HeaderFault::kNone) loaded.created_ms = first.header.append_time;
    return loaded;
  }

  void note_holes(const SharedFile& file) override {
    if (store_.state().files().contains(file.position)) files_.note_holes(file.position, file.hole_bytes);
  }
  void roll() override { store_.background().roll(); }
  std::vector<LogPosition> files_with(PartitionId partition, Offset begin, Offset end) const override {
    std::vector<LogPosition> files;
    for (const Slice& slice : store_.state().partition(partition)->slices.living(begin)) {
      if (slice.first >= end) break;
      files.push_back(slice.file);
    }
    return files;
  }
  std::vector<SpareFile> spare_files() const override { return store_.background().spare_files(); }
  void discard_spare_files() override { store_.background().discard_spare_files(); }
  FileDrops drops() const override { return store_.state().drops(); }
  void forget_drops(LogPosition end) override { store_.forget_drops(end); }
  std::shared_ptr<DeadEntries> dead_entries() const override {
    return std::make_shared<DeadEntries>(files_, store_.state(), store_.identity().seed,
                                         store_.background().checkpoints().replay_starts());
  }
  std::int64_t reserve_bytes() const override { return store_.background().space_reserve().held_bytes(); }
  Result<void> release_reserve() override { return store_.background().space_reserve().lend(); }
  std::int64_t resuming_bytes(std::int64_t /*disk_bytes*/) const override {
    return store_.background().resuming_bytes();
  }

 private:
  CommitLogStore& store_;
  LogFiles& files_;
  const LogGeometry geometry_;
};

}  // namespace

std::unique_ptr<LayoutSpace> space_of(CommitLogStore& store) { return std::make_unique<CommitLogSpace>(store); }

}  // namespace braid::storage
