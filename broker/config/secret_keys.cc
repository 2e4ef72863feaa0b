#include "broker/config/secret_keys.h"

#include <algorithm>
#include <array>

#include "broker/config/config_key.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

/// Covers the keys of plugins and clients, and known keys behind an unknown prefix or in an environment's spelling.
bool has_name_of_secret(std::string_view key) {
  constexpr auto kEndings = std::to_array<std::string_view>(
      {"PASSWORD", "PASSPHRASE", "SECRET", ".TOKEN", ".KEY", ".JAAS.CONFIG", ".USER.INFO", ".CREDENTIALS"});
  std::string name = upper_case(key);
  std::ranges::replace(name, '_', '.');
  if (std::ranges::any_of(kEndings, [&](std::string_view ending) { return name.ends_with(ending); })) return true;
  return std::ranges::any_of(
      config_keys(), [&](const ConfigKey& known) { return known.sensitive && name.ends_with(upper_case(known.name)); });
}

bool has_url_credentials(std::string_view key, std::string_view value) {
  const bool is_url = key.ends_with(".url") || key.ends_with(".endpoint") || key.ends_with(".endpoints");
  return is_url && value.find('@') != std::string_view::npos;
}

}  // namespace

bool is_secret_config_key(std::string_view key) {
  const ConfigKey* const known = find_setting(key).key;
  return known != nullptr ? known->sensitive : has_name_of_secret(key);
}

std::string_view shown_config_value(ConfigResource type, std::string_view key, std::string_view value) {
  const bool is_known = type == ConfigResource::kBroker
                            ? find_setting(key).key != nullptr
                            : type == ConfigResource::kBrokerLogger || find_resource_key(type, key) != nullptr;
  const bool is_hidden = !is_known || is_secret_config_key(key) || has_url_credentials(key, value);
  return is_hidden ? kHiddenConfigValue : value;
}

}  // namespace braid::broker
