#include "storage/commitlog/maintenance/state_snapshot.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "storage/limits.h"

namespace braid::storage {

Result<LogPosition> StateSnapshot::append_piece(const ShardState& state, const LogGeometry& geometry,
                                                ControlLog& control) {
  const auto record_bytes_max = static_cast<std::size_t>(geometry.file_bytes / 4);
  const auto piece_bytes = static_cast<std::size_t>(std::min(kSnapshotPieceBytes, geometry.file_bytes / 16));
  SnapshotPiece piece{.first_piece = first_piece_, .partitions = {}, .files = {}};
  std::size_t bytes = 0;
  auto next = state.partitions().lower_bound(next_);
  for (; next != state.partitions().end(); ++next) {
    PartitionRecordView record = state.record(next->second);
    if (encoded_size(record) > record_bytes_max) {
      record.kept_as_of = kKeptIsNotSaid;
      record.kept = {};
    }
    if (bytes > 0 && bytes + encoded_size(record) > piece_bytes) break;  // a larger one has a piece of its own
    bytes += encoded_size(record);
    piece.partitions.push_back(record.copy());
  }
  const bool is_last = next == state.partitions().end();
  if (is_last)
    std::ranges::copy_if(state.files(), std::back_inserter(piece.files),
                         [&](LogPosition file) { return std::ranges::find(left_out_, file) == left_out_.end(); });

  EntryHeader header;
  header.type = EntryType::kSnapshot;
  header.base = Offset{pieces_};
  header.count = is_last ? 1 : 0;
  const protocol::Bytes payload = encode(piece, is_last);
  const PartitionId following = is_last ? next_ : next->first;
  TRY(const LogPosition end, control.append(header, payload));
  if (pieces_ == 0) first_piece_.value = end.value - entry_size(static_cast<std::int64_t>(payload.size()));
  ++pieces_;
  next_ = following;
  is_complete_ = is_last;
  return end;
}

std::int64_t StateSnapshot::bytes_of(const ShardState& state) {
  std::size_t bytes = state.files().size() * sizeof(LogPosition);
  for (const auto& [id, partition] : state.partitions()) bytes += encoded_size(state.record(partition));
  return static_cast<std::int64_t>(bytes);
}

}  // namespace braid::storage
