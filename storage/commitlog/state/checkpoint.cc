#include "storage/commitlog/state/checkpoint.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/commitlog/format/identity.h"
#include "storage/commitlog/state/checkpoint_encoder.h"
#include "storage/commitlog/state/slice_digest.h"
#include "storage/commitlog/state/slice_map.h"
#include "storage/consumequeue/consume_queue_format.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

using protocol::Bytes;
using protocol::Reader;
using protocol::Writer;

constexpr std::uint32_t kMagic = 0x42524350;  // "BRCP"
constexpr std::size_t kHeaderBytes = 64;
constexpr std::size_t kCoveredFrom = 8;

std::uint32_t header_crc(ByteView slot) {
  return protocol::crc32c(slot.subspan(kCoveredFrom, kHeaderBytes - kCoveredFrom));
}
std::uint32_t store_crc(const protocol::Uuid& store) { return protocol::crc32c(std::as_bytes(std::span(store.bytes))); }

ConsumeQueue decode_queue(Offset start, Reader& in) {
  const Offset written_end{in.i64()};
  if (written_end < start || written_end.value > kQueueOffsetEnd) in.fail();
  if (!in.ok()) return ConsumeQueue();
  ConsumeQueue queue = ConsumeQueue::restored(start, written_end);
  const std::uint32_t runs = in.u32();
  if (runs > in.remaining() / kCheckpointRunBytes) in.fail();
  if (in.ok()) queue.reserve_runs(std::min(runs, kQueueRunsMax));
  LogPosition before{0};
  for (std::uint32_t i = 0; in.ok() && i < runs; ++i) {
    const std::int32_t count = in.i32();
    const LogPosition position{in.i64()};
    const std::int32_t size_bytes = in.i32();
    const std::int64_t tag = in.i64();
    const std::int64_t timestamp = in.i64();
    if (count <= 0 || count > kQueueOffsetEnd - queue.end().value || position.value < 0 ||
        (position.value != 0 && (position < before || size_bytes <= 0)))
      in.fail();
    if (!in.ok()) break;
    if (position.value == 0) {
      queue.append_lost(count);
    } else {
      queue.append_run(QueuedEntry{position, size_bytes, timestamp}, tag, count);
    }
    if (position.value != 0) before = position;
  }
  return queue;
}

/// A partition that was read from a slot. Slices below `first_file` are those of a deleted predecessor.
struct Restored {
  ShardPartition* partition = nullptr;
  LogPosition first_file;

  /// Slice maps do not record later truncations. Each one shows in the first offset of the next slice.
  void add(const Slice& slice) const {
    if (slice.file < first_file) return;
    partition->slices.truncate(slice.first);
    partition->slices.add(slice);
  }

  void add(SliceBlock block) const {
    const bool is_worth_packing = block.run().totals.slices >= std::int64_t{kDigestedFilesMin};
    if (is_worth_packing && block.run().first_file >= first_file && block.has_rising_offsets()) {
      partition->slices.truncate(block.run().first);
      if (partition->slices.empty() || partition->slices.back().file < block.run().first_file)
        return partition->slices.add(std::move(block));
    }
    for (std::size_t slot = block.next_slot(0); slot < kBlockSlots; slot = block.next_slot(slot + 1))
      add(block.at(slot));
  }
};

/// Where the slices of sealed files come from.
struct SealedSource {
  FileSystem* files = nullptr;
  LogGeometry geometry;
  bool uses_digests = false;
};

