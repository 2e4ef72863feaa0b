#include "storage/index/index_file.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "protocol/base/check.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/env/io_admission.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

constexpr std::size_t kSlotPageBytes = 4096;
/// Writing the clean pages between two dirty ones this close costs less than another paced write.
constexpr std::size_t kJoinedSlotPagesMax = kIoOperationBytes / kSlotPageBytes;

}  // namespace

Result<IndexFileHeader> read_index_file_header(File& file, const IndexGeometry& geometry) {
  TRY(const std::uint64_t size, file.size());
  std::array<std::byte, kIndexFileHeaderBytes> bytes{};
  TRY_DO(file.read(0, bytes));
  const IndexFileHeader header = IndexFileHeader::decode(bytes);
  if (size != geometry.file_bytes() || header.next_entry < 0 || header.next_entry > geometry.entries)
    return make_error_code(StorageErrc::corrupt);
  return header;
}

IndexFileWriter::IndexFileWriter(std::unique_ptr<File> file, const IndexGeometry& geometry)
    : file_(std::move(file)),
      geometry_(geometry),
      table_(geometry.entry_position(0)),
      dirty_pages_(table_.size() / kSlotPageBytes + 1) {}

Result<IndexFileWriter> IndexFileWriter::create(FileSystem& files, const std::string& path,
                                                const IndexGeometry& geometry) {
  TRY(auto file, files.open(path, {.mode = OpenMode::kCreate}));
  TRY_DO(file->truncate(0));
  TRY_DO(file->truncate(geometry.file_bytes()));
  return IndexFileWriter(std::move(file), geometry);
}

Result<IndexFileWriter> IndexFileWriter::open(FileSystem& files, const std::string& path,
                                              const IndexGeometry& geometry) {
  TRY(auto file, files.open(path, {.mode = OpenMode::kWrite}));
  IndexFileWriter writer(std::move(file), geometry);
  TRY(writer.header_, read_index_file_header(*writer.file_, geometry));
  TRY_DO(writer.file_->read(0, writer.table_));
  return writer;
}

void IndexFileWriter::add(std::int32_t key_hash, std::int64_t position, std::int64_t timestamp) {
  protocol::check(header_.next_entry < geometry_.entries, "the IndexFile has space");
  if (header_.next_entry == 1) header_ = {timestamp, timestamp, position};
  header_.end_timestamp = std::max(header_.end_timestamp, timestamp);
  header_.end_position = position;

  const std::size_t slot_at = IndexGeometry::slot_position(key_hash % geometry_.slots);
  const MutableBytes slot = MutableBytes(table_).subspan(slot_at);
  const IndexFileEntry entry{key_hash, position, header_.seconds_of(timestamp), protocol::Reader(slot).i32()};
  if (entry.previous == 0) ++header_.slots_used;
  protocol::Writer(slot).i32(header_.next_entry++);
  dirty_pages_[slot_at / kSlotPageBytes] = true;
  buffered_.resize(buffered_.size() + kIndexFileEntryBytes);
  entry.encode(MutableBytes(buffered_).last(kIndexFileEntryBytes));
}

Result<void> IndexFileWriter::write_entries(std::size_t bytes_min) {
  if (buffered_.size() < bytes_min) return protocol::ok();
  TRY_DO(file_->write(geometry_.entry_position(header_.next_entry) - buffered_.size(), buffered_));
  buffered_.clear();
  return protocol::ok();
}

Result<void> IndexFileWriter::sync() {
  if (synced_entries_ == header_.next_entry) return protocol::ok();
  TRY_DO(write_entries());
  header_.encode(table_);
  TRY_DO(file_->write(0, ByteView(table_).first(kIndexFileHeaderBytes)));
  TRY_DO(file_->sync());
  TRY_DO(write_slots());
  TRY_DO(file_->sync());
  dirty_pages_.assign(dirty_pages_.size(), false);
  synced_entries_ = header_.next_entry;
  return protocol::ok();
}

Result<void> IndexFileWriter::write_slots() {
  for (std::size_t page = 0; page < dirty_pages_.size(); ++page) {
    if (!dirty_pages_[page]) continue;
    const std::size_t begin = page * kSlotPageBytes;
    for (std::size_t next = page + 1; next < dirty_pages_.size() && next - page <= kJoinedSlotPagesMax; ++next)
      if (dirty_pages_[next]) page = next;
    const std::size_t end = std::min((page + 1) * kSlotPageBytes, table_.size());
    TRY_DO(file_->write(begin, ByteView(table_).subspan(begin, end - begin)));
  }
  return protocol::ok();
}

}  // namespace braid::storage
