#pragma once

#include <cstddef>

namespace braid::broker {

/// A block ends with the batch that brings it to this size. It is the least that a seek reads, and it keeps the index
/// of a 64 MiB object at 6 KiB.
inline constexpr std::size_t kObjectBlockBytes = 256 << 10;
/// What the writer reads from the log at once, which is all that it holds of the batches.
inline constexpr std::size_t kObjectWriteStepBytes = 1 << 20;
/// The size of one request while an object is verified.
inline constexpr std::size_t kObjectVerifyStepBytes = 8 << 20;

}  // namespace braid::broker
