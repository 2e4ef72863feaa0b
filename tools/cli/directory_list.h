#pragma once

#include <chrono>
#include <string>
#include <vector>

namespace braid::broker {

/// How long a command waits for one of several directories to respond.
inline constexpr std::chrono::seconds kOfflineSurveyTimeout{30};

/// Splits an argument at its commas, as log.dirs is split, unless a file has that whole name.
std::vector<std::string> split_directory_list(const std::string& argument);

}  // namespace braid::broker
