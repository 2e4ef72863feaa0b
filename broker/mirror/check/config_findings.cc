#include "broker/mirror/check/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "broker/config/value.h"
#include "broker/config/value_rule.h"
#include "broker/metadata/config_rules.h"
#include "broker/metadata/features.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/topics/replica_assignment.h"
#include "broker/mirror/access/access_plan.h"
#include "broker/mirror/groups/group_config_plan.h"
#include "broker/mirror/topics/topic_configs.h"

namespace braid::broker {
namespace {
namespace config_findings {

using Status = FindingStatus;

constexpr std::string_view kOpenAccessKey = "allow.everyone.if.no.acl.found";

void add_topic(const InventoryTopic& topic, const TopicImage* ours, const OwnConfigs& defaults, FindingList& list) {
  if (topic.configs.has_error()) {
    list.add_failure(topic.name, topic.configs.error(), "DescribeConfigs on the topic");
    return;
  }
  LocalTopicConfigs local{defaults};
  if (ours != nullptr) {
    const PartitionState* const first = ours->partitions.find(0);
    local.own = ours->configs;
    local.replication_factor = static_cast<std::int32_t>(first != nullptr ? first->replicas.size() : 1);
  }
  const std::vector<TopicConfigDifference> differences = plan_topic_configs(*topic.configs, local).differences;
  for (const TopicConfigDifference& each : differences) {
    const ResourceKey* const known = find_resource_key(ConfigResource::kTopic, each.key);
    const bool can_be_set = known != nullptr && known->key.own && !objection(known->key, each.source_value);
    list.add(Status::kNotCopied, topic.name, cause_sentence(each.key + "=" + each.source_value, each.reason),
             can_be_set
                 ? fix_command("braid topic alter", {"--config", each.key + "=" + each.source_value, "--", topic.name})
                 : FixCommand());
  }
  if (ours != nullptr && local.replication_factor < topic.replication_factor) {
    list.add(Status::kNotCopied, topic.name,
             fmt::format("The replication factor is {} on the source, and {} on Braid.", topic.replication_factor,
                         local.replication_factor))
        .needs_action = false;  // it follows from the number of brokers, which the operator chose
  } else if (differences.empty()) {
    list.add(Status::kCopied, topic.name);
  }
}

void add_topics(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings) {
  FindingList list(FindingKind::kTopicConfig, findings);
  if (source.topics.listed.has_error()) {
    list.add_failure("", source.topics.listed.error(), "Describe on the topics");
    return;
  }
  const OwnConfigs defaults = topic_config_defaults(*local.image.broker);
  for (const InventoryTopic& topic : *source.topics.listed) {
    const TopicImage* const ours = local.image.find(topic.name);
    if (is_topic_name(topic.name) && local.settings.topics.selects(topic.name) &&
        (ours == nullptr || is_read_only_mirror(*ours)))
      add_topic(topic, ours, defaults, list);
  }
}

void add_group(const std::string& id, const OwnConfigs& theirs, const MetadataImage& image, FindingList& list) {
  const GroupConfigObjection refusal = [&](const OwnConfigs& configs) -> std::optional<std::string> {
    auto refused = configs_objection(ConfigResource::kGroup, id, configs, *image.broker);
    if (!refused) refused = group_level_objection(image, configs);
    return refused ? std::optional(refused->message) : std::nullopt;
  };
  const LocalGroupConfig ours{
      *image.own_configs(ConfigResource::kGroup, id),
      *image.own_configs(ConfigResource::kBroker, std::string(kCopiedGroupConfigPrefix).append(id))};
  const bool is_followed = all_brokers_support(image, FeatureLevel::kMigration) && !move_progress(image).is_over();
  const OwnConfigs expected =
      is_followed ? plan_group_config(theirs, ours, false, refusal).wanted.configs : ours.configs;
  bool is_same = true;
  for (const auto& [key, value] : theirs) {
    if (const auto own = expected.find(key); own != expected.end() && own->second == value) continue;
    is_same = false;
    OwnConfigs wanted = expected;
    wanted[key] = value;
    if (const std::optional<std::string> why = refusal(wanted)) {
      list.add(Status::kNotCopied, id, fmt::format("{}={}: {}", key, value, *why));
    } else {
      list.add(Status::kNotCopied, id, fmt::format("{}={}: Braid keeps another value.", key, value),
               fix_command("braid config set", {"--group", id, fmt::format("{}={}", key, value)}));
    }
  }
  if (is_same) list.add(Status::kCopied, id);
}

void add_groups(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings) {
  FindingList list(FindingKind::kGroupConfig, findings);
  for (const auto& [id, configs] : source.group_configs) {
    if (configs.has_error())
      list.add_failure(id, configs.error(),
                       id.empty() ? "DescribeConfigs on the cluster" : "DescribeConfigs on the group");
    if (configs.has_value()) add_group(id, *configs, local.image, list);
  }
}

/// Whether applications notice the key, unlike those for a broker's threads, files and addresses.
bool concerns_clients(std::string_view key) {
  constexpr std::array<std::string_view, 15> kKeys = {kOpenAccessKey,
                                                      "auto.create.topics.enable",
                                                      "connections.max.idle.ms",
                                                      "connections.max.reauth.ms",
                                                      "default.replication.factor",
                                                      "delegation.token.expiry.time.ms",
                                                      "delegation.token.max.lifetime.ms",
                                                      "delete.topic.enable",
                                                      "num.partitions",
                                                      "offset.metadata.max.bytes",
                                                      "offsets.retention.minutes",
                                                      "producer.id.expiration.ms",
                                                      "socket.request.max.bytes",
                                                      "transaction.max.timeout.ms",
                                                      "transactional.id.expiration.ms"};
  constexpr std::array<std::string_view, 6> kGroupWords = {"session.timeout", "heartbeat.interval", "max.size",
                                                           ".lock",           "delivery.count",     "standby"};
  const auto is_part = [key](std::string_view word) { return key.find(word) != std::string_view::npos; };
  return std::ranges::count(kKeys, key) > 0 || (key.starts_with("group.") && std::ranges::any_of(kGroupWords, is_part));
}

void add_broker_key(const ConfigKey& key, const std::string& theirs, std::optional<std::string_view> ours,
                    const MetadataImage& image, FindingList& list) {
  if (ours && normal_form(key.type, *ours) == normal_form(key.type, theirs)) {
    list.add(Status::kCopied, key.name);
    return;
  }
  const std::string values = fmt::format("It is {} on the source, and {} on Braid.", theirs, ours.value_or("not set"));
  const bool counts_replicas = key.name == "default.replication.factor" || key.name == "min.insync.replicas";
  if (counts_replicas && parse_integer(theirs) > std::max<std::int64_t>(std::ssize(registered_brokers(image)), 1)) {
    list.add(Status::kNotCopied, key.name, values + " Braid has too few brokers for that.").needs_action = false;
  } else if (!configs_objection(ConfigResource::kBroker, "", {{std::string(key.name), theirs}}, *image.broker)) {
    list.add(Status::kNotCopied, key.name, values,
             fix_command("braid config set", {"--cluster", fmt::format("{}={}", key.name, theirs)}));
  } else {
    list.add(Status::kNotCopied, key.name,
             values + " Set it in the configuration file of each broker, and restart them.");
  }
}

/// Several keys can give the same default, such as log.retention.hours and log.retention.ms.
void add_topic_defaults(const Config& theirs, const MetadataImage& image, FindingList& list) {
  for (const ResourceKey& key : topic_keys()) {
    const ConfigKey* strongest = nullptr;
    bool is_set = false;
    for (std::string_view rest = key.synonyms; const auto synonym = next_synonym(rest);) {
      if (strongest == nullptr) strongest = find_config_key(synonym->key);
      is_set = is_set || theirs.given(synonym->key);
    }
    if (!is_set || strongest == nullptr || strongest->effect != Effect::kActs || !follows_source(key.key.name))
      continue;
    const std::optional<std::string> value = value_in_force(key, {}, theirs);
    const std::optional<std::string> ours = value_in_force(key, {}, *image.broker);
    if (value && !objection(*strongest, *value)) add_broker_key(*strongest, *value, ours, image, list);
  }
}

void add_broker(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings) {
  FindingList list(FindingKind::kBrokerConfig, findings);
  if (source.broker_configs.has_error()) {
    list.add_failure("", source.broker_configs.error(), "DescribeConfigs on the cluster");
    return;
  }
  Config theirs;
  for (const auto& [name, config] : *source.broker_configs) {
    const ConfigKey* const key = find_config_key(name);
    if (config.is_built_in || key == nullptr) continue;
    const bool is_valid = config.value && !objection(*key, *config.value);
    if (is_valid) theirs.set({name, *config.value, ConfigOrigin::kFile, {}});
    if (name == "super.users" || (name == kOpenAccessKey && !config.value)) {
      list.add(Status::kUnknown, name, "The source sets it. Compare it with Braid's in the configuration files.")
          .needs_action = false;  // Kafka never reveals the value
    } else if (name == "delegation.token.secret.key") {
      list.add(Status::kNotCopied, name, "The source issues delegation tokens. Their holders need new ones from Braid.")
          .needs_action = false;
    } else if (concerns_clients(name) && config.value && !is_valid) {
      list.add(Status::kNotCopied, name, fmt::format("Braid does not accept the source's value {}.", *config.value));
    } else if (concerns_clients(name) && is_valid) {
      add_broker_key(*key, *config.value, local.image.broker->value(name), local.image, list);
    }
  }
  add_topic_defaults(theirs, local.image, list);
  const auto open = source.broker_configs->find(std::string(kOpenAccessKey));
  if (source.acls.has_value() && local.image.broker->boolean(kOpenAccessKey) &&
      (open == source.broker_configs->end() || open->second.is_built_in))
    add_broker_key(*find_config_key(kOpenAccessKey), "false", "true", local.image, list);
}

}  // namespace config_findings
}  // namespace

void add_config_findings(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings) {
  config_findings::add_topics(source, local, findings);
  config_findings::add_groups(source, local, findings);
  config_findings::add_broker(source, local, findings);
}

}  // namespace braid::broker
