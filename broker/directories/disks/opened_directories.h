#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/config/config.h"
#include "broker/directories/disks/directory_survey.h"
#include "broker/directories/disks/volumes.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// Opens what `path` holds, or creates it, and waits for the disk. The text says why that failed. Recovery raises no
/// leader epochs for a member of a cluster.
Outcome<std::unique_ptr<DataDirectory>> open_data_directory(Volumes& volumes, const std::string& path,
                                                            const StorageSettings& settings,
                                                            const protocol::Clock& clock, bool clustered = false);

inline StoreParts parts_of(DataDirectory& data) { return {*data.store, &data, data.store.get()}; }

/// One opening of a secondary directory, which is any directory that does not hold the metadata.
struct OpenedDirectory {
  storage::DirectoryId in_use_as = {};      // zero once it has failed and its threads have ended
  storage::DirectoryId stale_lock_of = {};  // set from then on, while it holds the lock of that directory
  FileIdentity record_file = {};
  std::unique_ptr<DataDirectory> data = {};
};

/// Opens the data directories of a broker and owns their stores, including those that have failed. It must outlive the
/// loops, whose handlers hold read plans. Functions that return a string return the problem, or nothing.
class OpenedDirectories {
 public:
  /// The references must outlive this object.
  OpenedDirectories(Volumes& volumes, StorageSettings settings, const Config& config, const protocol::Clock& clock)
      : volumes_(volumes), settings_(std::move(settings)), config_(config), clock_(clock) {}

  /// The first step of startup: surveys log.dirs, and opens the directory with the metadata.
  std::string open_metadata();
  DataDirectory& metadata() const { return *metadata_; }
  /// Before open_metadata(), it lists one directory without a path, which suits a store in memory.
  const DirectorySurvey& survey() const { return survey_; }
  /// The metadata directory's record at startup. A broker that has only ever had one directory has none.
  const std::optional<storage::DirectoryRecord>& record() const { return record_; }

  /// Lane only.
  std::list<OpenedDirectory>& secondaries() { return secondaries_; }

  // Any thread. These wait for the disk.

  SurveyedDirectory survey_again(const std::string& path) const { return survey_directory(volumes_, path); }
  /// An empty directory gets the record in `found` first.
  std::string open_secondary(const SurveyedDirectory& found, OpenedDirectory& into) const;
  /// Removes the lock that a failed store still holds.
  protocol::Result<void> remove_lock(const std::string& path) const;
  /// A secondary directory's record is never replaced, so another file at its path means another directory.
  protocol::Result<FileIdentity> identify_record(const std::string& path) const;

 private:
  std::string open(const std::string& path, std::unique_ptr<DataDirectory>& into) const;
  std::string record_metadata_directory();
  std::string format(const SurveyedDirectory& empty) const;

  Volumes& volumes_;
  const StorageSettings settings_;
  const Config& config_;
  const protocol::Clock& clock_;
  DirectorySurvey survey_{.directories = {SurveyedDirectory{}}};
  std::optional<storage::DirectoryRecord> record_;
  std::unique_ptr<DataDirectory> metadata_;
  std::list<OpenedDirectory> secondaries_;
};

}  // namespace braid::broker