/// Adds the slices of all sealed files to their partitions. Returns false if a slice map is damaged.
bool restore_sealed(const SealedSource& source, const std::vector<Restored>& partitions, ShardState& state) {
  if (source.files == nullptr) return true;
  const auto add = [&](const TopicId& topic, QueueId queue, auto slices) {
    // Restored partitions have consecutive ids.
    if (const auto id = state.find(topic, queue))
      partitions[id->value - partitions.front().partition->id.value].add(std::move(slices));
  };
  std::map<LogPosition, SealedFiles> groups;
  if (source.uses_digests) groups = find_digest_groups(source.geometry, state.sealed());
  LogPosition digested_end{INT64_MIN};
  for (const auto& [file, crc] : state.sealed()) {
    if (!groups.empty() && groups.begin()->first <= file) {
      const auto group = groups.extract(groups.begin());
      if (auto digest = load_slice_digest(*source.files, group.key(), group.mapped())) {
        for (DigestedSlices& each : *digest) add(each.topic, each.queue, std::move(each.block));
        state.digests().insert(group.key());
        digested_end = digest_group_end(source.geometry, file);
      }
    }
    if (file < digested_end) continue;
    const auto map = load_slice_map(*source.files, file, crc);
    if (map.has_error()) return false;
    for (const MappedSlice& mapped : *map) add(mapped.topic, mapped.queue, mapped.slice);
  }
  return true;
}

void decode_files(const std::vector<Restored>& partitions, const SealedSource& source, ShardState& state, Reader& in) {
  std::vector<std::pair<std::uint32_t, Slice>> unsealed;
  const std::uint32_t files = in.u32();
  for (std::uint32_t i = 0; in.ok() && i < files; ++i) {
    const LogPosition file{in.i64()};
    if (file.value < 0 || file.value == INT64_MAX || (i > 0 && file <= *state.files().rbegin())) in.fail();
    state.restore_file(file);
    const std::uint32_t slices = in.u32();
    if (slices == kSealedFileMark) {
      if (state.sealed().size() != i) in.fail();
      state.seal(file, in.u32());
      continue;
    }
    for (std::uint32_t j = 0; in.ok() && j < slices; ++j) {
      const std::uint32_t number = in.u32();
      if (number >= partitions.size()) in.fail();
      unsealed.emplace_back(number, decode_slice(file, in));
    }
  }
  if (in.ok() && !restore_sealed(source, partitions, state)) in.fail();
  if (!in.ok()) return;
  for (const auto& [number, slice] : unsealed) partitions[number].add(slice);
  for (const Restored& restored : partitions) restored.partition->slices.truncate(restored.partition->queue.end());
  state.count_restored_slices();
}

void decode_removals(ShardState& state, Reader& in) {
  const std::uint32_t removals = in.u32();
  for (std::uint32_t i = 0; in.ok() && i < removals; ++i) {
    Removal removal;
    removal.topic = in.uuid();
    removal.queue.value = in.i32();
    const std::uint16_t name_bytes = in.u16();
    removal.name = protocol::as_text(in.bytes(name_bytes));
    removal.topic_gone = in.boolean();
    if (in.ok()) state.removals().push_back(std::move(removal));
  }
}

void decode_compact_list(const std::vector<Restored>& partitions, Reader& in) {
  if (in.remaining() == 0) return;
  const std::uint32_t count = in.u32();
  if (count == 0) in.fail();
  for (std::uint32_t i = 0; in.ok() && i < count; ++i) {
    const std::uint32_t number = in.u32();
    if (number >= partitions.size()) in.fail();
    if (in.ok()) partitions[number].partition->identity->queue_format.store(QueueFormat::kCompact);
  }
}

/// What a slot's first bytes say of the rest.
struct ReadHead {
  ReadCheckpoint read;
  std::uint64_t payload_bytes = 0;
  std::uint32_t payload_crc = 0;
};

/// `begin`: the slot's header, or more of it; `slot_bytes`: of the whole slot.
ReadHead read_head(ByteView begin, std::uint64_t slot_bytes, const protocol::Uuid& store) {
  using enum CheckpointFault;
  ReadHead head;
  if (begin.size() < kHeaderBytes) return head;
  CheckpointHeader& header = head.read.header;
  Reader in(begin);
  const bool has_magic = in.u32() == kMagic;
  const bool has_crc = in.u32() == header_crc(begin);
  const bool is_known = is_readable_format(in.u32());
  head.payload_crc = in.u32();
  header.sequence = in.u64();
  header.position.value = in.i64();
  header.append_time = in.i64();
  header.incarnation = in.u32();
  in.skip(4);
  head.payload_bytes = in.u64();
  const bool is_ours = in.u32() == store_crc(store);
  const bool is_whole = head.payload_bytes <= slot_bytes - kHeaderBytes;
  head.read.fault = !has_magic  ? kNoMagic
                    : !has_crc  ? kHeaderCrc
                    : !is_known ? kNewer
                    : !is_ours  ? kForeign
                    : !is_whole ? kCut
                                : kNone;
  return head;
}

