#include "storage/relocation/catalog_reader.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "protocol/base/crc32c.h"
#include "protocol/records/record_batch.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/env/resource_shortage.h"
#include "storage/errors.h"
#include "storage/layout/offline_store.h"
#include "storage/limits.h"
#include "storage/relocation/limits.h"
#include "storage/relocation/relocation_catalog.h"
#include "storage/segment/crc_repair.h"

namespace braid::storage {
namespace {

/// What the bytes at the place of a catalog entry still tell.
struct SalvagedEntry {
  enum class Known : std::uint8_t { kNothing, kTopic, kPartition, kEverything };

  Known known = Known::kNothing;
  PartitionKey key = {};
  Bytes stored = {};       // empty if the size is unknown
  bool is_placed = false;  // its base offset is the expected one
};

PartitionKey stored_key_of(ByteView batch) {
  protocol::Reader in(batch.subspan(protocol::kBatchHeaderBytes));
  in.varint();  // the record's length
  in.skip(4);   // attributes, timestamp delta, offset delta, null key
  in.varint();  // the value's length
  in.skip(1);   // version
  return {in.uuid(), QueueId{in.i32()}};
}

/// The CRC does not cover the batch's length, but it covers that of its only record.
std::array<std::int64_t, 2> possible_sizes_of(ByteView bytes) {
  protocol::Reader record(bytes.subspan(protocol::kBatchHeaderBytes));
  const std::int64_t record_bytes = record.varint();
  const std::int64_t length = protocol::Reader(bytes.subspan(protocol::batch_layout::kBatchLength)).i32();
  return {static_cast<std::int64_t>(bytes.size() - record.remaining()) + record_bytes,
          length + std::int64_t{protocol::kBatchPrefixBytes}};
}

SalvagedEntry salvage_entry(ByteView bytes, Offset expected) {
  namespace layout = protocol::batch_layout;
  if (bytes.size() <= protocol::kBatchHeaderBytes) return {};
  SalvagedEntry entry{.key = stored_key_of(bytes), .is_placed = protocol::Reader(bytes).i64() == expected.value};
  if (entry.is_placed) entry.known = SalvagedEntry::Known::kTopic;
  const std::uint32_t crc = protocol::Reader(bytes.subspan(layout::kCrc)).u32();
  for (const std::int64_t size : possible_sizes_of(bytes)) {
    if (size <= std::int64_t{protocol::kBatchHeaderBytes} || size > std::ssize(bytes)) continue;
    const ByteView stored = bytes.first(static_cast<std::size_t>(size));
    Bytes repaired(stored.begin(), stored.end());
    if (!repair_one_byte(MutableBytes(repaired).subspan(layout::kAttributes), crc)) continue;
    const bool is_intact = protocol::crc32c(stored.subspan(layout::kAttributes)) == crc;
    entry.known = is_intact ? SalvagedEntry::Known::kEverything : SalvagedEntry::Known::kPartition;
    entry.key = stored_key_of(repaired);
    entry.stored.assign(stored.begin(), stored.end());
    break;
  }
  return entry;
}

/// Replays an entry whose CRC matches, whatever has happened to the fields before the CRC.
Result<void> replay_salvaged(Bytes batch, Offset offset, RelocationEntries& entries) {
  protocol::Writer out(batch);
  out.i64(offset.value);
  out.i32(static_cast<std::int32_t>(batch.size() - protocol::kBatchPrefixBytes));
  out.i32(0);  // leader epoch
  out.i8(protocol::kBatchMagic);
  return replay_relocation_batch(batch, entries);
}

/// A segment of the catalog holds nothing but its entries, so the next intact one can be found after any damage.
std::map<Offset, SalvagedEntry> salvage_segment(ByteView rest, Offset next) {
  std::map<Offset, SalvagedEntry> entries;
  while (!rest.empty()) {
    const SalvagedEntry& entry = entries[next] = salvage_entry(rest, next);
    ++next.value;
    rest = rest.subspan(std::max<std::size_t>(entry.stored.size(), 1));
    for (; entry.stored.empty() && !rest.empty(); rest = rest.subspan(1)) {
      const std::optional<BatchSummary> batch = summarize_batch(rest);
      if (!batch || batch->base < next || batch->bytes > std::ssize(rest) ||
          !protocol::RecordBatch(rest.first(static_cast<std::size_t>(batch->bytes))).crc_matches())
        continue;
      next = batch->base;
      break;
    }
  }
  return entries;
}

class CatalogReader {
 public:
  CatalogReader(LayoutSpace& layout, PartitionId catalog, Bytes* copy)
      : layout_(layout), inner_(layout.store()), catalog_(catalog), copy_(copy), end_(inner_.view(catalog).end) {}

  Result<CatalogContents> run() {
    for (next_ = inner_.view(catalog_).start; next_ < end_;) {
      TRY(const std::size_t count, read_batches());
      if (count > 0) continue;
      TRY(SalvagedEntry entry, salvage());
      if (is_shared_ && !entry.is_placed) {  // the ConsumeQueue may be at fault, and is rebuilt by this
        inner_.request_sync();
        TRY_DO(OfflineStore(inner_).work());
        TRY(const std::size_t repaired_count, read_batches());
        if (repaired_count > 0) continue;
        TRY(entry, salvage());
      }
      TRY_DO(take(entry));
    }
    forget_unknown_topics();
    return std::move(contents_);
  }

