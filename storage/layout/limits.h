#pragma once

#include <cstddef>

/// The bounds of storage/layout.
namespace braid::storage {

/// What an overlay holds in memory. Recovery rewrites at most the unsynced end of a log, 256 MiB by default.
inline constexpr std::size_t kOverlayBytesMax = std::size_t{1} << 30;

/// A conversion reads and writes this much at a time.
inline constexpr std::size_t kConvertChunkBytes = std::size_t{4} << 20;

/// The record of a broker's directories takes 22 bytes for each partition.
inline constexpr std::size_t kDirectoryRecordBytesMax = std::size_t{1} << 30;

}  // namespace braid::storage
