#pragma once

#include <string_view>

namespace braid::broker {

/// The messages that accompany authorization errors. They never reveal whether the resource exists.
inline constexpr std::string_view kTopicDenied = "Topic authorization failed.";
inline constexpr std::string_view kGroupDenied = "Group authorization failed.";
inline constexpr std::string_view kClusterDenied = "Cluster authorization failed.";
inline constexpr std::string_view kTransactionalIdDenied = "Transactional Id authorization failed.";

}  // namespace braid::broker
