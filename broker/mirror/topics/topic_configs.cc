#include "broker/mirror/topics/topic_configs.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/config/value.h"
#include "broker/config/value_rule.h"
#include "broker/metadata/mirror_records.h"

namespace braid::broker {
namespace {

/// Restates what older versions of Kafka describe or accept differently.
client::TopicConfigs in_current_terms(client::TopicConfigs source) {
  // Kafka 3.6 split this key in two. Until 4.0 it still applies to each of them that has no limit.
  if (const auto old = source.extract("message.timestamp.difference.max.ms"); !old.empty() && old.mapped().value) {
    const std::string no_limit = std::to_string(INT64_MAX);
    for (const char* const key : {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"}) {
      client::TopicConfig& bound = source[key];
      if (!bound.value || (bound.value == no_limit && old.mapped().value != no_limit)) bound = old.mapped();
    }
  }
  if (const auto policy = source.find("cleanup.policy"); policy != source.end() && policy->second.value) {
    std::vector<std::string_view> distinct;
    for (const std::string_view item : split_list(*policy->second.value))
      if (std::ranges::count(distinct, item) == 0) distinct.push_back(item);
    policy->second.value = join_list(distinct);
  }
  return source;
}

std::optional<std::string> local_value_of(const std::string& key, const OwnConfigs& own, const OwnConfigs& defaults) {
  for (const OwnConfigs* const layer : {&own, &defaults})
    if (const auto found = layer->find(key); found != layer->end()) return found->second;
  return std::nullopt;
}

bool is_same_setting(const ConfigKey& key, const std::string& value, const std::optional<std::string>& other) {
  return other && normal_form(key.type, value) == normal_form(key.type, *other);
}

/// Adds one of the source's settings to `own` if it should be there. Returns why the copy differs, or nothing.
std::string adopt_setting(const ConfigKey& key, const client::TopicConfig& theirs, const LocalTopicConfigs& local,
                          OwnConfigs& own) {
  const std::string name(key.name);
  const std::string& value = *theirs.value;
  if (const auto why = objection(key, value)) return "the value is not accepted: " + *why;
  const std::optional<std::string> ours = local_value_of(name, own, local.defaults);
  const bool is_same = is_same_setting(key, value, ours);
  if (!follows_source(name) && !(key.own && theirs.set_on_topic)) {
    if (is_same || name.ends_with(".throttled.replicas")) return {};
    const bool is_tiering = name.starts_with("remote.") || name.starts_with("local.retention.");
    const bool is_tiered =
        parse_boolean(local_value_of("remote.storage.enable", own, local.defaults).value_or("")) == true;
    if (is_tiering && (is_tiered || theirs.is_built_in)) return {};  // the operator has chosen for the copy
    return is_tiering
               ? "each cluster has its own object store; set remote.storage.enable on the mirrored topic to tier it"
               : "each cluster has its own value";
  }
  if (is_same && !theirs.set_on_topic) return {};
  if ((name == "flush.messages" || name == "flush.ms") && !theirs.set_on_topic && ours &&
      parse_integer(value) > parse_integer(*ours))
    return "the local default is kept, because it fsyncs sooner";
  own[name] = value;
  return key.effect == Effect::kNone && !is_same ? "the key is stored, but has no effect" : "";
}

}  // namespace

OwnConfigs topic_config_defaults(const Config& broker) {
  OwnConfigs defaults;
  for (const ResourceKey& each : topic_keys())
    if (auto value = value_in_force(each, {}, broker)) defaults.emplace(each.key.name, *std::move(value));
  return defaults;
}

TopicConfigPlan plan_topic_configs(const client::TopicConfigs& source, const LocalTopicConfigs& local) {
  TopicConfigPlan plan{local.own};
  std::erase_if(plan.configs, [](const auto& entry) { return follows_source(entry.first); });
  for (const auto& [key, theirs] : in_current_terms(source)) {
    const ResourceKey* const known = find_resource_key(ConfigResource::kTopic, key);
    std::string reason;
    if (!theirs.value) {
      if (theirs.set_on_topic) reason = "the source does not reveal the value";
    } else if (known == nullptr) {
      if (!theirs.is_built_in) reason = "the key is not supported";
    } else {
      reason = adopt_setting(known->key, theirs, local, plan.configs);
    }
    if (reason.empty() && key == "min.insync.replicas" && local.replication_factor > 0 &&
        parse_integer(theirs.value.value_or("")) > local.replication_factor)
      reason = fmt::format("the copy's replication factor of {} limits it", local.replication_factor);
    if (!reason.empty())
      plan.differences.push_back(
          {key, theirs.value.value_or(""), local_value_of(key, plan.configs, local.defaults), std::move(reason)});
  }
  // These keys are safe only together: retention.ms without the source's policy could empty a compacted topic.
  for (TopicConfigDifference& each : plan.differences) {
    if (each.key != "cleanup.policy" && each.key != "retention.ms" && each.key != "retention.bytes") continue;
    disable_topic_retention(plan.configs);
    each.local_value = local_value_of(each.key, plan.configs, local.defaults);
    each.reason += ", so the copy has unlimited retention";
  }
  return plan;
}

void disable_topic_retention(OwnConfigs& configs) {
  const std::string unlimited = "-1";
  configs["retention.ms"] = configs["retention.bytes"] = unlimited;
  // Without uploads, the local retention must equal the total.
  const auto disabled = configs.find("remote.log.copy.disable");
  if (disabled == configs.end() || !parse_boolean(disabled->second).value_or(false)) return;
  const std::string as_total = "-2";
  configs["local.retention.ms"] = configs["local.retention.bytes"] = as_total;
}

}  // namespace braid::broker
