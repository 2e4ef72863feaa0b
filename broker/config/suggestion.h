#pragma once

#include <span>
#include <string>
#include <string_view>

namespace braid::broker {

/// "; did you mean X?" if one of `known` differs from `name` by what looks like a typing error, else empty.
std::string did_you_mean(std::string_view name, std::span<const std::string_view> known);

/// The same for the broker's configuration keys, also after `listener.name.NAME.`. Empty for a known key.
std::string did_you_mean_config_key(std::string_view name);

}  // namespace braid::broker
