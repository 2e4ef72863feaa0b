#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "storage/env/file_system.h"
#include "storage/index/index_file_format.h"

namespace braid::storage {

/// Reads the header. Fails with corrupt if the file's size or entry count is impossible.
Result<IndexFileHeader> read_index_file_header(File& file, const IndexGeometry& geometry);

/// Appends to one IndexFile, whose slots it keeps in memory. A failed call can be repeated. One thread.
class IndexFileWriter {
 public:
  /// Creates a sparse file, or empties an existing one.
  static Result<IndexFileWriter> create(FileSystem& files, const std::string& path, const IndexGeometry& geometry);
  static Result<IndexFileWriter> open(FileSystem& files, const std::string& path, const IndexGeometry& geometry);

  std::int32_t next_entry() const { return header_.next_entry; }
  /// Buffers an entry. The file must not be full.
  void add(std::int32_t key_hash, std::int64_t position, std::int64_t timestamp);
  /// Empties the buffer if it holds at least `bytes_min`, because each paced write costs a disk operation.
  /// Look-ups do not see the entries yet.
  Result<void> write_entries(std::size_t bytes_min = 1);
  /// Makes all entries durable and visible. A slot reaches the disk only after its entry, so chains stay intact for
  /// concurrent readers and after a power loss.
  Result<void> sync();

 private:
  IndexFileWriter(std::unique_ptr<File> file, const IndexGeometry& geometry);
  Result<void> write_slots();

  std::unique_ptr<File> file_;
  IndexGeometry geometry_;
  IndexFileHeader header_;
  protocol::Bytes table_;          // the header and the slots, as in the file
  std::vector<bool> dirty_pages_;  // of table_
  protocol::Bytes buffered_;
  std::int32_t synced_entries_ = 0;
};

}  // namespace braid::storage
