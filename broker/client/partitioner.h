#pragma once

#include <cstdint>

#include "protocol/base/bytes.h"

namespace braid::client {

/// The partition that Kafka's Java producer chooses for a key: its MurmurHash2, without the sign bit, modulo the count.
std::int32_t partition_for_key(protocol::ByteView key, std::int32_t partition_count);

}  // namespace braid::client
