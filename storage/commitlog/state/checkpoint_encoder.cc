#include "storage/commitlog/state/checkpoint_encoder.h"

#include <algorithm>
#include <utility>

#include "protocol/base/check.h"
#include "protocol/wire/writer.h"
#include "storage/commitlog/state/slice_map.h"

namespace braid::storage {
namespace {

/// Appends exactly `bytes`, which `encode_into` writes.
template <class Encode>
void append_encoded(protocol::Bytes& to, std::size_t bytes, Encode encode_into) {
  to.resize(to.size() + bytes);
  protocol::Writer out(protocol::MutableBytes(to).last(bytes));
  encode_into(out);
  protocol::check(out.position() == bytes, "the size was computed before");
}

/// A lost range may be longer than a run's count allows, and then takes several runs.
std::uint32_t count_encoded_runs(const ConsumeQueue& queue) {
  std::uint32_t runs = queue.run_count();
  if (queue.end().value - queue.begin().value <= INT32_MAX) return runs;
  for (std::uint32_t i = 0; i < queue.run_count(); ++i) {
    const auto found = queue.run(i);
    runs += static_cast<std::uint32_t>((found.end.value - found.run.first.value - 1) / INT32_MAX);
  }
  return runs;
}

void encode_waiting_runs(const ConsumeQueue& queue, std::uint32_t runs, protocol::Writer& out) {
  out.i64(std::max(queue.written_end(), queue.begin()).value);
  out.u32(runs);
  for (std::uint32_t i = 0; i < queue.run_count(); ++i) {
    const auto found = queue.run(i);
    for (Offset at = found.run.first; at < found.end;) {
      const std::int64_t count = std::min<std::int64_t>(found.end.value - at.value, INT32_MAX);
      out.i32(static_cast<std::int32_t>(count));
      out.i64(found.run.position.value);
      out.i32(found.run.size_bytes);
      out.i64(found.run.tag_hash);
      out.i64(found.run.timestamp_max);
      at.value += count;
    }
  }
}

protocol::Bytes encode_removals(const ShardState& state) {
  std::size_t size = 4;
  for (const Removal& removal : state.removals()) size += 16 + 4 + 2 + removal.name.size() + 1;
  protocol::Bytes bytes;
  append_encoded(bytes, size, [&](protocol::Writer& out) {
    out.u32(static_cast<std::uint32_t>(state.removals().size()));
    for (const Removal& removal : state.removals()) {
      out.uuid(removal.topic);
      out.i32(removal.queue.value);
      out.u16(static_cast<std::uint16_t>(removal.name.size()));
      out.bytes(protocol::as_bytes(removal.name));
      out.boolean(removal.topic_gone);
    }
  });
  return bytes;
}

bool has_compact_queue(const ShardPartition& partition) {
  return partition.identity->queue_format.load() == QueueFormat::kCompact;
}

}  // namespace

// Files are sealed in log order, so only the last slices of a partition are visited.
CheckpointEncoder::CheckpointEncoder(const ShardState& state)
    : state_(state),
      sealed_(state.sealed()),
      unsealed_from_{sealed_.empty() ? INT64_MIN : sealed_.rbegin()->first.value + 1},
      partition_count_(static_cast<std::uint32_t>(state.partitions().size())),
      last_(state.partitions().empty() ? PartitionId{0} : state.partitions().rbegin()->first),
      removals_(encode_removals(state)) {
  for (const LogPosition file : state.files()) files_.try_emplace(file);
}

void CheckpointEncoder::preserve(const ShardPartition& partition) {
  if (partition.id < next_ || partition.id > last_) return;
  const auto [place, is_new] = preserved_.try_emplace(partition.id);
  if (!is_new) return;
  Preserved& preserved = place->second;
  append_partition(partition, preserved.bytes);
  for (const Slice& slice : partition.slices.from_file(unsealed_from_)) preserved.unsealed.push_back(slice);
  preserved.is_compact = has_compact_queue(partition);
}

protocol::Bytes CheckpointEncoder::next_piece(std::size_t bytes) {
  protocol::check(!is_done_, "a checkpoint has one last piece");
  protocol::Bytes piece;
  if (encoded_count_ == 0) append_encoded(piece, 4, [&](protocol::Writer& out) { out.u32(partition_count_); });
  const auto end = state_.partitions().end();
  for (auto live = state_.partitions().lower_bound(next_); encoded_count_ < partition_count_;) {
    if (!preserved_.empty() && (live == end || preserved_.begin()->first <= live->first)) {
      const auto preserved = preserved_.extract(preserved_.begin());
      piece.insert(piece.end(), preserved.mapped().bytes.begin(), preserved.mapped().bytes.end());
      list_partition(preserved.mapped().unsealed, preserved.mapped().is_compact);
      next_ = PartitionId{preserved.key().value + 1};
    } else {
      protocol::check(live != end && live->first <= last_, "a partition is preserved before it is removed");
      append_partition(live->second, piece);
      list_partition(live->second.slices.from_file(unsealed_from_), has_compact_queue(live->second));
      next_ = PartitionId{live->first.value + 1};
    }
    if (live != end && live->first < next_) ++live;
    if (piece.size() >= bytes) break;
  }
  is_done_ = encoded_count_ == partition_count_;
  if (is_done_) append_sections(piece);
  return piece;
}

void CheckpointEncoder::append_partition(const ShardPartition& partition, protocol::Bytes& to) {
  const PartitionRecordView record = state_.record(partition);
  const std::uint32_t runs = count_encoded_runs(partition.queue);
  append_encoded(to, encoded_size(record) + 8 + 4 + runs * kCheckpointRunBytes + 8, [&](protocol::Writer& out) {
    encode(record, out);
    encode_waiting_runs(partition.queue, runs, out);
    out.i64(partition.slices.empty() ? INT64_MAX : partition.slices.all().front().file.value);
  });
  waiting_.bytes += partition.queue.waiting_bytes();
  waiting_.count += runs > 0 ? 1 : 0;
}

template <class Slices>
void CheckpointEncoder::list_partition(const Slices& unsealed, bool is_compact) {
  for (const Slice& slice : unsealed) {
    FileSlices& file = files_[slice.file];
    ++file.count;
    append_encoded(file.bytes, 4 + kEncodedSliceBytes, [&](protocol::Writer& out) {
      out.u32(encoded_count_);
      encode_slice(slice, out);
    });
  }
  if (is_compact) compact_.push_back(encoded_count_);
  ++encoded_count_;
}

void CheckpointEncoder::append_sections(protocol::Bytes& to) const {
  const auto append_number = [&to](std::size_t number) {
    append_encoded(to, 4, [&](protocol::Writer& out) { out.u32(static_cast<std::uint32_t>(number)); });
  };
  append_number(files_.size());
  for (const auto& file : files_) {
    append_encoded(to, 8, [&](protocol::Writer& out) { out.i64(file.first.value); });
    if (const auto sealed = sealed_.find(file.first); sealed != sealed_.end()) {
      append_number(kSealedFileMark);
      append_number(sealed->second);
    } else {
      append_number(file.second.count);
      to.insert(to.end(), file.second.bytes.begin(), file.second.bytes.end());
    }
  }
  to.insert(to.end(), removals_.begin(), removals_.end());
  // The list is left out when it is empty. Programs that do not know the compact format reject a slot that has it, and
  // so never mistake leftover files for a queue.
  if (!compact_.empty()) append_number(compact_.size());
  for (const std::uint32_t number : compact_) append_number(number);
}

}  // namespace braid::storage
