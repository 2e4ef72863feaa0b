#pragma once

#include <cstdint>

namespace braid::broker {

/// S3's limit for an object that is written with a single request.
inline constexpr std::uint64_t kS3PutBytesMax = std::uint64_t{5} << 30;

}  // namespace braid::broker
