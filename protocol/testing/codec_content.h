#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <random>
#include <string_view>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/records/decompression.h"

namespace braid::protocol {

inline constexpr std::size_t kNoBound = std::numeric_limits<std::size_t>::max();

inline Bytes bytes_of(std::string_view text) { return {as_bytes(text).begin(), as_bytes(text).end()}; }

inline Bytes random_bytes(std::uint32_t seed, std::size_t size, unsigned different_values) {
  std::mt19937 random(seed);
  Bytes bytes(size);
  for (std::byte& byte : bytes) byte = static_cast<std::byte>(random() % different_values);
  return bytes;
}

inline Result<Bytes> unpack(Codec codec, ByteView packed, std::size_t bytes_max = kNoBound) {
  Decompressor decompressor;
  Bytes buffer;
  TRY(const ByteView content, decompress(codec, packed, bytes_max, decompressor, buffer));
  return Bytes(content.begin(), content.end());
}

inline Bytes joined(const Bytes& first, const Bytes& second) {
  Bytes both = first;
  both.insert(both.end(), second.begin(), second.end());
  return both;
}

}  // namespace braid::protocol
