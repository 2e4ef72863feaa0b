#include "broker/config/config.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/config/config_providers.h"
#include "broker/config/environment_escapes.h"
#include "broker/config/excerpt.h"
#include "broker/config/image_variables.h"
#include "broker/config/listeners.h"
#include "broker/config/secret_keys.h"
#include "broker/config/storage_design.h"
#include "broker/config/value.h"
#include "broker/config/value_rule.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

using protocol::check;

void check_entry(const ConfigEntry& entry, LoadedConfig& loaded) {
  const KnownSetting setting = find_setting(entry.key);
  if (setting.key == nullptr) {
    // warn_of_kafka_cluster() reports zookeeper.connect.
    if (is_config_provider_key(loaded.config, entry.key) || entry.key == "zookeeper.connect") return;
    loaded.notices.add(
        {true, excerpt(entry.key), "is an unknown configuration key and is ignored (" + entry.where + ")"});
    return;
  }
  if (const auto why = objection(*setting.key, entry.value)) {
    loaded.problems.add(problem_text(entry, *why));
    return;
  }
  if (setting.key->effect == Effect::kNone ||
      (setting.for_one_listener && !is_listener_security_key(setting.key->name)))
    loaded.notices.add({false, excerpt(entry.key), "is accepted but has no effect"});
}

/// Listener and mechanism names are not case-sensitive, so of several spellings of a key only the last one is kept.
void keep_last_spellings(std::vector<ConfigEntry>& entries, ConfigNotices& notices) {
  std::map<std::string, std::string> last_spellings;
  for (const ConfigEntry& entry : entries)
    if (find_setting(entry.key).for_one_listener) last_spellings[upper_case(entry.key)] = entry.key;
  std::erase_if(entries, [&](const ConfigEntry& entry) {
    return find_setting(entry.key).for_one_listener && last_spellings[upper_case(entry.key)] != entry.key;
  });
  for (const auto& [upper, key] : last_spellings)
    if (is_listener_security_key(find_setting(key).key->name) &&
        std::ranges::any_of(key, [](char c) { return c >= 'A' && c <= 'Z'; }))
      notices.add({true, excerpt(key), "takes effect, although Kafka ignores a prefix that is not in lower case"});
}

/// One number under two names: whoever gives one of them gives the other, as Kafka has it.
void name_the_node_twice(Config& config) {
  constexpr std::array<std::string_view, 2> kNames{"node.id", "broker.id"};
  for (std::size_t i = 0; i < kNames.size(); ++i) {
    const ConfigEntry* const given = config.find(kNames[i]);
    const std::string_view other = kNames[1 - i];
    if (given == nullptr || config.given(other) || parse_integer(given->value).value_or(-1) < 0) continue;
    ConfigEntry same = *given;
    same.key = other;
    return config.set(std::move(same));
  }
}

/// Does not copy the value: a long list can have a problem in every item.
std::string describe_problem(std::string_view key, std::string_view value, std::string_view where,
                             std::string_view why) {
  std::string text = excerpt(key) + "=" + excerpt(shown_config_value(ConfigResource::kBroker, key, value));
  if (!where.empty()) text.append(" (").append(where).append(")");
  return text.append(": ").append(why);
}

}  // namespace

void Config::set(ConfigEntry entry) {
  std::string key = entry.key;
  entries_.insert_or_assign(std::move(key), std::move(entry));
}

const ConfigEntry* Config::find(std::string_view key) const {
  for (const Config* each = this; each != nullptr; each = each->beneath()) {
    if (const auto given = each->entries_.find(key); given != each->entries_.end()) return &given->second;
  }
  return nullptr;
}

std::optional<std::string_view> Config::value(std::string_view key) const {
  if (const ConfigEntry* const entry = find(key)) return entry->value;
  const ConfigKey* known = find_config_key(key);
  check(known != nullptr, "only known keys are asked for");
  return known->default_value;
}

std::string_view Config::text(std::string_view key) const { return value(key).value_or(std::string_view{}); }

bool Config::boolean(std::string_view key) const { return parse_boolean(text(key)).value_or(false); }

std::int64_t Config::integer(std::string_view key) const {
  const std::optional<std::int64_t> number = parse_integer(text(key));
  check(number.has_value(), "the value was checked when it was loaded");
  return *number;
}

std::vector<std::string_view> Config::list(std::string_view key) const { return split_list(text(key)); }

LoadedConfig load_config(ConfigLayers layers) {
  LoadedConfig loaded;
  ImageVariables image_variables;
  std::vector<ConfigEntry> entries;
  for (std::vector<ConfigEntry>* layer : {&layers.file, &layers.environment, &layers.command_line}) {
    for (ConfigEntry& entry : *layer) {
      if (entry.key.empty()) {
        loaded.notices.add({true, "a value without a key", "is ignored (" + entry.where + ")"});
        continue;
      }
      entry.value = std::string(trimmed(entry.value));
      if (layer == &layers.environment) resolve_environment_escapes(entry, loaded.notices);
      if (!image_variables.take(entry)) entries.push_back(std::move(entry));
    }
  }
  keep_last_spellings(entries, loaded.notices);
  for (ConfigEntry& entry : entries) loaded.config.set(std::move(entry));
  resolve_config_providers(loaded.config, loaded.problems);
  image_variables.apply(loaded);
  for (const auto& [key, entry] : loaded.config.entries()) check_entry(entry, loaded);
  name_the_node_twice(loaded.config);
  apply_layout_name(loaded);
  return loaded;
}

std::string problem_text(const ConfigEntry& entry, std::string_view why) {
  return describe_problem(entry.key, entry.value, entry.where, why);
}

std::string problem_with(const Config& config, std::string_view key, std::string_view why) {
  return problem_with_part(config, key, config.text(key), why);
}

std::string problem_with_part(const Config& config, std::string_view key, std::string_view part, std::string_view why) {
  const ConfigEntry* const given = config.find(key);
  if (given == nullptr) return describe_problem(key, part, "the default", why);
  return describe_problem(given->key, part, given->where, why);
}

}  // namespace braid::broker
