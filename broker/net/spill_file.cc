#include "broker/net/spill_file.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string_view>

#include "broker/net/limits.h"
#include "protocol/base/crc32c.h"

namespace braid::broker {

using protocol::ByteView;
using protocol::Result;

namespace {

/// A block begins with one of these for each piece. The bytes of the pieces that are not mapped follow.
struct StoredPiece {
  const std::byte* mapped = nullptr;
  std::size_t size_bytes = 0;
};

struct PackedBlock {
  std::vector<StoredPiece> table;
  std::vector<ByteView> copied;
  std::size_t stored_bytes = 0;
  std::size_t output_bytes = 0;
};

std::vector<PackedBlock> pack_into_blocks(std::span<const UnsentPiece> pieces) {
  std::vector<PackedBlock> blocks;
  for (auto [rest, is_mapped] : pieces) {
    while (!rest.empty()) {
      if (blocks.empty() || blocks.back().stored_bytes + sizeof(StoredPiece) >= kSpillBlockBytes) blocks.emplace_back();
      PackedBlock& block = blocks.back();
      if (is_mapped || block.table.empty() || block.table.back().mapped != nullptr) {
        block.table.push_back({is_mapped ? rest.data() : nullptr, 0});
        block.stored_bytes += sizeof(StoredPiece);
      }
      const std::size_t bytes = is_mapped ? rest.size() : std::min(rest.size(), kSpillBlockBytes - block.stored_bytes);
      if (!is_mapped) {
        block.copied.push_back(rest.first(bytes));
        block.stored_bytes += bytes;
      }
      block.table.back().size_bytes += bytes;
      block.output_bytes += bytes;
      rest = rest.subspan(bytes);
    }
  }
  return blocks;
}

}  // namespace

Result<std::vector<SpilledBlock>> SpillFile::write(std::span<const UnsentPiece> pieces) {
  std::vector<SpilledBlock> blocks;
  const Result<void> saved = save(pieces, blocks);
  if (saved.has_value()) return blocks;
  TRY_DO(release(blocks));
  return saved.error();
}

Result<void> SpillFile::save(std::span<const UnsentPiece> pieces, std::vector<SpilledBlock>& blocks) {
  std::vector<PackedBlock> packed = pack_into_blocks(pieces);
  TRY_DO(grow(packed.size()));
  TRY_DO(open());
  for (PackedBlock& each : packed) {
    each.copied.insert(each.copied.begin(), std::as_bytes(std::span(each.table)));
    std::uint32_t crc = 0;
    for (const ByteView part : each.copied) crc = protocol::crc32c(part, crc);
    blocks.push_back({++last_id_, each.output_bytes, static_cast<std::uint32_t>(each.table.size()),
                      static_cast<std::uint32_t>(each.stored_bytes), crc});
    TRY_DO(file_->write(place(last_id_), each.copied));
  }
  return protocol::ok();
}

Result<void> SpillFile::open() {
  if (file_) return protocol::ok();
  constexpr std::string_view kName = "responses.tmp";  // a crash may leave it behind, empty
  TRY(auto created, directory_->open(kName, {.mode = storage::OpenMode::kCreate, .read_ahead = false}));
  TRY_DO(directory_->remove_file(kName));
  file_ = std::move(created);
  return protocol::ok();
}

Result<std::int64_t> SpillFile::allowed_bytes() {
  if (!directory_) {
    TRY(directory_, open_directory_());
  }
  TRY(const storage::DiskSpace space, directory_->space());
  const std::uint64_t usable_bytes = space.available_bytes + size_bytes();
  const std::uint64_t left_bytes = std::max(kSpillLeftBytesMin, usable_bytes / kSpillLeftSpaceDivisor);
  return static_cast<std::int64_t>(usable_bytes - std::min(usable_bytes, left_bytes));
}

Result<std::int64_t> SpillFile::fit_free_space() {
  if (places_.empty()) return std::int64_t{0};
  TRY(const std::int64_t allowed, allowed_bytes());
  TRY_DO(shrink(std::max(places_.size(), static_cast<std::size_t>(allowed) / kSpillBlockBytes)));
  return allowed - static_cast<std::int64_t>(size_bytes());
}

Result<void> SpillFile::grow(std::size_t wanted_blocks) {
  const std::size_t count = std::max(places_.size() + wanted_blocks, ids_.size());
  TRY(const std::int64_t allowed, allowed_bytes());
  if (count * kSpillBlockBytes > std::min(kSpillBytesMax, static_cast<std::uint64_t>(allowed)))
    return storage::file_error(ENOSPC);
  size_bytes_ = count * kSpillBlockBytes;
  for (std::size_t index = ids_.size(); index < count; ++index) free_places_.insert(index);
  ids_.resize(count);
  return protocol::ok();
}

std::uint64_t SpillFile::place(std::uint64_t id) {
  const std::size_t index = free_places_.extract(free_places_.begin()).value();
  ids_[index] = id;
  places_[id] = index;
  return index * kSpillBlockBytes;
}

Result<std::vector<LoadedBlock>> SpillFile::read(std::span<const SpilledBlock> blocks) {
  std::vector<LoadedBlock> loaded(blocks.size());
  for (std::size_t index = 0; index < blocks.size(); ++index) {
    TRY(loaded[index], load(blocks[index]));
  }
  return loaded;
}

Result<LoadedBlock> SpillFile::load(const SpilledBlock& block) {
  const auto found = places_.find(block.id);
  if (found == places_.end()) return storage::file_error(EIO);  // the connection has closed since it asked
  LoadedBlock loaded{protocol::RecycledBytes(block.stored_bytes), {}};
  TRY(const std::size_t count, file_->read(found->second * kSpillBlockBytes, loaded.memory));
  if (count < block.stored_bytes || protocol::crc32c(loaded.memory) != block.crc) return storage::file_error(EIO);
  const std::byte* next_copied = loaded.memory.data() + block.piece_count * sizeof(StoredPiece);
  for (std::size_t index = 0; index < block.piece_count; ++index) {
    StoredPiece piece;
    std::memcpy(&piece, loaded.memory.data() + index * sizeof piece, sizeof piece);
    loaded.pieces.emplace_back(piece.mapped != nullptr ? piece.mapped : next_copied, piece.size_bytes);
    if (piece.mapped == nullptr) next_copied += piece.size_bytes;
  }
  return loaded;
}

Result<void> SpillFile::release(std::span<const SpilledBlock> blocks) {
  for (const SpilledBlock& block : blocks) free_places_.insert(places_.extract(block.id).mapped());
  if (!places_.empty()) return shrink(kSpillSizeFactorMax * places_.size());
  file_.reset();
  directory_.reset();
  size_bytes_ = 0;
  ids_ = std::vector<std::uint64_t>();
  free_places_.clear();
  return protocol::ok();
}

Result<void> SpillFile::shrink(std::size_t count_max) {
  if (ids_.size() <= count_max) return protocol::ok();
  for (; ids_.size() > count_max; ids_.pop_back())
    if (free_places_.erase(ids_.size() - 1) == 0) TRY_DO(move_last_block());
  TRY_DO(file_->truncate(ids_.size() * kSpillBlockBytes));
  size_bytes_ = ids_.size() * kSpillBlockBytes;
  return protocol::ok();
}

Result<void> SpillFile::move_last_block() {
  protocol::RecycledBytes bytes(kSpillBlockBytes);
  TRY(const std::size_t count, file_->read((ids_.size() - 1) * kSpillBlockBytes, bytes));
  TRY_DO(file_->write(*free_places_.begin() * kSpillBlockBytes, ByteView(bytes).first(count)));
  place(ids_.back());
  return protocol::ok();
}

}  // namespace braid::broker
