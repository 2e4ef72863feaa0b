#include "broker/config/config_key.h"

#include <algorithm>

namespace braid::broker {

const ConfigKey* find_config_key(std::string_view name) {
  const auto keys = config_keys();
  const auto found = std::ranges::lower_bound(keys, name, {}, &ConfigKey::name);
  return found != keys.end() && found->name == name ? &*found : nullptr;
}

bool can_be_altered(const ConfigKey& key, AlteredFor whom) {
  // Nobody who may only send requests names Java classes, even where nothing loads them.
  const bool needs_new_start = key.effect == Effect::kRefused || key.type == ConfigType::kClass ||
                               key.name == "metric.reporters" || key.name == "config.providers";
  if (needs_new_start || key.update_mode == UpdateMode::kReadOnly) return false;
  if (key.update_mode == UpdateMode::kClusterWide) return true;
  const bool is_read_at_each_use = key.name == "cordoned.log.dirs";
  // Kafka accepts these too, and does not apply them while it runs. Ignoring them does not change who can log in.
  const bool is_renewal_time =
      key.name.starts_with("sasl.kerberos.ticket.renew.") || key.name == "sasl.kerberos.min.time.before.relogin";
  return whom == AlteredFor::kOneBroker && (key.effect == Effect::kNone || is_read_at_each_use || is_renewal_time) &&
         !key.sensitive;
}

KnownSetting find_setting(std::string_view name) {
  if (const ConfigKey* key = find_config_key(name)) return {key, false};

  if (name.starts_with("mirror.ssl.") || name.starts_with("mirror.sasl."))
    return {find_config_key(name.substr(name.find('.') + 1)), false};
  constexpr std::string_view kListenerPrefix = "listener.name.";
  if (!name.starts_with(kListenerPrefix)) return {};
  std::string_view rest = name.substr(kListenerPrefix.size());
  constexpr int kNamesMax = 4;  // the listener's, which may contain dots, and a SASL mechanism's
  for (int names = 0; names < kNamesMax; ++names) {
    const std::size_t dot = rest.find('.');
    if (dot == 0 || dot == std::string_view::npos) return {};
    rest.remove_prefix(dot + 1);
    if (const ConfigKey* key = find_config_key(rest)) return {key, true};
  }
  return {};
}

std::string_view to_text(ConfigType type) {
  switch (type) {
    case ConfigType::kBoolean:
      return "boolean";
    case ConfigType::kShort:
      return "short";
    case ConfigType::kInt:
      return "int";
    case ConfigType::kLong:
      return "long";
    case ConfigType::kDouble:
      return "double";
    case ConfigType::kString:
      return "string";
    case ConfigType::kList:
      return "list";
    case ConfigType::kClass:
      return "class";
    case ConfigType::kPassword:
      return "password";
  }
  return "";
}

}  // namespace braid::broker
