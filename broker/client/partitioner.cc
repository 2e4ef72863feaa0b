#include "broker/client/partitioner.h"

#include <cstddef>

namespace braid::client {
namespace {

std::uint32_t little_endian(protocol::ByteView bytes) {
  std::uint32_t word = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) word |= std::to_integer<std::uint32_t>(bytes[i]) << (8 * i);
  return word;
}

std::uint32_t murmur2(protocol::ByteView bytes) {
  constexpr std::uint32_t kKafkaSeed = 0x9747b28c;
  constexpr std::uint32_t kMultiplier = 0x5bd1e995;
  std::uint32_t hash = kKafkaSeed ^ static_cast<std::uint32_t>(bytes.size());
  for (; bytes.size() >= 4; bytes = bytes.subspan(4)) {
    const std::uint32_t word = little_endian(bytes.first(4)) * kMultiplier;
    hash = (hash * kMultiplier) ^ ((word ^ (word >> 24)) * kMultiplier);
  }
  if (!bytes.empty()) hash = (hash ^ little_endian(bytes)) * kMultiplier;
  hash = (hash ^ (hash >> 13)) * kMultiplier;
  return hash ^ (hash >> 15);
}

}  // namespace

std::int32_t partition_for_key(protocol::ByteView key, std::int32_t partition_count) {
  return static_cast<std::int32_t>(murmur2(key) & 0x7fffffffU) % partition_count;
}

}  // namespace braid::client
