#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/membership.h"
#include "broker/metadata/records.h"

namespace braid::broker {

// The keys and values of the metadata history in etcd. See docs/internals/formats/etcd.md. Decoding fails with
// MetadataErrc::corrupt.

struct HistoryHead {
  std::string cluster_id;
  HistoryPosition position;
};

std::string encode_history_head(const HistoryHead& head);
protocol::Result<HistoryHead> decode_history_head(std::string_view value);

/// The first 8 bytes of the SHA-256 of `previous` followed by `bytes`.
std::uint64_t history_hash(std::uint64_t previous, std::string_view bytes);

std::string encode_history_payload(std::span<const MetadataRecord> records);
/// Appends to `records`.
protocol::Result<void> decode_history_payload(std::string_view payload, std::vector<MetadataRecord>& records);

/// The value of a log entry or a snapshot.
struct HistoryValue {
  std::int64_t index = 0;
  std::uint64_t base_hash = 0;  // of the previous entry; in a snapshot, of the last entry that it includes
  protocol::Uuid id = {};       // random, so that two brokers never write equal entries
  std::uint64_t payload_hash = 0;
  std::int32_t part_count = 0;
  std::string payload = {};  // empty if it is stored in parts
};

std::string encode_history_value(const HistoryValue& value);
protocol::Result<HistoryValue> decode_history_value(std::string_view bytes);

/// 20 decimal digits, so that keys sort by index.
std::string history_index_text(std::int64_t index);
/// 8 bytes, big-endian.
std::string history_hash_bytes(std::uint64_t hash);
std::string history_hash_text(std::uint64_t hash);

}  // namespace braid::broker
