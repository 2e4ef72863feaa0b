#pragma once

#include <cstddef>

namespace braid::broker {

/// The metadata forgets the oldest writers beyond these. Each start of a broker adds one.
inline constexpr std::size_t kRemoteWritersMax = 2048;
/// One foreign writer stops all uploads, so a look at the bucket need not report more than these.
inline constexpr std::size_t kSuspectManifestsMax = 64;

}  // namespace braid::broker
