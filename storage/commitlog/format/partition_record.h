#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/types.h"

namespace braid::storage {

struct PartitionRecord;

/// In place of kept_as_of, with no bytes: the record was too large with them, and what is known of them stands.
inline constexpr Offset kKeptIsNotSaid{-1};

/// A PartitionRecord of which all lies elsewhere: good until that changes. Thousands are encoded at once, on the lane.
struct PartitionRecordView {
  TopicId topic;
  QueueId queue;
  std::uint32_t indexing = 0;
  std::string_view name;
  Offset start;
  Offset end;
  std::span<const EpochStart> epochs;
  Offset kept_as_of;
  protocol::ByteView kept;

  PartitionRecord copy() const;
};

/// All of a partition but where its batches lie: what a snapshot in the log and a checkpoint say about it. Grammar:
/// docs/internals/formats/checkpoint.md. A value.
struct PartitionRecord {
  TopicId topic;
  QueueId queue;
  std::uint32_t indexing = 0;
  std::string name;
  Offset start;
  Offset end;
  std::vector<EpochStart> epochs;
  Offset kept_as_of;
  protocol::Bytes kept;

  PartitionRecordView view() const;
  bool operator==(const PartitionRecord&) const = default;
};

/// Kafka's rule for names: such a name is safe as a directory.
bool is_topic_name(std::string_view name);

std::size_t encoded_size(const PartitionRecordView& record);
void encode(const PartitionRecordView& record, protocol::Writer& out);
/// The reader fails where the bytes are no record; counts are bounded by the bytes that are there.
PartitionRecord decode_partition_record(protocol::Reader& in);

}  // namespace braid::storage
