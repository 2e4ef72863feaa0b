#pragma once

#include <cstddef>

/// The bounds of storage/layout.
namespace braid::storage {

/// What an overlay holds in memory. Recovery rewrites at most the unsynced end of a log, 256 MiB by default.
inline constexpr std::size_t kOverlayBytesMax = std::size_t{1} << 30;

/// A conversion reads and writes this much at a time.
inline constexpr std::size_t kConvertChunkBytes = std::size_t{4} << 20;

}  // namespace braid::storage
