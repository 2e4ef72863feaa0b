#include "storage/commitlog/maintenance/dead_entries.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>

#include "storage/commitlog/format/log_geometry.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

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
    }
    const ReadHeader read = read_header(ByteView(window_).subspan(place - window_at_), seed_, position);
    const bool is_entry = read.fault == HeaderFault::kNone && read.header.type != EntryType::kFiller;
    return is_entry ? std::optional(read.header) : std::nullopt;
  }

 private:
  File& file_;
  const LogPosition begin_;
  const std::uint32_t seed_;
  protocol::Bytes window_;
  std::size_t window_at_ = 0;
};

}  // namespace

// The last deleted batch stays, because a replay takes the partition's end and leader epoch from it, and accepts
// producer state only up to that end.
DeadEntries::DeadEntries(const ShardState& state, std::uint32_t seed, std::set<LogPosition> replay_starts)
    : seed_(seed), replay_starts_(std::move(replay_starts)) {
  for (const auto& [id, partition] : state.partitions()) {
    const Offset start = partition.start.decided();
    kept_from_[{partition.identity->topic, partition.identity->queue}] =
        partition.kept().empty() ? start : std::min(start, partition.kept_as_of);
  }
}

bool DeadEntries::is_dead(const EntryHeader& header) const {
  if (header.type != EntryType::kBatch) return header.type == EntryType::kSyncMark;
  const auto kept_from = kept_from_.find({header.topic, header.queue});
  return kept_from == kept_from_.end() || header.base.value + header.count < kept_from->second.value;
}

/// `run` is the header of the first entry, with the size of all.
Result<void> DeadEntries::replace(HolePuncher& puncher, LogPosition file, const EntryHeader& run) const {
  const FileRange payload{static_cast<std::uint64_t>(run.position.value - file.value + kEntryHeaderBytes),
                          static_cast<std::uint64_t>(run.size_bytes - kEntryHeaderBytes)};
  if (!puncher.has_hole(payload)) return protocol::ok();
  EntryHeader mark{.size_bytes = run.size_bytes,
                   .type = EntryType::kSyncMark,
                   .position = run.position,
                   .incarnation = run.incarnation,
                   .synced = run.synced,
                   .append_time = run.append_time};
  TRY(mark.payload_crc, puncher.checksum(payload, 0));
  return puncher.replace(encode(mark, seed_), payload);
}

Result<PunchOutcome> DeadEntries::punch(LogFiles& files, LogPosition file, LentBytes lent,
                                        const std::function<Result<void>()>& proceed) const {
  TRY(const std::unique_ptr<File> opened, files.open(log_file_path(file), {.mode = OpenMode::kWrite}));
  TRY(std::optional<HolePuncher> puncher, HolePuncher::begin(files, log_file_path(file), *opened, lent));
  if (!puncher) return PunchOutcome::kPostponed;
  HeaderWindow headers(*opened, file, seed_);
  std::optional<EntryHeader> run;
  LogPosition finished = file;
  for (LogPosition at{file.value + kSuperblockBytes};;) {
    TRY(const std::optional<EntryHeader> header, headers.at(at));
    const bool is_deleted = header && is_dead(*header);
    if (run && is_deleted && !replay_starts_.contains(at) &&
        std::int64_t{run->size_bytes} + header->size_bytes <= kPlaceholderBytesMax) {
      run->size_bytes += header->size_bytes;
    } else {
      if (run) TRY_DO(replace(*puncher, file, *run));
      const bool begins_run =
          is_deleted && HolePuncher::is_atomic({static_cast<std::uint64_t>(at.value), kEntryHeaderBytes});
      run = begins_run ? header : std::nullopt;
    }
    if (!header || at.value - finished.value >= kPlaceholderBytesMax) {
      TRY_DO(puncher->finish());
      if (!header) return puncher->outcome();
      TRY_DO(proceed());
      finished = at;
    }
    at = header->end();
  }
}

}  // namespace braid::storage
