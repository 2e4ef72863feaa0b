#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// An object has remote.upload.bytes within these bounds. The upper one bounds what a failed request repeats.
inline constexpr std::int64_t kUploadObjectBytesMin = std::int64_t{16} << 10;
inline constexpr std::int64_t kUploadObjectBytesMax = std::int64_t{64} << 20;

/// An upload ends with the object that reaches either bound, so that it is committed and other partitions get a turn.
inline constexpr std::size_t kObjectsPerUploadMax = 256;
inline constexpr std::int64_t kUploadDurationMsMax = 60'000;

/// Replaced manifests are deleted together, once there are this many. An upload then takes little more than two
/// requests.
inline constexpr std::int64_t kManifestsPerSweep = 16;
/// A sweep lists all objects of a partition, so the next one waits this long for each. That is 10 s for each request.
inline constexpr std::int64_t kSweepPauseMsPerObject = 10;
/// Bounds the memory of a sweep to about 400 MiB, which is reached at 256 TiB in one partition.
inline constexpr std::size_t kSweptObjectsMax = std::size_t{4} << 20;

/// A nearly full disk starts an upload only of this many bytes. Fewer would cost requests, and free next to nothing.
inline constexpr std::int64_t kEarlyUploadBytesMin = std::int64_t{256} << 10;

}  // namespace braid::broker
