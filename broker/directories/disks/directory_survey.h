#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/directories/disks/volumes.h"
#include "broker/runtime/outcome.h"
#include "storage/layout/directory_record.h"

namespace braid::broker {

/// What is at one path of log.dirs.
struct SurveyedDirectory {
  enum class Kind : std::uint8_t {
    kEmpty,       // no Braid data, or no such path
    kStandalone,  // the only directory of some broker
    kMember,      // one of several; it has a record
    kUnusable,
  };

  std::string path = {};
  Kind kind = Kind::kUnusable;
  storage::DirectoryRecord record = {};
  std::string problem = {};   // why it is unusable
  bool needs_record = false;  // it is unusable, and known to be one of several
};

/// Waits for the disk, and changes nothing.
SurveyedDirectory survey_directory(Volumes& volumes, const std::string& path);

struct DirectorySurvey {
  std::vector<SurveyedDirectory> directories;  // in the order of log.dirs
  std::size_t metadata_index = 0;              // the one that holds the metadata, or will

  const SurveyedDirectory& metadata() const { return directories[metadata_index]; }
  /// False for a broker that has only ever had one directory.
  bool has_several() const { return directories.size() > 1 || metadata().kind == SurveyedDirectory::Kind::kMember; }
};

/// Looks at all paths in parallel. One of several that does not respond within the timeout counts as unusable. The text
/// says why no broker may start on these directories.
Outcome<DirectorySurvey> survey_directories(const std::vector<std::string>& paths, std::chrono::milliseconds timeout,
                                            Volumes& volumes = posix_volumes());

/// The value of log.dir.failure.timeout.ms.
std::chrono::milliseconds directory_failure_timeout(const Config& config);

}  // namespace braid::broker
