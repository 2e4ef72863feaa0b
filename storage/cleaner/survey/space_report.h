#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "storage/cleaner/survey/survey.h"
#include "storage/relocation/layout_space.h"

namespace braid::storage {

/// Where the disk space goes, for the metrics and `braid inspect space`.
struct SpaceReport {
  struct Topic {
    std::int64_t live_bytes = 0;       // of its batches
    std::int64_t relocated_bytes = 0;  // the part of live_bytes that is in relocated segments
    std::int64_t dead_bytes = 0;       // deleted batches in files that still hold live ones of the partition
    std::int64_t pinned_bytes = 0;     // dead bytes, of any topic, in the sealed CommitLog files that it keeps alive
  };
  struct LogFile {
    SharedFile file = {};
    std::int64_t live_bytes = 0;                      // with entry headers
    std::map<std::string, std::int64_t> topics = {};  // live bytes by topic; see add_topics_of_files()

    std::int64_t dead_bytes() const { return file.disk_bytes() > live_bytes ? file.disk_bytes() - live_bytes : 0; }
  };

  std::map<std::string, Topic> topics;
  std::map<LogPosition, LogFile> files;
};

SpaceReport report_space(const Survey& survey, std::span<const SharedFile> files);
/// Only for a survey without merged spans.
void add_topics_of_files(const Survey& survey, SpaceReport& report);

/// What a disk that refuses records lacks.
struct Shortage {
  std::int64_t volume_bytes = 0;
  std::int64_t missing_bytes = 0;   // of the free space at which records are accepted again
  std::int64_t estimate_bytes = 0;  // from estimate_shortfall(), which follows relocation through the CommitLog
  bool punches_holes = false;
};

/// How many bytes of the oldest records must be deleted at once for writes to resume, however that amount is divided
/// among partitions that are in segments. It exceeds the live bytes only if deleting them all is not enough. Pure.
std::int64_t bytes_to_delete(const Survey& survey, std::span<const SharedFile> files, const Shortage& shortage);

}  // namespace braid::storage
