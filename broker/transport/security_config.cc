#include "broker/transport/security_config.h"

#include <utility>

#include "broker/config/value.h"
#include "protocol/base/check.h"

namespace braid::broker {

SecurityConfig::SecurityConfig(const Config& config, std::vector<std::string> prefixes)
    : config_(std::make_shared<Config>(config)), prefixes_(std::move(prefixes)) {}

SecurityConfig SecurityConfig::for_listener(const Config& config, std::string_view listener) {
  return SecurityConfig(config, {std::string("listener.name.").append(listener).append("."), ""});
}

SecurityConfig SecurityConfig::for_mechanism(std::string_view mechanism) const {
  SecurityConfig narrowed = *this;
  narrowed.prefixes_.insert(narrowed.prefixes_.begin(), std::string(prefixes_.front()).append(mechanism).append("."));
  return narrowed;
}

const ConfigEntry* SecurityConfig::find(std::string_view key) const {
  // Kafka requires lower case in prefixes and ignores other keys, which can leave a listener less protected than meant.
  for (const std::string& prefix : prefixes_) {
    const std::string wanted = std::string(prefix).append(key);
    for (const auto& [name, entry] : config_->entries())
      if (equal_ignoring_case(name, wanted) && find_setting(name).key != nullptr) return &entry;
  }
  return nullptr;
}

std::string_view SecurityConfig::text(std::string_view key) const {
  if (const ConfigEntry* const entry = find(key)) return entry->value;
  const ConfigKey* const known = find_config_key(key);
  protocol::check(known != nullptr, "only known keys are read");
  return known->default_value.value_or("");
}

std::int64_t SecurityConfig::integer(std::string_view key) const {
  const auto number = parse_integer(text(key));
  protocol::check(number.has_value(), "the value was validated when it was loaded");
  return *number;
}

bool SecurityConfig::boolean(std::string_view key) const { return parse_boolean(text(key)).value_or(false); }

std::vector<std::string_view> SecurityConfig::list(std::string_view key) const { return split_list(text(key)); }

Failure SecurityConfig::problem(std::string_view key, std::string_view why) const {
  if (const ConfigEntry* const entry = find(key)) return {problem_text(*entry, why)};
  std::string name = std::string(prefixes_.back()).append(key);
  if (text(key).empty()) return {name.append(" is not set: ").append(why)};
  return {problem_text({name, std::string(text(key)), ConfigOrigin::kDefault, "the default"}, why)};
}

}  // namespace braid::broker
