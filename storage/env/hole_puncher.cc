#include "storage/env/hole_puncher.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>

#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "storage/env/aligned_buffer.h"
#include "storage/env/io_admission.h"
#include "storage/env/io_scheduler.h"
#include "storage/env/mapped_file.h"
#include "storage/env/mapping_limits.h"
#include "storage/env/mapping_registry.h"

namespace braid::storage {
namespace {

Result<std::uint32_t> checksum_stored_bytes(File& file, FileRange range, std::uint32_t earlier) {
  protocol::Bytes bytes(range.bytes);
  TRY(const std::size_t count, file.read(range.at, bytes));
  if (count != bytes.size()) return file_error(EIO);
  return protocol::crc32c(bytes, earlier);
}

}  // namespace

bool can_punch_holes(File& file) {
  constexpr std::uint64_t kBeyondAnyAppendBytes = std::uint64_t{1} << 32;
  const Result<std::uint64_t> size = file.size();
  if (size.has_error()) return false;
  const Result<void> punched = file.punch_hole({*size + kBeyondAnyAppendBytes, kDirectAlignmentBytes});
  return punched.has_value() || is_disk_full(punched);
}

Result<std::optional<HolePuncher>> HolePuncher::begin(FileSystem& files, std::string path, File& file, LentBytes lent) {
  MappingRegistry& mappings = MappingRegistry::shared();
  if (lent == LentBytes::kRevoke) TRY_DO(mappings.revoke(file, 0));
  if (mappings.is_lent(file, 0)) return std::optional<HolePuncher>();
  return std::optional(HolePuncher(files, std::move(path), file, may_overwrite(file, 0)));
}

bool HolePuncher::is_atomic(FileRange header) { return header.at % kSectorBytes + header.bytes <= kSectorBytes; }

FileRange HolePuncher::hole_in(FileRange payload) const {
  // A socket keeps a folio unchanged only if the hole covers all of it.
  const std::uint64_t unit_bytes = may_overwrite_ ? kDirectAlignmentBytes : kFolioBytesMax;
  const std::uint64_t begin = (payload.at + unit_bytes - 1) / unit_bytes * unit_bytes;
  const std::uint64_t end = (payload.at + payload.bytes) / unit_bytes * unit_bytes;
  return begin < end ? FileRange{begin, end - begin} : FileRange{payload.at, 0};
}

Result<std::uint32_t> HolePuncher::checksum(FileRange payload, std::uint32_t earlier) {
  static constexpr std::array<std::byte, kDirectAlignmentBytes> kZeroBlock{};
  const FileRange hole = hole_in(payload);
  TRY(std::uint32_t crc, checksum_stored_bytes(*file_, {payload.at, hole.at - payload.at}, earlier));
  for (std::uint64_t done = 0; done < hole.bytes; done += kZeroBlock.size()) crc = protocol::crc32c(kZeroBlock, crc);
  const std::uint64_t hole_end = hole.at + hole.bytes;
  return checksum_stored_bytes(*file_, {hole_end, payload.at + payload.bytes - hole_end}, crc);
}

Result<void> HolePuncher::replace(ByteView header, FileRange payload, std::size_t unchanged_bytes) {
  const std::uint64_t at = payload.at - header.size();
  header = header.first(header.size() - unchanged_bytes);
  protocol::check(is_atomic({at, header.size()}), "a placeholder's header is in one sector");
  protocol::check(has_hole(payload), "a placeholder frees a block");
  // The hole separates the header's folio from the end of the file, so no append can race with the direct write.
  if (!may_overwrite_ && is_page_cached(*file_, at)) {
    TRY_DO(detach_page(*files_, path_, at));
    if (is_page_cached(*file_, at)) return protocol::ok();
  }
  TRY_DO(file_->write(at, header));
  holes_.push_back(hole_in(payload));
  return protocol::ok();
}

Result<void> HolePuncher::finish() {
  if (holes_.empty()) return protocol::ok();
  TRY_DO(file_->sync());
  for (const FileRange& hole : holes_) {
    const IoPermit permit(file_->scheduler().get(), kIoOperationBytes);  // it changes the file's extents
    TRY_DO(file_->punch_hole(hole));
  }
  std::array<std::byte, kDirectAlignmentBytes> block{};
  TRY_DO(file_->read(holes_.back().at, block));
  holes_.clear();
  if (std::ranges::any_of(block, [](std::byte each) { return each != std::byte{0}; })) return file_error(EOPNOTSUPP);
  return file_->sync();
}

}  // namespace braid::storage
