#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "storage/cleaner/plan/directory_state.h"
#include "storage/cleaner/survey/survey.h"
#include "storage/space/spare_file.h"

namespace braid::storage {

/// A model of a CommitLog with relocated segments that has sizes and times but no bytes. One offset stands for all that
/// a partition gets at one time. It also knows what no store knows: when each file really has to be gone.
class SimulatedLog {
 public:
  struct Piece {
    LogPosition file;
    std::int64_t bytes_below = 0;
    std::int64_t timestamp = 0;
  };
  struct Partition {
    std::uint32_t number = 0;
    CleaningPolicy policy = {};
    std::int64_t batch_bytes = 0;
    std::vector<Piece> pieces = {};
    std::int64_t bytes = 0;  // ever appended
    std::int64_t start = 0;
    std::int64_t boundary = 0;
    std::int64_t clean_end = 0;
    std::map<LogPosition, std::pair<std::int64_t, std::int64_t>> slices = {};  // offsets, by file

    std::int64_t end() const { return std::ssize(pieces); }
    const Piece& at(std::int64_t offset) const { return pieces[static_cast<std::size_t>(offset)]; }
    std::int64_t bytes_below(std::int64_t offset) const { return offset == end() ? bytes : at(offset).bytes_below; }
    std::int64_t bytes_of(std::int64_t from, std::int64_t to) const { return bytes_below(to) - bytes_below(from); }
    TopicId topic() const { return protocol::uuid_from_halves(9, number); }
  };

  SimulatedLog(std::int64_t full_file_bytes, std::int64_t now_ms) : file_bytes(full_file_bytes) {
    files.push_back({.created_ms = now_ms, .active = true});
  }

  void append(Partition& partition, std::int64_t bytes, std::int64_t now_ms) {
    if (files.back().bytes + bytes > file_bytes) next_file(now_ms);
    files.back().bytes += bytes;
    const LogPosition file = files.back().position;
    partition.slices.try_emplace(file, partition.end(), 0).first->second.second = partition.end() + 1;
    partition.pieces.push_back({file, partition.bytes, now_ms});
    partition.bytes += bytes;
  }
  void roll(std::int64_t now_ms) {
    discard_pool();
    next_file(now_ms);
  }
  void discard_pool() {
    std::erase_if(spares, [](const SpareFile& spare) { return !spare.is_in_log; });
  }

  /// The piece must be gone from the disk at this time.
  void stop_serving(const Partition& partition, std::int64_t offset, std::int64_t gone_ms) {
    std::int64_t& earliest_ms = due_ms.try_emplace(partition.at(offset).file, gone_ms).first->second;
    earliest_ms = std::min(earliest_ms, gone_ms);
  }
  std::vector<LogPosition> positions() const {
    std::vector<LogPosition> all;
    all.reserve(files.size());
    for (const SharedFile& file : files) all.push_back(file.position);
    return all;
  }
  bool is_on_disk(LogPosition file) const {
    return std::ranges::binary_search(files, file, {}, &SharedFile::position) ||
           std::ranges::find(spares, file, &SpareFile::position) != spares.end();
  }
  static std::vector<LogPosition> files_with(const Partition& partition, std::int64_t from, std::int64_t to) {
    std::vector<LogPosition> found;
    for (const auto& [file, offsets] : partition.slices)
      if (offsets.second > from && offsets.first < to) found.push_back(file);
    return found;
  }

  /// Frees the sealed files without live records, and keeps one for reuse.
  void free_dead_files() {
    for (SharedFile& file : files) file.living = {};
    for (Partition& partition : partitions) {
      for (auto slice = partition.slices.rbegin(); slice != partition.slices.rend(); ++slice) {
        if (slice->second.second <= partition.boundary) break;
        ++file_at(slice->first).living.spans;
      }
    }
    std::erase_if(files, [&](const SharedFile& file) {
      if (file.active || file.living.spans > 0) return false;
      for (Partition& partition : partitions) partition.slices.erase(file.position);
      if (file.hole_bytes == 0 && std::ranges::all_of(spares, &SpareFile::is_in_log)) spares.push_back({file.position});
      return true;
    });
    std::erase_if(due_ms, [&](const auto& each) { return !is_on_disk(each.first); });
  }

  /// What stays are the live bytes, and at worst a block of deleted ones beside each live span.
  void punch(const FileUse& use) {
    const std::int64_t kept_bytes = use.live_bytes() + use.file.living.spans * 4096;
    file_at(use.file.position).hole_bytes = std::max(use.file.bytes - kept_bytes, use.file.hole_bytes);
  }

  /// Without the spare files, which a full disk deletes.
  std::int64_t used_bytes() const {
    std::int64_t bytes = 0;
    for (const SharedFile& file : files) bytes += file.disk_bytes();
    for (const Partition& partition : partitions) bytes += partition.bytes_of(partition.start, partition.boundary);
    return bytes;
  }

  Survey survey() const {
    Survey all;
    all.reserve(partitions.size());
    for (const Partition& partition : partitions) all.push_back(survey_of(partition));
    return all;
  }

  const std::int64_t file_bytes;
  std::deque<Partition> partitions;
  std::vector<SharedFile> files;
  std::vector<SpareFile> spares;
  std::map<LogPosition, std::int64_t> due_ms;

 private:
  SharedFile& file_at(LogPosition position) {
    return *std::ranges::lower_bound(files, position, {}, &SharedFile::position);
  }

  void next_file(std::int64_t now_ms) {
    files.back().active = false;
    files.push_back({LogPosition{files.back().position.value + file_bytes}, 0, now_ms, true});
    std::erase_if(spares, [](const SpareFile& spare) { return spare.is_in_log; });
    if (!spares.empty()) spares.back().is_in_log = true;
  }

  Span span_between(const Partition& partition, std::int64_t from, std::int64_t to,
                    std::optional<LogPosition> file) const {
    const std::int64_t bytes = partition.bytes_of(from, to);
    const std::int64_t framing_bytes = file ? bytes / partition.batch_bytes * 92 : 0;
    const Span::Place in_log = file == files.back().position ? Span::Place::kActive : Span::Place::kSealed;
    return {.begin = Offset{from},
            .end = Offset{to},
            .bytes = bytes - framing_bytes,
            .framing_bytes = framing_bytes,
            .timestamp_max = partition.at(to - 1).timestamp,
            .place = file ? in_log : Span::Place::kRelocated,
            .log_file = file};
  }

  SurveyedPartition survey_of(const Partition& partition) const {
    SurveyedPartition surveyed{.id = PartitionId{partition.number},
                               .configured = partition.policy,
                               .policy = partition.policy,
                               .stable_end = Offset{partition.end()},
                               .high_watermark = Offset{partition.end()},
                               .entry = {.key = {partition.topic(), QueueId{0}},
                                         .start = Offset{partition.start},
                                         .boundary = Offset{partition.boundary},
                                         .compaction = {Offset{partition.clean_end}}}};
    if (partition.start < partition.boundary)
      surveyed.spans.push_back(span_between(partition, partition.start, partition.boundary, std::nullopt));
    for (const auto& [file, offsets] : partition.slices) {
      const auto [from, to] = offsets;
      if (to > partition.boundary)
        surveyed.spans.push_back(span_between(partition, std::max(from, partition.boundary), to, file));
      const std::int64_t copied_from = std::max(from, partition.start);
      const std::int64_t copied_to = std::min(to, partition.boundary);
      if (partition.policy.relocates_scattered && copied_from < copied_to)
        surveyed.duplicates.push_back(span_between(partition, copied_from, copied_to, file));
    }
    return surveyed;
  }
};

}  // namespace braid::storage
