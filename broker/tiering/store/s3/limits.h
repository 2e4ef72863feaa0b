#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// S3's limit for an object that is written with a single request.
inline constexpr std::uint64_t kS3PutBytesMax = std::uint64_t{5} << 30;
/// No object is larger, and no server has to parse a larger position in a range.
inline constexpr std::uint64_t kS3ObjectBytesMax = std::uint64_t{1} << 46;

/// The attempts of one call. The pauses between them add up to at most 1.5 seconds, and callers retry more slowly.
inline constexpr int kS3AttemptsMax = 5;
inline constexpr std::chrono::milliseconds kS3FirstPause{100};
inline constexpr std::chrono::milliseconds kS3LongestPause{800};
/// The redirects that one attempt follows.
inline constexpr int kS3RedirectsMax = 5;

/// An error or a set of credentials.
inline constexpr std::size_t kS3ShortResponseBytesMax = 256 * 1024;
/// A listing, or the errors of a removal: 1,000 keys of 1,024 bytes, with escapes and metadata.
inline constexpr std::size_t kS3LongResponseBytesMax = 8 * 1024 * 1024;
/// How much of a server's explanation is shown.
inline constexpr std::size_t kS3ExplanationBytesMax = 300;
inline constexpr std::size_t kS3RegionBytesMax = 32;

/// S3 refuses a request whose time differs from its own by more than this.
inline constexpr std::int64_t kS3ClockSkewMsMax = 15 * 60 * 1000;

/// Temporary credentials are renewed this long before they expire, or after half of a shorter lifetime.
inline constexpr std::int64_t kAwsRenewalLeadMs = 5 * 60 * 1000;
/// Credentials without an expiry are looked up again this often, so that a changed profile file takes effect.
inline constexpr std::int64_t kAwsReloadIntervalMs = 60 * 1000;
/// The least time between two look-ups, however many calls fail.
inline constexpr std::int64_t kAwsLookupPauseMs = 1000;
/// Ends a chain of `source_profile` that has a loop.
inline constexpr int kAwsSourceProfilesMax = 8;
/// How often the wait for a `credential_process` checks for its exit and for a shutdown.
inline constexpr int kAwsProcessPollMs = 20;
/// A session token of STS has a few kilobytes.
inline constexpr std::size_t kAwsCredentialBytesMax = 32 * 1024;

}  // namespace braid::broker
