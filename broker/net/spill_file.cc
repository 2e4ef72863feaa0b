#include "broker/net/spill_file.h"

#include <algorithm>
#include <cerrno>
#include <string_view>

#include "broker/net/limits.h"
#include "protocol/base/crc32c.h"

namespace braid::broker {

using protocol::Result;

Result<std::vector<SpilledExtent>> SpillFile::write(std::span<const UnsentPiece> pieces) {
  Result<std::vector<SpilledExtent>> extents = copy(pieces);
  close_if_unused();
  return extents;
}

Result<std::vector<SpilledExtent>> SpillFile::copy(std::span<const UnsentPiece> pieces) {
  std::size_t total_bytes = 0;
  for (const UnsentPiece& piece : pieces) total_bytes += piece.bytes.size();
  const std::size_t wanted_blocks = (total_bytes + kSpillBlockBytes - 1) / kSpillBlockBytes;
  TRY_DO(open());
  TRY_DO(grow(wanted_blocks));

  std::vector<SpilledExtent> extents;
  std::size_t copied_bytes = 0;
  for (auto [position, rest] : pieces) {
    while (!rest.empty()) {
      const std::uint32_t block = free_blocks_[free_blocks_.size() - 1 - copied_bytes / kSpillBlockBytes];
      const auto begin = static_cast<std::uint32_t>(copied_bytes % kSpillBlockBytes);
      const protocol::ByteView part = rest.first(std::min(rest.size(), kSpillBlockBytes - begin));
      TRY_DO(file_->write(std::uint64_t{block} * kSpillBlockBytes + begin, part));
      if (begin == 0 || extents.back().end_position() != position) extents.push_back({position, block, begin});
      extents.back().size_bytes += static_cast<std::uint32_t>(part.size());
      extents.back().crc = protocol::crc32c(part, extents.back().crc);
      rest = rest.subspan(part.size());
      position += part.size();
      copied_bytes += part.size();
    }
  }
  free_blocks_.resize(free_blocks_.size() - wanted_blocks);
  return extents;
}

Result<void> SpillFile::open() {
  if (file_) return protocol::ok();
  constexpr std::string_view kName = "responses.tmp";  // a crash may leave it behind, empty
  TRY(directory_, open_directory_());
  TRY(auto created, directory_->open(kName, {.mode = storage::OpenMode::kCreate, .read_ahead = false}));
  TRY_DO(directory_->remove_file(kName));
  file_ = std::move(created);
  return protocol::ok();
}

Result<void> SpillFile::grow(std::size_t wanted_blocks) {
  if (free_blocks_.size() >= wanted_blocks) return protocol::ok();
  const auto count = static_cast<std::uint32_t>(block_count_ + wanted_blocks - free_blocks_.size());
  TRY(const storage::DiskSpace space, directory_->space());
  const std::uint64_t usable_bytes = space.available_bytes + std::uint64_t{block_count_} * kSpillBlockBytes;
  if (std::uint64_t{count} * kSpillBlockBytes > std::min(kSpillBytesMax, usable_bytes / kSpillFreeSpaceDivisor))
    return storage::file_error(ENOSPC);
  for (std::uint32_t block = count; block > block_count_; --block) free_blocks_.push_back(block - 1);
  block_count_ = count;
  return protocol::ok();
}

Result<protocol::RecycledBytes> SpillFile::read(const SpilledExtent& extent) {
  if (!file_) return storage::file_error(EIO);  // the connection has closed since it asked
  protocol::RecycledBytes bytes(extent.size_bytes);
  TRY(const std::size_t count, file_->read(std::uint64_t{extent.block} * kSpillBlockBytes + extent.begin, bytes));
  if (count < bytes.size() || protocol::crc32c(bytes) != extent.crc) return storage::file_error(EIO);
  return bytes;
}

void SpillFile::release(std::uint32_t block) {
  free_blocks_.push_back(block);
  close_if_unused();
}

void SpillFile::close_if_unused() {
  if (free_blocks_.size() < block_count_) return;
  file_.reset();
  directory_.reset();
  free_blocks_ = std::vector<std::uint32_t>();
  block_count_ = 0;
}

}  // namespace braid::broker
