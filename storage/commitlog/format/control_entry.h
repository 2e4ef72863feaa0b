#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/bytes.h"
#include "storage/commitlog/format/partition_record.h"
#include "storage/types.h"

/// Payloads of the control entries that have one: docs/internals/formats/commit_log.md. Pure; any thread.
namespace braid::storage {

/// Flags in the count of a "truncated" entry.
inline constexpr std::int32_t kTruncationResets = 1;       // the whole log is dropped, and restarts at the base offset
inline constexpr std::int32_t kTruncationStartsEpoch = 2;  // the entry's epoch begins at the base offset

struct CreatedPayload {
  std::uint32_t indexing = 0;  // reserved: written as 0, and only shown by `braid inspect`
  std::string name;
};

protocol::Bytes encode_created(std::uint32_t indexing, std::string_view name);
std::optional<CreatedPayload> decode_created(protocol::ByteView payload);

/// The optional payload of a "start moved" entry: the arguments of LogStore::keep_state. Borrows its bytes.
struct KeptStatePayload {
  Offset as_of;
  protocol::ByteView state;
};

protocol::Bytes encode_kept_state(const KeptStatePayload& kept);
std::optional<KeptStatePayload> decode_kept_state(protocol::ByteView payload);

/// A part of a state snapshot: some partitions, and in the last part the log files that are kept.
struct SnapshotPiece {
  LogPosition first_piece;  // the entry that the snapshot begins with
  std::vector<PartitionRecord> partitions;
  std::vector<LogPosition> files;  // of the last piece
};

protocol::Bytes encode(const SnapshotPiece& piece, bool last);
std::optional<SnapshotPiece> decode_snapshot_piece(protocol::ByteView payload, bool last);

}  // namespace braid::storage
