#include "broker/config/resource_key.h"

#include <algorithm>
#include <vector>

#include "broker/config/value.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

/// A broker's keys in the form of the others: the configuration that it started with stands in for what was altered.
std::span<const ResourceKey> broker_keys() {
  static const std::vector<ResourceKey> kKeys = [] {
    std::vector<ResourceKey> keys;
    for (const ConfigKey& key : config_keys()) keys.push_back({key, key.name});
    return keys;
  }();
  return kKeys;
}

/// What a broker says by this synonym, in the unit of the key that it stands in for.
std::optional<std::string> synonym_value(const BrokerSynonym& synonym, const Config& broker) {
  const std::optional<std::string_view> value = broker.value(synonym.key);
  if (!value) return std::nullopt;
  if (synonym.factor == 1) return std::string(*value);
  const std::optional<std::int64_t> number = parse_integer(*value);
  protocol::check(number.has_value(), "a key with a factor holds a number");
  return std::to_string(*number < 0 ? -1 : *number * synonym.factor);  // any negative time is "never"
}

}  // namespace

std::span<const ResourceKey> resource_keys(ConfigResource type) {
  switch (type) {
    case ConfigResource::kTopic:
      return topic_keys();
    case ConfigResource::kBroker:
      return broker_keys();
    case ConfigResource::kClientMetrics:
      return client_metrics_keys();
    case ConfigResource::kGroup:
      return group_keys();
    case ConfigResource::kBrokerLogger:
      break;
  }
  return {};
}

const ResourceKey* find_resource_key(ConfigResource type, std::string_view name) {
  const auto keys = resource_keys(type);
  const auto found = std::ranges::lower_bound(keys, name, {}, [](const ResourceKey& each) { return each.key.name; });
  return found != keys.end() && found->key.name == name ? &*found : nullptr;
}

std::optional<BrokerSynonym> next_synonym(std::string_view& synonyms) {
  if (synonyms.empty()) return std::nullopt;
  constexpr std::string_view kBetween = " > ";
  const std::size_t end = synonyms.find(kBetween);
  std::string_view one = synonyms.substr(0, end);
  synonyms = end == std::string_view::npos ? std::string_view{} : synonyms.substr(end + kBetween.size());

  constexpr std::string_view kFactor = "(x";
  const std::size_t open = one.find(kFactor);
  if (open == std::string_view::npos) return BrokerSynonym{one, 1};
  const auto factor = parse_integer(one.substr(open + kFactor.size(), one.size() - open - kFactor.size() - 1));
  protocol::check(factor.has_value(), "a factor in a table of keys is a number");
  return BrokerSynonym{one.substr(0, open), *factor};
}

std::optional<std::string> value_in_force(const ResourceKey& key, const OwnConfigs& own, const Config& broker) {
  if (const auto given = own.find(key.key.name); given != own.end()) return given->second;
  // A record that is passed on for a retry may keep its old timestamp, so the minimum delay counts from its arrival.
  if (key.key.name == "message.timestamp.type") {
    const auto delay = own.find("schedule.min.delay.ms");
    if (delay != own.end() && parse_integer(delay->second).value_or(0) > 0) return "LogAppendTime";
  }
  std::string_view rest = key.synonyms;
  while (const auto synonym = next_synonym(rest)) {
    if (broker.given(synonym->key)) return synonym_value(*synonym, broker);
  }
  if (!key.key.default_value) return std::nullopt;
  return std::string(*key.key.default_value);
}

bool have_same_topic_defaults(const Config& one, const Config& other) {
  return &one == &other || std::ranges::all_of(topic_keys(), [&](const ResourceKey& key) {
    return value_in_force(key, {}, one) == value_in_force(key, {}, other);
  });
}

}  // namespace braid::broker
