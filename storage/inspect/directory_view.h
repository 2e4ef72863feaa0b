#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/commitlog/format/identity.h"
#include "storage/commitlog/read/log_scan.h"
#include "storage/env/passing_file_system.h"

namespace braid::storage {

/// A directory as it was at one moment, although a broker goes on writing to it. The constructor captures, in order:
///
/// 1. the files that make claims about others: the identity, the checkpoints and the partition catalog;
/// 2. the names in the shard's directory and in `commitlog/`;
/// 3. the end of the CommitLog. Entries that are appended later read as zeros, and the files after it are not listed.
///
/// A broker writes data before it refers to it, so everything that the view claims has been written. Other files are
/// read as they are now, and the broker may have deleted or truncated them. is_current() tells whether that can be so.
/// The view of a stopped directory hides nothing. It holds no descriptor of its own. One thread.
class DirectoryView final : public PassingFileSystem {
 public:
  /// `shard` is a directory of `files`, which must outlive the view. The view must outlive the files that it opens.
  DirectoryView(FileSystem& files, std::string shard);

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override;
  Result<std::vector<DirectoryEntry>> list(std::string_view directory) override;

  /// Whether everything that was read so far belongs to the captured state. Once false, it stays false. The cost is
  /// proportional to the files that were used since the last call.
  bool is_current();
  /// The last file that open() did not find.
  const std::string& last_missing() const { return last_missing_; }

 private:
  class ObservedFile;
  using Listings = std::map<std::string, std::vector<DirectoryEntry>, std::less<>>;

  Listings list_captured_directories();
  void capture_files(const std::optional<Identity>& identity);
  void capture_log_end(const Identity& identity);
  LogScan scan(std::set<LogPosition> log_files) const;
  bool has_entry_at(LogPosition position) const;
  bool log_has_grown();
  void hide_appended(LogPosition position, MutableBytes bytes);

  /// Records that a path was used. The name of a directory ends with a slash.
  void observe(const std::string& name, std::optional<std::int64_t> fingerprint);
  bool is_unchanged(const std::string& name);
  bool captured_file_is_unchanged(const std::string& path, std::size_t compared_bytes_max);

  FileSystem& files_;
  const std::string shard_;

  // These are constant after the construction.
  std::map<std::string, std::optional<protocol::Bytes>, std::less<>> captured_files_;  // nullopt: missing
  Listings listings_;
  LogGeometry geometry_;
  std::uint32_t seed_ = 0;
  std::optional<LogPosition> log_end_;  // where the next entry will begin; nullopt without a readable CommitLog

  std::map<std::string, std::int64_t> fingerprints_;  // of each path, when it was first used
  std::set<std::string> unchecked_;                   // the paths that were used since is_current()
  std::string last_missing_;
  bool log_has_grown_ = false;
  bool is_current_ = true;
};

}  // namespace braid::storage
