#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "broker/client/frames.h"
#include "broker/client/limits.h"

namespace braid::client {

// Fetch requests and responses for one topic, without a fetch session.

struct FetchPosition {
  std::int32_t index = 0;
  std::int64_t offset = 0;
};

struct FetchArguments {
  std::string_view topic = {};
  std::span<const FetchPosition> positions = {};
  std::int32_t wait_ms = 0;
  bool read_committed = false;
  std::int32_t partition_bytes_max = kPartitionFetchBytes;
};

PreparedRequest prepare_fetch(const FetchArguments& arguments, std::int16_t version, std::string_view client_id);

struct FetchedPartition {
  std::int32_t index = 0;
  protocol::ErrorCode error_code = protocol::ErrorCode::kNone;
  std::int64_t high_watermark = 0;
  ByteView records = {};
  std::multimap<std::int64_t, std::int64_t> aborted = {};  // the producer ids of aborted transactions, by first offset
};

/// The records borrow from the frame. Resets the arena. Fails if the response has an error of its own.
Outcome<std::vector<FetchedPartition>> decode_fetch(ByteView frame, std::int16_t version, protocol::Arena& arena);

}  // namespace braid::client
