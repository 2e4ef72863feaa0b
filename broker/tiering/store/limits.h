#pragma once

#include <cstddef>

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

}  // namespace braid::broker
