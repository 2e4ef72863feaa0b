#pragma once

#include <string>
#include <string_view>

#include "broker/config/resource_key.h"

/// Decides which configuration values are secret, for every output. The list is the column `sensitive` of the key
/// tables. Any thread.
namespace braid::broker {

inline constexpr std::string_view kHiddenConfigValue = "[hidden]";

/// Whether the key is listed as sensitive, with or without a prefix, or is unknown and has the name of a secret. Its
/// value must appear neither in an output nor in a command's arguments.
bool is_secret_config_key(std::string_view key);

/// The value as an output may show it. Besides those of secret keys, it hides a URL with credentials and the value of
/// an unknown key, which may be a misspelled secret. The result refers to `value` or to a constant.
std::string_view shown_config_value(ConfigResource type, std::string_view key, std::string_view value);

}  // namespace braid::broker