Bytes encode_slot_header(const CheckpointHeader& header, const protocol::Uuid& store, std::uint64_t payload_bytes,
                         std::uint32_t payload_crc) {
  Bytes bytes(kHeaderBytes);
  Writer out(bytes);
  out.u32(kMagic);
  out.u32(0);
  out.u32(kStateFileVersion);
  out.u32(payload_crc);
  out.u64(header.sequence);
  out.i64(header.position.value);
  out.i64(header.append_time);
  out.u32(header.incarnation);
  out.u32(0);
  out.u64(payload_bytes);
  out.u32(store_crc(store));
  out.u32(0);
  Writer(MutableBytes(bytes).subspan(4)).u32(header_crc(bytes));
  return bytes;
}

std::string slot_path(int slot) { return "checkpoint/" + std::to_string(slot); }

}  // namespace

Bytes encode_checkpoint(const CheckpointHeader& header, const protocol::Uuid& store, const ShardState& state) {
  return assemble_checkpoint(header, store, CheckpointEncoder(state).next_piece(SIZE_MAX));
}

Bytes assemble_checkpoint(const CheckpointHeader& header, const protocol::Uuid& store, ByteView payload) {
  Bytes slot = encode_slot_header(header, store, payload.size(), protocol::crc32c(payload));
  slot.insert(slot.end(), payload.begin(), payload.end());
  return slot;
}

ReadCheckpoint read_checkpoint(ByteView slot, const protocol::Uuid& store) {
  ReadHead head = read_head(slot, slot.size(), store);
  if (head.read.fault != CheckpointFault::kNone) return head.read;
  const bool matches = protocol::crc32c(slot.subspan(kHeaderBytes, head.payload_bytes)) == head.payload_crc;
  if (!matches) head.read.fault = CheckpointFault::kPayloadCrc;
  return head.read;
}

std::optional<CheckpointHeader> read_checkpoint_header(ByteView slot, const protocol::Uuid& store) {
  const ReadCheckpoint read = read_checkpoint(slot, store);
  return read.fault == CheckpointFault::kNone ? std::optional(read.header) : std::nullopt;
}

std::optional<ShardState> decode_checkpoint(ByteView slot, const LogGeometry& geometry, FileSystem* files,
                                            bool uses_digests) {
  const std::uint32_t version = Reader(slot.subspan(kCoveredFrom)).u32();
  Reader header(slot.subspan(24));
  header.skip(8);
  const std::int64_t append_time = header.i64();
  const std::uint32_t incarnation = header.u32();
  header.skip(4);
  const std::uint64_t payload_bytes = header.u64();
  Reader in(slot.subspan(kHeaderBytes, payload_bytes));
  ShardState state(geometry);
  state.restore(incarnation, append_time);
  std::vector<Restored> restored;
  const std::uint32_t partitions = in.u32();
  for (std::uint32_t i = 0; in.ok() && i < partitions; ++i) {
    const PartitionRecord record = decode_partition_record(in);
    if (!in.ok() || state.find(record.topic, record.queue)) return std::nullopt;
    ConsumeQueue queue = decode_queue(record.start, in);
    if (!in.ok() || queue.end() != record.end) return std::nullopt;
    restored.push_back({&state.restore(record, std::move(queue)), LogPosition{version >= 2 ? in.i64() : 0}});
  }
  decode_files(restored, {files, geometry, uses_digests}, state, in);
  decode_removals(state, in);
  decode_compact_list(restored, in);
  return in.ok() && in.remaining() == 0 ? std::optional(std::move(state)) : std::nullopt;
}

