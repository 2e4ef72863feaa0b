#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// One section holds about two million offsets at this size.
inline constexpr std::uint64_t kCatalogSectionBytesMax = std::uint64_t{64} << 20;
/// A cluster's folder holds a few files for each section, and one for each unfinished restore.
inline constexpr std::size_t kCatalogListedKeysMax = std::size_t{1} << 20;
/// The section of the topics is replaced as a whole. Changes of topics without a generation are therefore collected for
/// this long for each topic of the cluster.
inline constexpr std::int64_t kCatalogDelayMsPerTopic = 1;
/// How often a reader lists the catalog again, because a running cluster has just replaced a section.
inline constexpr int kCatalogReadAttemptsMax = 5;

}  // namespace braid::broker
