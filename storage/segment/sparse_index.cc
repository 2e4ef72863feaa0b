#include "storage/segment/sparse_index.h"

#include <algorithm>
#include <array>
#include <memory>

#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/env/file_syncs.h"
#include "storage/errors.h"
#include "storage/segment/limits.h"

namespace braid::storage {

SparseIndex::Entry SparseIndex::decode(ByteView bytes) const {
  protocol::Reader in(bytes);
  return {.key = kind_ == Kind::kOffset ? in.i32() : in.i64(), .value = in.i32()};
}

void SparseIndex::append(Entry entry) {
  const std::lock_guard lock(mutex_);
  buffer_.resize(buffer_.size() + entry_bytes(kind_));
  protocol::Writer out(MutableBytes(buffer_).last(entry_bytes(kind_)));
  if (kind_ == Kind::kOffset) {
    out.i32(static_cast<std::int32_t>(entry.key));
  } else {
    out.i64(entry.key);
  }
  out.i32(static_cast<std::int32_t>(entry.value));
}

Result<SparseIndex::Prefix> SparseIndex::below(std::int64_t Entry::* field, std::int64_t limit,
                                               std::optional<std::size_t> guess) {
  const std::size_t size = entry_bytes(kind_);
  std::size_t high = 0;
  {
    const std::lock_guard lock(mutex_);
    high = written_;
    for (std::size_t count = buffer_.size() / size; count > 0; --count) {
      const Entry entry = decode(ByteView(buffer_).subspan((count - 1) * size));
      if (entry.*field < limit) return Prefix{static_cast<std::int32_t>(written_ + count), entry};
    }
  }
  // Without the mutex, so that a reader waiting for the disk does not block appends.
  Prefix found;
  if (high == 0) return found;
  TRY(const std::unique_ptr<File> file, files_.open(path_, {}));
  // Steps away from the guess double until they pass the result. From then on they miss the range, which is bisected.
  std::size_t next = guess ? std::min(*guess, high - 1) : high;
  for (std::size_t low = 0, step = guess ? kIndexGuessStepEntries : 0; low < high; step *= 2) {
    const std::size_t middle = low <= next && next < high ? next : low + (high - low) / 2;
    std::array<std::byte, entry_bytes(Kind::kTime)> bytes{};
    TRY(const std::size_t read, file->read(middle * size, MutableBytes(bytes).first(size)));
    if (read < size) return make_error_code(StorageErrc::corrupt);
    if (const Entry entry = decode(bytes); entry.*field < limit) {
      low = middle + 1;
      next = middle + step;
      found = {static_cast<std::int32_t>(low), entry};
    } else {
      high = middle;
      next = step <= middle ? middle - step : high;
    }
  }
  return found;
}

Result<std::vector<SparseIndex::Entry>> SparseIndex::load() {
  const std::lock_guard lock(mutex_);
  const std::size_t size = entry_bytes(kind_);
  TRY(const std::unique_ptr<File> file, files_.open(path_, {}));
  protocol::Bytes stored(written_ * size);
  TRY(const std::size_t read, file->read(0, stored));
  if (read < stored.size()) return make_error_code(StorageErrc::corrupt);
  std::vector<Entry> entries;
  for (const ByteView bytes : {ByteView(stored), ByteView(buffer_)})
    for (std::size_t at = 0; at < bytes.size(); at += size) entries.push_back(decode(bytes.subspan(at)));
  return entries;
}

Result<void> SparseIndex::flush(std::size_t bytes_min) {
  const std::lock_guard lock(mutex_);
  if (buffer_.size() < bytes_min) return protocol::ok();
  TRY(const std::unique_ptr<File> file, files_.open(path_, {.mode = OpenMode::kCreate}));
  TRY_DO(file->write(written_ * entry_bytes(kind_), buffer_));
  written_ += buffer_.size() / entry_bytes(kind_);
  buffer_ = protocol::Bytes();
  unsynced_ = true;
  return protocol::ok();
}

Result<void> SparseIndex::write_back() {
  if (const std::lock_guard lock(mutex_); !unsynced_) return protocol::ok();
  return write_back_file(files_, path_);
}

Result<void> SparseIndex::sync() {
  if (const std::lock_guard lock(mutex_); !std::exchange(unsynced_, false)) return protocol::ok();
  TRY(const std::unique_ptr<File> file, files_.open(path_, {.mode = OpenMode::kCreate}));
  return file->sync();
}

bool SparseIndex::is_synced() {
  const std::lock_guard lock(mutex_);
  return buffer_.empty() && !unsynced_;
}

Result<void> SparseIndex::truncate(std::int32_t count) {
  const std::lock_guard lock(mutex_);
  const auto kept = static_cast<std::size_t>(count);
  written_ = std::min(written_, kept);
  buffer_.resize((kept - written_) * entry_bytes(kind_));
  TRY(const std::unique_ptr<File> file, files_.open(path_, {.mode = OpenMode::kCreate}));
  TRY(const std::uint64_t file_bytes, file->size());
  if (file_bytes == written_ * entry_bytes(kind_)) return protocol::ok();
  unsynced_ = true;
  return file->truncate(written_ * entry_bytes(kind_));
}

Result<void> SparseIndex::recover() {
  const std::lock_guard lock(mutex_);
  TRY(const std::unique_ptr<File> file, files_.open(path_, {.mode = OpenMode::kWrite}));
  TRY(const std::uint64_t file_bytes, file->size());
  const std::uint64_t known_bytes = written_ * entry_bytes(kind_);
  if (file_bytes < known_bytes) return make_error_code(StorageErrc::corrupt);
  return file_bytes > known_bytes ? file->truncate(known_bytes) : protocol::ok();
}

}  // namespace braid::storage
