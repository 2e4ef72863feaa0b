#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/env/file_system.h"

namespace braid::storage {

/// A .index or .timeindex file: an array of entries whose keys and values both increase. The newest entries are
/// buffered; the file is open only during a call. The format has no checksum, so callers check an entry against the
/// batch it points to. Thread-safe; every call may wait for the disk.
class SparseIndex {
 public:
  enum class Kind : std::uint8_t {
    kOffset,  // 4-byte relative offset, 4-byte position
    kTime,    // 8-byte timestamp, 4-byte relative offset
  };
  struct Entry {
    std::int64_t key = 0;
    std::int64_t value = 0;
    bool operator==(const Entry&) const = default;
  };
  struct Prefix {
    std::int32_t count = 0;
    std::optional<Entry> last = {};
  };
  static constexpr std::size_t entry_bytes(Kind kind) { return kind == Kind::kOffset ? 8 : 12; }

  /// The file is taken to hold `count` entries.
  SparseIndex(FileSystem& files, std::string file_path, Kind kind, std::int32_t count)
      : files_(files), path_(std::move(file_path)), kind_(kind), written_(static_cast<std::size_t>(count)) {}

  const std::string& path() const { return path_; }
  void append(Entry entry);
  /// The entries whose `field` is below `limit`, by binary search. With a `guess` of their number, the search begins
  /// there and so touches fewer pages.
  Result<Prefix> below(std::int64_t Entry::* field, std::int64_t limit, std::optional<std::size_t> guess = {});
  Result<std::vector<Entry>> load();

  /// Writes the buffered entries if they take at least `bytes_min`.
  Result<void> flush(std::size_t bytes_min = 1);
  /// Sends the file to the disk if it has changed; see write_back_file().
  Result<void> write_back();
  /// Fsyncs the file if it has changed.
  Result<void> sync();
  /// Whether the file holds all entries, and has not changed since sync() last began.
  bool is_synced();
  /// Keeps the first `count` entries. Creates the file if it is missing.
  Result<void> truncate(std::int32_t count);
  /// Removes entries that the file holds beyond the known ones. Fails if it is missing or holds too few.
  Result<void> recover();

 private:
  Entry decode(ByteView bytes) const;

  FileSystem& files_;
  const std::string path_;
  const Kind kind_;
  std::mutex mutex_;
  std::size_t written_;  // entries in the file
  protocol::Bytes buffer_;
  bool unsynced_ = false;
};

}  // namespace braid::storage
