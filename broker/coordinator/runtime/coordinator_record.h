#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "protocol/base/bytes.h"
#include "protocol/wire/writer.h"

namespace braid::broker {

/// A record of a coordinator's internal topic. Without a value it is a tombstone.
struct CoordinatorRecord {
  protocol::Bytes key;
  std::optional<protocol::Bytes> value;

  std::size_t size_bytes() const { return key.size() + (value ? value->size() : 0); }
  std::optional<protocol::ByteView> value_view() const {
    return value ? std::optional<protocol::ByteView>(*value) : std::nullopt;
  }
};

/// Encodes a key or value as Kafka's coordinators do. `prefix` is the record type of a key, or the version of a value.
template <class Message>
protocol::Bytes encode_prefixed(std::int16_t prefix, const Message& message, std::int16_t version) {
  protocol::Bytes bytes(sizeof prefix + encoded_size(message, version));
  protocol::Writer out(bytes);
  out.i16(prefix);
  encode(message, version, out);
  return bytes;
}

}  // namespace braid::broker
