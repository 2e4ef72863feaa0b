#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// S3 allows keys of 1,024 bytes, which includes the prefix in the URL.
inline constexpr std::size_t kObjectKeyBytesMax = 700;
inline constexpr std::size_t kObjectPrefixBytesMax = 300;
/// File systems allow names of 255 bytes, and a temporary file adds to the name of its object.
inline constexpr std::size_t kObjectKeyPartBytesMax = 200;
/// S3's limit for a page of a listing and for one DeleteObjects request.
inline constexpr std::size_t kObjectPageEntriesMax = 1000;
/// Ends a listing whose server keeps returning empty pages.
inline constexpr std::size_t kObjectEmptyPagesMax = 10'000;
/// The access test lists a folder that has a few entries for each broker.
inline constexpr std::size_t kObjectProbeEntriesMax = 100'000;

/// A directory store gathers small pieces into writes of this size.
inline constexpr std::size_t kObjectFileWriteBytes = 1024 * 1024;
/// How often a put makes its folder again after concurrent removals pruned it.
inline constexpr int kObjectRenameAttemptsMax = 16;
/// An incomplete file of this age was left by a broker that was killed.
inline constexpr std::int64_t kIncompleteObjectAgeMsMax = 6 * 60 * 60 * 1000;
/// A directory that makes no progress for this long is unavailable. It must cover the fsync of a whole object.
inline constexpr std::chrono::milliseconds kObjectDirectoryTimeout{60'000};
/// How long a shutdown waits for a call on a directory.
inline constexpr std::chrono::milliseconds kCancelledObjectCallWait{1000};
/// While this many threads hang in a directory, further calls fail at once.
inline constexpr std::size_t kDetachedObjectCallsMax = 16;

}  // namespace braid::broker
