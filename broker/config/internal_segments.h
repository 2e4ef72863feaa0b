#pragma once

#include <cstdint>

namespace braid::broker {

/// The cleaner never copies the segments of an internal topic, so trimmed records keep their space until their whole
/// segment is obsolete. The segments therefore roll at this size, even if `segment.bytes` is larger.
inline constexpr std::int64_t kInternalSegmentBytesMax = std::int64_t{1} << 20;

}  // namespace braid::broker
