#include "storage/commitlog/format/identity.h"

#include <algorithm>
#include <memory>

#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/env/file_system.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

using protocol::Bytes;

constexpr const char* kPath = "identity";
constexpr std::uint32_t kMagic = 0x42524944;  // "BRID"
constexpr std::size_t kSlotBytes = 4096;
constexpr std::size_t kCoveredFrom = 8;
constexpr std::size_t kCoveredEnd = 80;

std::uint32_t slot_crc(ByteView slot) {
  return protocol::crc32c(slot.subspan(kCoveredFrom, kCoveredEnd - kCoveredFrom));
}

Bytes encode_slot(const Identity& identity, std::uint64_t sequence) {
  Bytes slot(kSlotBytes);
  protocol::Writer out(slot);
  out.u32(kMagic);
  out.u32(0);
  out.u32(identity.version);
  out.u32(identity.layout);
  out.u64(sequence);
  out.uuid(identity.store);
  out.uuid(identity.cluster);
  out.u32(identity.seed);
  out.u32(identity.has_log ? 1 : 0);
  out.i64(identity.file_bytes);
  out.i64(identity.unsynced_bytes_max);
  protocol::Writer(MutableBytes(slot).subspan(4)).u32(slot_crc(slot));
  return slot;
}

/// A slot as it was found; nullopt: damaged.
Result<std::optional<StoredIdentity>> decode_slot(ByteView slot, std::uint32_t layout) {
  protocol::Reader in(slot);
  if (slot.size() < kCoveredEnd || in.u32() != kMagic || in.u32() != slot_crc(slot))
    return std::optional<StoredIdentity>();
  StoredIdentity found;
  found.identity.version = in.u32();
  if (!is_readable_format(found.identity.version)) return make_error_code(StorageErrc::foreign);
  found.identity.layout = in.u32();
  found.sequence = in.u64();
  found.identity.store = in.uuid();
  found.identity.cluster = in.uuid();
  found.identity.seed = in.u32();
  found.identity.has_log = in.u32() != 0;
  found.identity.file_bytes = in.i64();
  found.identity.unsynced_bytes_max = in.i64();
  if (found.identity.layout != layout) return make_error_code(StorageErrc::foreign);
  return std::optional(found);
}

Result<void> write_slot(File& file, std::size_t slot, const StoredIdentity& stored) {
  TRY_DO(file.write(slot * kSlotBytes, encode_slot(stored.identity, stored.sequence)));
  return file.sync();
}

Result<std::optional<StoredIdentity>> read_slot(File& file, std::size_t slot, std::uint32_t layout) {
  Bytes bytes(kSlotBytes);
  const auto read = file.read(slot * kSlotBytes, bytes);
  return decode_slot(ByteView(bytes).first(read.has_value() ? *read : 0),
                     layout);  // what can't be read is as good as damaged
}

Result<std::array<std::optional<StoredIdentity>, 2>> read_slots(File& file, std::uint32_t layout) {
  std::array<std::optional<StoredIdentity>, 2> slots;
  for (std::size_t i = 0; i < slots.size(); ++i) {
    TRY(slots[i], read_slot(file, i, layout));
  }
  return slots;
}

}  // namespace

Result<std::array<std::optional<StoredIdentity>, 2>> read_identity(FileSystem& files, std::uint32_t layout) {
  TRY(const std::unique_ptr<File> file, files.open(kPath, {.mode = OpenMode::kRead}));
  return read_slots(*file, layout);
}

Result<std::optional<StoredIdentity>> load_identity(FileSystem& files) {
  auto opened = files.open(kPath, {.mode = OpenMode::kWrite});
  if (opened.has_error() && is_missing(opened.error())) return std::optional<StoredIdentity>();
  if (opened.has_error()) return opened.error();
  File& file = **opened;
  TRY(const auto slots, read_slots(file, kCommitLogLayoutId));
  if (!slots[0] && !slots[1]) return make_error_code(StorageErrc::no_identity);
  const std::size_t newest = !slots[0] || (slots[1] && slots[1]->sequence > slots[0]->sequence) ? 1 : 0;
  StoredIdentity found = *slots[newest];
  found.repaired = !slots[1 - newest];
  if (found.repaired || slots[1 - newest]->sequence != found.sequence) {
    // On a full disk the repair is left to the next call.
    if (const auto wrote = write_slot(file, 1 - newest, found); wrote.has_error())
      TRY_DO(is_disk_full(wrote) ? file.sync() : wrote);
  }
  return std::optional(found);
}

Result<void> store_identity(FileSystem& files, const Identity& identity, std::uint64_t sequence) {
  TRY(const std::unique_ptr<File> file, files.open(kPath, {.mode = OpenMode::kCreate}));
  for (std::size_t slot = 0; slot < 2; ++slot) TRY_DO(write_slot(*file, slot, {identity, sequence}));
  return files.sync_directory("");
}

Result<void> update_identity(FileSystem& files, const Identity& identity) {
  TRY(const std::optional<StoredIdentity> stored, load_identity(files));
  if (!stored) return make_error_code(StorageErrc::no_identity);
  Identity updated = identity;
  updated.version = std::max(identity.version, stored->identity.version);
  return store_identity(files, updated, stored->sequence + 1);
}

}  // namespace braid::storage
