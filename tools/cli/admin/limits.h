#pragma once

#include <cstddef>

namespace braid::broker {

/// A larger password file is some other file.
inline constexpr std::size_t kPasswordBytesMax = 4096;
/// How long a prompt waits for a password.
inline constexpr double kPasswordPromptSecondsMax = 600;
/// How long a command waits until all brokers show its change. Another client may have undone it meanwhile.
inline constexpr double kChangeVisibleSecondsMax = 10;
/// The resources in one DescribeConfigs request. It keeps each response small.
inline constexpr std::size_t kConfigResourcesPerRequest = 200;
/// The warnings of one sort that a command prints before it only counts the rest.
inline constexpr std::size_t kSimilarWarningsMax = 10;

}  // namespace braid::broker
