#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// A manifest moves this many entries of one level into a page. It therefore has about 3 KiB for each level, and five
/// levels list a billion objects.
inline constexpr std::size_t kEntriesPerPage = 32;
inline constexpr std::uint8_t kManifestLevelMax = 12;

/// A manifest is this large only with hundreds of thousands of open transactions.
inline constexpr std::uint64_t kManifestBytesMax = std::uint64_t{16} << 20;

/// Bounds the metadata of a partition. After an unclean election, a further transaction has to be aborted by hand.
inline constexpr std::size_t kSpanningInMetadataMax = 256;

/// How often a partition is read again, because a running cluster has replaced its manifest and deleted objects.
inline constexpr int kPartitionReadAttemptsMax = 20;
/// Bounds a listing of the manifests or objects of one partition.
inline constexpr std::size_t kPartitionListedKeysMax = std::size_t{4} << 20;

}  // namespace braid::broker
