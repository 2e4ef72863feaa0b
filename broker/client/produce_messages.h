#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/client/frames.h"

namespace braid::client {

// Produce requests and responses.

struct PartitionBatch {
  std::int32_t index = 0;
  ByteView records = {};
  std::string_view topic = {};  // replaces that of the request; the batches of a topic must be adjacent
};

struct ProduceArguments {
  std::string_view topic = {};
  std::span<const PartitionBatch> batches = {};
  std::int16_t acks = -1;
  std::optional<std::string_view> transactional_id = {};
};

/// The request borrows the records.
PreparedRequest prepare_produce(const ProduceArguments& arguments, std::int16_t version, std::string_view client_id);

struct ProduceResult {
  std::int32_t index = 0;
  protocol::ErrorCode error_code = protocol::ErrorCode::kNone;
  std::int64_t base_offset = 0;
  std::optional<std::string_view> error_message = {};
  std::string_view topic = {};
};

/// The results borrow from the frame and the arena, which is reset first.
Outcome<std::vector<ProduceResult>> decode_produce(ByteView frame, std::int16_t version, protocol::Arena& arena,
                                                   std::size_t topics_max = 1);

// The bodies of a request for one batch with acks=all, and of its response, for a broker that writes to a topic.
protocol::Bytes encode_produce_body(std::string_view topic, const PartitionBatch& batch, std::int32_t timeout_ms,
                                    std::int16_t version);
/// UNKNOWN_SERVER_ERROR if the body is malformed.
protocol::ErrorCode error_of_produce_body(ByteView body, std::int16_t version);

}  // namespace braid::client
