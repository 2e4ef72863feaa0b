#pragma once

#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/config/findings.h"

namespace braid::broker {

bool has_authorizer(const Config& config);

/// The principals in super.users, which semicolons separate because a distinguished name contains commas.
std::vector<std::string_view> super_users(const Config& config);

/// Reports an authorizer class that Braid does not implement, malformed super users, and settings that have no effect.
void check_authorizer_settings(const Config& config, ConfigProblems& problems, ConfigNotices& notices);

}  // namespace braid::broker
