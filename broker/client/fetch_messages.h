#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "broker/client/frames.h"
#include "broker/client/limits.h"
#include "protocol/base/uuid.h"

namespace braid::client {

// Fetch requests and responses.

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

/// A request for one topic, without a fetch session.
PreparedRequest prepare_fetch(const FetchArguments& arguments, std::int16_t version, std::string_view client_id);

struct FetchedPartition {
  std::int32_t index = 0;
  protocol::ErrorCode error_code = protocol::ErrorCode::kNone;
  std::int64_t high_watermark = 0;
  ByteView records = {};
  std::multimap<std::int64_t, std::int64_t> aborted = {};  // the producer ids of aborted transactions, by first offset
  std::string_view topic = {};                             // up to version 12
  protocol::Uuid topic_id = {};                            // from version 13
  std::int64_t log_start = -1;
  std::int64_t diverges_at = -1;  // the log differs from what the client has read, at this offset or before
};

/// The records borrow from the frame. Resets the arena. Fails if the response has an error of its own.
Outcome<std::vector<FetchedPartition>> decode_fetch(ByteView frame, std::int16_t version, protocol::Arena& arena);

/// One partition of a request in a fetch session.
struct SessionPartition {
  std::string_view topic = {};
  protocol::Uuid topic_id = {};
  std::int32_t index = 0;
  std::int64_t offset = 0;
  std::int32_t leader_epoch = -1;
  std::int32_t last_fetched_epoch = -1;  // of the batch before `offset`
};

struct SessionFetchArguments {
  std::int32_t session_id = 0;
  std::int32_t session_epoch = 0;
  std::span<const SessionPartition> changed = {};  // those of one topic are adjacent, also in `forgotten`
  std::span<const SessionPartition> forgotten = {};
  std::int32_t bytes_max = kFetchBytes;
  std::int32_t partition_bytes_max = kPartitionFetchBytes;
  std::int32_t wait_ms = 0;
};

/// A read_uncommitted request.
PreparedRequest prepare_session_fetch(const SessionFetchArguments& arguments, std::int16_t version,
                                      std::string_view client_id);

struct FetchResult {
  protocol::ErrorCode error_code = protocol::ErrorCode::kNone;
  std::int32_t session_id = 0;
  std::int32_t throttle_ms = 0;
  std::vector<FetchedPartition> partitions = {};
};

/// Like decode_fetch(), but an error of the whole response is part of the result.
Outcome<FetchResult> decode_fetch_result(ByteView frame, std::int16_t version, protocol::Arena& arena);

}  // namespace braid::client
