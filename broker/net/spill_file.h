#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/recycled_memory.h"
#include "protocol/base/result.h"
#include "storage/env/file_system.h"

namespace braid::broker {

/// Bytes that a connection has still to send. Of those in a mapped file, only the view is saved, so the mapping must
/// outlive the block.
struct UnsentPiece {
  protocol::ByteView bytes;
  bool is_mapped = false;
};

/// Consecutive pieces in the spill file.
struct SpilledBlock {
  std::uint64_t id = 0;          // never reused
  std::size_t output_bytes = 0;  // of its pieces
  std::uint32_t piece_count = 0;
  std::uint32_t stored_bytes = 0;
  std::uint32_t crc = 0;  // a block that the disk has lost would otherwise show another client's records
};

/// A block that was read back. Each mapped piece is whole. The others lie in `memory`, and may be joined or split.
struct LoadedBlock {
  protocol::RecycledBytes memory;
  std::vector<protocol::ByteView> pieces;
};

/// The temporary file that holds the unsent responses of slow clients. It has no name, is never fsynced, and exists
/// only while a block is in use. It shrinks by moving its last blocks into free places, because punching a hole would
/// first write the dirty pages to the disk. One thread, which its calls block.
class SpillFile {
 public:
  using Opener = std::function<protocol::Result<std::unique_ptr<storage::FileSystem>>()>;

  /// `open_directory` is called each time that the file is created.
  explicit SpillFile(Opener open_directory) : open_directory_(std::move(open_directory)) {}

  /// Saves the pieces in blocks of their own, in the same order. Fails with ENOSPC beyond kSpillBytesMax, or if it
  /// would take space that is left to the log. A failed call keeps no block.
  protocol::Result<std::vector<SpilledBlock>> write(std::span<const UnsentPiece> pieces);
  /// Fails with EIO if a block is not as it was written, or was released.
  protocol::Result<std::vector<LoadedBlock>> read(std::span<const SpilledBlock> blocks);
  /// Once for each block that write() has returned. After an error, the blocks are free, but the file has not shrunk.
  protocol::Result<void> release(std::span<const SpilledBlock> blocks);
  /// Measures the free space, and shrinks the file as far as it must and can. Returns by how many bytes the disk may
  /// fill up before the file is too large, which is negative if blocks must be released now.
  protocol::Result<std::int64_t> fit_free_space();

  /// Any thread.
  std::uint64_t size_bytes() const { return size_bytes_.load(std::memory_order_relaxed); }

 private:
  protocol::Result<void> open();
  /// The size that the free space allows now.
  protocol::Result<std::int64_t> allowed_bytes();
  protocol::Result<void> grow(std::size_t wanted_blocks);
  /// Adds each block to `blocks` before it writes it.
  protocol::Result<void> save(std::span<const UnsentPiece> pieces, std::vector<SpilledBlock>& blocks);
  protocol::Result<LoadedBlock> load(const SpilledBlock& block);
  /// Gives the block the first free place, and returns its position in the file.
  std::uint64_t place(std::uint64_t id);
  protocol::Result<void> shrink(std::size_t count_max);
  protocol::Result<void> move_last_block();

  const Opener open_directory_;
  std::unique_ptr<storage::FileSystem> directory_;
  std::unique_ptr<storage::File> file_;
  std::atomic<std::uint64_t> size_bytes_ = 0;
  std::uint64_t last_id_ = 0;
  std::vector<std::uint64_t> ids_;  // by place; that of a free place has no meaning
  std::set<std::size_t> free_places_;
  std::unordered_map<std::uint64_t, std::size_t> places_;  // by id
};

}  // namespace braid::broker
