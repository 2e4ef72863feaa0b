#include "storage/commitlog/maintenance/dead_entries.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>

#include "storage/commitlog/format/log_geometry.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

/// The first bytes of an entry header hold its CRC, its size and its type.
constexpr std::size_t kHeaderPrefixBytes = 16;
/// The work can be interrupted whenever it has read this much.
constexpr std::int64_t kReadBytesPerCheck = std::int64_t{2} << 20;

/// Reads the entry headers of one file, without the payloads of large entries.
class HeaderWindow {
 public:
  HeaderWindow(File& file, LogPosition begin, std::uint32_t seed) : file_(file), begin_(begin), seed_(seed) {}

  /// Returns nullopt where the file's entries end or are damaged.
  Result<std::optional<EntryHeader>> at(LogPosition position) {
    const auto place = static_cast<std::size_t>(position.value - begin_.value);
    if (place + kEntryHeaderBytes > window_at_ + window_.size()) {
      window_at_ = place;
      window_.resize(kScanWindowBytesMin);
      TRY(const std::size_t count, file_.read(place, window_));
      window_.resize(count);
      read_bytes += static_cast<std::int64_t>(count);
    }
    const ReadHeader read = read_header(ByteView(window_).subspan(place - window_at_), seed_, position);
    const bool is_entry = read.fault == HeaderFault::kNone && read.header.type != EntryType::kFiller;
    return is_entry ? std::optional(read.header) : std::nullopt;
  }

  std::int64_t read_bytes = 0;

 private:
  File& file_;
  const LogPosition begin_;
  const std::uint32_t seed_;
  protocol::Bytes window_;
  std::size_t window_at_ = 0;
};

}  // namespace

DeadEntries::DeadEntries(LogFiles& files, const ShardState& state, std::uint32_t seed,
                         std::set<LogPosition> replay_starts)
    : files_(files), seed_(seed), replay_starts_(std::move(replay_starts)) {
  starts_.reserve(state.partitions().size());
  for (const auto& [id, partition] : state.partitions()) {
    // The last batch of an emptied partition stays, because a replay takes the leader epoch from it.
    const Offset start = std::min(partition.start.decided(), Offset{partition.queue.end().value - 1});
    starts_.push_back({{partition.identity->topic, partition.identity->queue}, start});
  }
}

bool DeadEntries::is_dead(const EntryHeader& header) const {
  if (header.type != EntryType::kBatch) return header.type == EntryType::kSyncMark;
  const std::pair key(header.topic, header.queue);
  const auto start = std::ranges::lower_bound(starts_, key, {}, &Start::first);
  return start == starts_.end() || start->first != key || header.base.value + header.count <= start->second.value;
}

/// `run` is the header of the first entry, with the size of all.
Result<void> DeadEntries::replace(HolePuncher& puncher, LogPosition file, const EntryHeader& run) const {
  const FileRange payload{static_cast<std::uint64_t>(run.position.value - file.value + kEntryHeaderBytes),
                          static_cast<std::uint64_t>(run.size_bytes - kEntryHeaderBytes)};
  if (!puncher.has_hole(payload)) return protocol::ok();
  if (!HolePuncher::is_atomic({static_cast<std::uint64_t>(run.position.value), kEntryHeaderBytes})) {
    EntryHeader retyped = run;  // a sync mark uses none of the other fields
    retyped.type = EntryType::kSyncMark;
    return puncher.replace(encode(retyped, seed_), payload, kEntryHeaderBytes - kHeaderPrefixBytes);
  }
  EntryHeader mark{.size_bytes = run.size_bytes,
                   .type = EntryType::kSyncMark,
                   .position = run.position,
                   .incarnation = run.incarnation,
                   .synced = run.synced,
                   .append_time = run.append_time};
  TRY(mark.payload_crc, puncher.checksum(payload, 0));
  return puncher.replace(encode(mark, seed_), payload);
}

Result<DeadEntries::Progress> DeadEntries::punch(LogPosition file, LogPosition from, LentBytes lent,
                                                 const Proceed& proceed) {
  if (!std::ranges::is_sorted(starts_)) std::ranges::sort(starts_);
  TRY(const std::unique_ptr<File> opened, files_.open(log_file_path(file), {.mode = OpenMode::kWrite}));
  TRY(std::optional<HolePuncher> puncher, HolePuncher::begin(files_, log_file_path(file), *opened, lent));
  if (!puncher) return Progress{PunchOutcome::kPostponed};
  HeaderWindow headers(*opened, file, seed_);
  std::optional<EntryHeader> run;
  bool is_interrupted = false;
  LogPosition finished = from;
  for (LogPosition at = std::max(from, LogPosition{file.value + kSuperblockBytes});;) {
    TRY(const std::optional<EntryHeader> header, headers.at(at));
    const bool is_deleted = header && is_dead(*header);
    if (run && is_deleted && !replay_starts_.contains(at) &&
        std::int64_t{run->size_bytes} + header->size_bytes <= kPlaceholderBytesMax) {
      run->size_bytes += header->size_bytes;
    } else {
      if (run) TRY_DO(replace(*puncher, file, *run));
      if (!header || is_interrupted || at.value - finished.value >= kPlaceholderBytesMax) {
        TRY_DO(puncher->finish());
        if (!header || is_interrupted) return Progress{puncher->outcome(), header ? std::optional(at) : std::nullopt};
        finished = at;
      }
      const bool begins_run =
          is_deleted && HolePuncher::is_atomic({static_cast<std::uint64_t>(at.value), kHeaderPrefixBytes});
      run = begins_run ? header : std::nullopt;
    }
    if (headers.read_bytes >= kReadBytesPerCheck && !proceed(std::exchange(headers.read_bytes, 0)))
      is_interrupted = true;
    at = header->end();
  }
}

}  // namespace braid::storage
