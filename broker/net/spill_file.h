#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/recycled_memory.h"
#include "protocol/base/result.h"
#include "storage/env/file_system.h"

namespace braid::broker {

/// Bytes that a connection has still to send. The position counts all bytes of its output.
struct UnsentPiece {
  std::uint64_t position = 0;
  protocol::ByteView bytes;
};

/// Such bytes in the spill file. They lie within one block.
struct SpilledExtent {
  std::uint64_t position = 0;
  std::uint32_t block = 0;
  std::uint32_t begin = 0;  // in the block
  std::uint32_t size_bytes = 0;
  std::uint32_t crc = 0;  // a block that the disk has lost would otherwise show another client's records

  std::uint64_t end_position() const { return position + size_bytes; }
};

/// The temporary file that holds the unsent responses of slow clients. It has no name, is never fsynced, and exists
/// only while a block is in use. One thread, which its calls block.
class SpillFile {
 public:
  using Opener = std::function<protocol::Result<std::unique_ptr<storage::FileSystem>>()>;

  /// `open_directory` is called each time that the file is created.
  explicit SpillFile(Opener open_directory) : open_directory_(std::move(open_directory)) {}

  /// Copies the pieces into blocks of their own. The extents are in the same order, and those of a block are adjacent.
  /// Fails with ENOSPC beyond kSpillBytesMax or its part of the free space. A failed call keeps no block.
  protocol::Result<std::vector<SpilledExtent>> write(std::span<const UnsentPiece> pieces);
  /// Fails with EIO if the bytes are not those that were written.
  protocol::Result<protocol::RecycledBytes> read(const SpilledExtent& extent);
  /// Once for each block that write() has returned.
  void release(std::uint32_t block);

 private:
  protocol::Result<void> open();
  protocol::Result<void> grow(std::size_t wanted_blocks);
  protocol::Result<std::vector<SpilledExtent>> copy(std::span<const UnsentPiece> pieces);
  void close_if_unused();

  const Opener open_directory_;
  std::unique_ptr<storage::FileSystem> directory_;
  std::unique_ptr<storage::File> file_;
  std::uint32_t block_count_ = 0;
  std::vector<std::uint32_t> free_blocks_;  // taken from the back
};

}  // namespace braid::broker
