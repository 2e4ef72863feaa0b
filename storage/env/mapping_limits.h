#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The bounds of reads through file mappings.
namespace braid::storage {

/// A mapping serves new reads for this long. That is also how long a verified range is trusted.
inline constexpr std::chrono::seconds kMappingLifetime{5};

/// The pages of a mapping that was not read for this long are unmapped, so that they stop counting as the broker's
/// resident memory and the kernel can evict them cheaply.
inline constexpr std::chrono::milliseconds kMappingIdleTime{500};

/// All mappings of the process cover at most this much, and at most this fraction of RLIMIT_AS.
inline constexpr std::uint64_t kMappedBytesMax = std::uint64_t{1} << 40;
inline constexpr std::uint64_t kAddressSpacePerMappedByte = 8;
/// A new mapping leaves this fraction of RLIMIT_AS free, because a failed allocation ends the process.
inline constexpr std::uint64_t kAddressSpacePerFreeByte = 4;

/// A response may keep a deleted file of any size for this long, so that a consumer that is reading can finish it.
inline constexpr std::chrono::seconds kDeletedFileGrace{5};

/// Verified ranges that one mapping remembers, at about 64 bytes each. A partition that is read in order needs one.
inline constexpr std::size_t kVerifiedRangesMax = 1024;

/// A smaller read is copied, which costs less than looking up its pages and pinning the file.
inline constexpr std::size_t kMappedReadBytesMin = std::size_t{32} << 10;

/// One mincore call covers at most this many pages, and spans no larger gap: 32 pages cost as much as another call.
inline constexpr std::size_t kResidencyPagesMax = 4096;
inline constexpr std::ptrdiff_t kResidencyGapBytesMax = std::ptrdiff_t{128} << 10;

/// The kernel cuts a MADV_WILLNEED hint to the device's read-ahead, which by default is at least this.
inline constexpr std::size_t kPrefetchBytesMax = std::size_t{128} << 10;

/// The largest folio in the page cache with 4 KiB pages. A larger one only makes evict_pages() fail.
inline constexpr std::uint64_t kFolioBytesMax = std::uint64_t{2} << 20;

}  // namespace braid::storage