std::optional<ReadCheckpoint> look_at_checkpoint_slot(FileSystem& files, int slot, const protocol::Uuid& store) {
  auto file = files.open(slot_path(slot), {.mode = OpenMode::kRead});
  if (file.has_error()) return std::nullopt;
  const auto size = (*file)->size();
  if (size.has_error() || *size == 0 || *size > kCheckpointBytesMax) return std::nullopt;
  std::array<std::byte, kHeaderBytes> begin;
  const auto read = (*file)->read(0, begin);
  if (read.has_error()) return std::nullopt;
  return read_head(ByteView(begin).first(*read), *size, store).read;
}

Bytes load_checkpoint_slot(FileSystem& files, int slot) {
  auto file = files.open(slot_path(slot), {.mode = OpenMode::kRead});
  if (file.has_error()) return {};
  const auto size = (*file)->size();
  if (size.has_error() || *size > kCheckpointBytesMax) return {};
  Bytes bytes(*size);
  const auto read = (*file)->read(0, bytes);
  if (read.has_error() || *read != bytes.size()) bytes.clear();
  return bytes;
}

Result<void> store_checkpoint(FileSystem& files, int slot, ByteView bytes) {
  TRY(const std::unique_ptr<File> file, files.open(slot_path(slot), {.mode = OpenMode::kCreate}));
  TRY_DO(file->write(0, bytes));
  const auto complete = [&] -> Result<void> {
    TRY_DO(file->truncate(bytes.size()));
    TRY_DO(file->sync());
    return files.sync_directory("checkpoint");
  };
  const Result<void> completed = complete();
  // The slot may be valid, but holes do not spare the position of a checkpoint that has failed.
  if (is_disk_full(completed)) TRY_DO(files.remove_file(slot_path(slot)));
  return completed;
}

Result<void> PartialCheckpoint::append(ByteView piece) {
  if (file_ == nullptr) {
    const Result<void> renamed = files_.rename(slot_path(slot_), kPartialCheckpointPath);
    if (renamed.has_error() && !is_missing(renamed.error())) return renamed;
    TRY(file_, files_.open(kPartialCheckpointPath, {.mode = OpenMode::kCreate}));
  }
  TRY_DO(file_->write(kHeaderBytes + payload_bytes_, piece));
  payload_bytes_ += piece.size();
  payload_crc_ = protocol::crc32c(piece, payload_crc_);
  return protocol::ok();
}

Result<void> PartialCheckpoint::complete(const CheckpointHeader& header, const protocol::Uuid& store) {
  TRY_DO(file_->write(0, encode_slot_header(header, store, payload_bytes_, payload_crc_)));
  TRY_DO(file_->truncate(kHeaderBytes + payload_bytes_));
  TRY_DO(file_->sync());
  file_.reset();
  TRY_DO(files_.rename(kPartialCheckpointPath, slot_path(slot_)));
  return files_.sync_directory("checkpoint");
}

// As in store_checkpoint(), a slot must not stay valid after a failure.
Result<void> PartialCheckpoint::discard() {
  file_.reset();
  TRY_DO(remove_tree(files_, slot_path(slot_)));
  return remove_tree(files_, std::string(kPartialCheckpointPath));
}

Result<void> check_space_for_checkpoint(FileSystem& files, int slot, std::uint64_t bytes) {
  TRY(const DiskSpace space, files.space());
  if (space.total_bytes == 0 || bytes <= space.available_bytes / 2) return protocol::ok();
  const auto file = files.open(slot_path(slot), {.mode = OpenMode::kRead});
  if (file.has_error()) return is_missing(file.error()) ? file_error(ENOSPC) : file.error();
  TRY(const std::uint64_t allocated, (*file)->allocated_bytes());
  if (bytes > allocated + space.available_bytes / 2) return file_error(ENOSPC);
  return protocol::ok();
}

Result<void> remove_checkpoints(FileSystem& files) {
  for (const int slot : {0, 1}) {
    const auto gone = files.remove_file(slot_path(slot));
    if (gone.has_error() && !is_missing(gone.error())) return gone;
  }
  return files.sync_directory("checkpoint");
}

}  // namespace braid::storage
