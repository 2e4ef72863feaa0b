#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/testing/test_node.h"
#include "protocol/base/uuid.h"
#include "protocol/messages/error_code.h"
#include "protocol/records/record_batch_builder.h"

/// What tests of the data path ask of a TestNode again and again, and the answers in one piece.
namespace braid::broker {

/// Checked to succeed; its id.
protocol::Uuid create_topic(TestNode& node, const std::string& name, std::int32_t partitions = 1,
                            const std::vector<std::pair<std::string, std::string>>& configs = {});
protocol::ErrorCode delete_topic(TestNode& node, std::string_view name);
/// As the node has it now; it must be there.
MetadataImage::TopicPointer topic_of(TestNode& node, std::string_view name);

/// A batch of records with these values, no keys, and the timestamp kExampleTimestamp each.
protocol::Bytes batch_of_values(const std::vector<std::string>& values,
                                const protocol::BatchProperties& properties = {});

/// Where a Produce of one batch goes.
struct ProduceTo {
  std::string topic = "t";
  std::int32_t partition = 0;
  std::int16_t version = 9;
  std::int16_t acks = -1;
  std::int32_t timeout_ms = 30'000;
  protocol::Uuid id{};  // for versions that have no names
  std::optional<std::string_view> transactional_id = {};
};

struct Produced {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::int64_t base_offset = -1;
  std::int64_t log_append_time_ms = -1;
  std::int64_t log_start_offset = -1;
  std::string message{};
  std::vector<std::pair<std::int32_t, std::string>> record_errors{};
};

protocol::Bytes produce_frame(const std::optional<protocol::ByteView>& records, const ProduceTo& to = {});
/// The only partition of a Produce response without its header.
Produced decode_produced(protocol::ByteView body, std::int16_t version);
/// A request with one batch for each of several partitions of `to.topic`, by index.
using BatchesByPartition = std::vector<std::pair<std::int32_t, protocol::ByteView>>;
protocol::Bytes produce_frame_for_each(const BatchesByPartition& batches, const ProduceTo& to);
/// The errors and base offsets in the response to such a request, in its order.
std::vector<Produced> decode_each_produced(protocol::ByteView body, std::int16_t version);
/// Null records: none.
Produced produce(TestNode& node, const std::optional<protocol::ByteView>& records, const ProduceTo& to = {});

/// Whatever partition 0 of a topic holds, as a Fetch by name (before version 13) gives it.
protocol::Bytes stored(TestNode& node, const std::string& topic = "t", std::int16_t version = 12);

}  // namespace braid::broker