 private:
  Result<ReadPlan> plan() { return inner_.plan_read(catalog_, {next_, end_, kCatalogReadBytes}); }

  /// Returns the number of entries, which is 0 if the next one cannot be read.
  Result<std::size_t> read_batches() {
    TRY(const ReadPlan planned, plan());
    const Result<ReadBatches> found = inner_.read(planned);
    if (found.has_error() && is_resource_shortage(found.error())) return found.error();
    if (found.has_error()) return std::size_t{0};
    for (const ByteView batch : found->batches) {
      TRY_DO(replay_relocation_batch(batch, contents_.entries));
      contents_.offsets[stored_key_of(batch)] = next_;
      ++next_.value;
      if (copy_ != nullptr) copy_->insert(copy_->end(), batch.begin(), batch.end());
    }
    return found->batches.size();
  }

  Result<SalvagedEntry> salvage() {
    TRY(const ReadPlan planned, plan());
    const std::optional<FilePosition> place = layout_.find_damage(planned);
    if (!place) return SalvagedEntry{};
    Result<SalvagedEntry> entry = is_shared_ ? salvage_from_log(*place) : salvage_from_segment(place->path);
    if (entry.has_error() && !is_resource_shortage(entry.error())) return SalvagedEntry{};  // unreadable
    return entry;
  }

  Result<SalvagedEntry> salvage_from_log(const FilePosition& place) {
    TRY(const std::unique_ptr<File> file, layout_.file_system().open(place.path, {}));
    window_.resize(kCatalogReadBytes);
    TRY(const std::size_t count, file->read(static_cast<std::uint64_t>(place.position + kEntryHeaderBytes), window_));
    return salvage_entry(ByteView(window_).first(count), next_);
  }

  Result<SalvagedEntry> salvage_from_segment(const std::string& path) {
    if (std::exchange(salvaged_path_, path) != path) {
      salvaged_.clear();
      TRY(const Bytes file, load_catalog_file(layout_.file_system(), path));
      salvaged_ = salvage_segment(file, segment_base_of(path.substr(path.rfind('/') + 1)).value_or(Offset{0}));
    }
    return salvaged_[next_];
  }

  Result<void> take(const SalvagedEntry& entry) {
    contents_.is_damaged = true;
    if (copy_ != nullptr) copy_->insert(copy_->end(), entry.stored.begin(), entry.stored.end());
    switch (entry.known) {
      case SalvagedEntry::Known::kNothing:
        contents_.lost_by_anyone = next_;
        break;
      case SalvagedEntry::Known::kTopic:
        contents_.lost_by_topic[entry.key.topic] = next_;
        break;
      case SalvagedEntry::Known::kPartition:
        contents_.lost_by_partition[entry.key] = next_;
        break;
      case SalvagedEntry::Known::kEverything:
        TRY_DO(replay_salvaged(entry.stored, next_, contents_.entries));
        contents_.offsets[entry.key] = next_;
        break;
    }
    ++next_.value;
    return protocol::ok();
  }

  /// No checksum vouches for these topic ids, but damage does not turn one topic's random id into another's.
  void forget_unknown_topics() {
    if (contents_.lost_by_topic.empty()) return;
    std::set<TopicId> known;
    for (const PartitionId partition : inner_.partitions()) known.insert(inner_.view(partition).topic);
    for (const auto& [key, entry] : contents_.entries) known.insert(key.topic);
    for (const auto& [topic, offset] : contents_.lost_by_topic)
      if (!known.contains(topic)) contents_.lost_by_anyone = std::max(contents_.lost_by_anyone, offset);
  }

  LayoutSpace& layout_;
  LogStore& inner_;
  const PartitionId catalog_;
  Bytes* const copy_;
  const Offset end_;
  const bool is_shared_ = !layout_.shared_files().empty();
  Offset next_;
  CatalogContents contents_;
  Bytes window_;
  std::string salvaged_path_;
  std::map<Offset, SalvagedEntry> salvaged_;  // of that file
};

}  // namespace

bool CatalogContents::may_have_lost_entry(const PartitionKey& key) const {
  const auto offset_in = [](const auto& all, const auto& name) {
    const auto found = all.find(name);
    return found == all.end() ? Offset{-1} : found->second;
  };
  return std::max({lost_by_anyone, offset_in(lost_by_topic, key.topic), offset_in(lost_by_partition, key)}) >
         offset_in(offsets, key);
}

Result<CatalogContents> read_relocation_catalog(LayoutSpace& layout, Bytes* copy) {
  const std::optional<PartitionId> catalog = layout.store().find(kRelocationTopicId, QueueId{0});
  if (!catalog) return CatalogContents{};
  return CatalogReader(layout, *catalog, copy).run();
}

Result<void> replay_catalog_segment(ByteView file, Offset base, RelocationEntries& entries) {
  for (const auto& [offset, entry] : salvage_segment(file, base))
    if (entry.known == SalvagedEntry::Known::kEverything) TRY_DO(replay_salvaged(entry.stored, offset, entries));
  return protocol::ok();
}

Result<Bytes> load_catalog_file(FileSystem& files, const std::string& path) {
  TRY(const std::unique_ptr<File> file, files.open(path, {}));
  TRY(const std::uint64_t size, file->size());
  if (size > kCheckpointBytesMax) return make_error_code(StorageErrc::corrupt);
  Bytes bytes(size);
  TRY(const std::size_t count, file->read(0, bytes));
  bytes.resize(count);
  return bytes;
}

}  // namespace braid::storage
