#include "broker/metadata/configs.h"

#include <memory>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/metadata/config_rules.h"
#include "broker/metadata/view_rules.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::ErrorCode;

/// What turns one configuration into the other.
MetadataDecision records_of_difference(const ConfigWish& wish, const OwnConfigs& before, const OwnConfigs& after) {
  MetadataDecision records;
  for (const auto& [key, value] : before)
    if (!after.contains(key)) records.push_back(record_of_config(wish.type, wish.name, key, std::nullopt));
  for (const auto& [key, value] : after) {
    const auto was = before.find(key);
    if (was == before.end() || was->second != value)
      records.push_back(record_of_config(wish.type, wish.name, key, value));
  }
  return records;
}

/// Logs the keys only, because values may be secret.
void log_config_change(const ConfigWish& wish) {
  std::vector<std::string_view> keys;
  for (const ConfigChange& change : wish.changes) {
    keys.push_back(change.key);
    if (change.operation != ConfigOperation::kDelete) warn_if_ineffective(wish.type, wish.name, change.key);
  }
  log(LogLevel::kInfo, "metadata", "altered configuration",
      {{"resource", excerpt(wish.name)}, {"keys", excerpt(join_list(keys))}});
}

}  // namespace

ChangedConfigs Configs::planned(const ConfigWish& wish) const {
  const auto image = metadata_.state().image();
  const OwnConfigs* const own = image->own_configs(wish.type, wish.name);
  ChangedConfigs changed = changed_configs(wish, own == nullptr ? OwnConfigs{} : *own, *image->broker);
  if (own == nullptr && changed.objection.none())
    changed.objection = {ErrorCode::kUnknownTopicOrPartition, "This server does not host this topic."};
  if (wish.type != ConfigResource::kTopic || !changed.objection.none()) return changed;
  if (auto error = view_config_error(*image, wish.name, changed.configs))
    changed.objection = {ErrorCode::kInvalidConfig, *std::move(error)};
  return changed;
}

asio::awaitable<ConfigObjection> Configs::alter(ConfigWish wish) {
  ConfigObjection objection;
  const auto alter_it = [&] {
    ChangedConfigs changed = planned(wish);
    objection = std::move(changed.objection);
    if (!objection.none()) return MetadataDecision{};
    const auto image = metadata_.state().image();
    return records_of_difference(wish, *image->own_configs(wish.type, wish.name), changed.configs);
  };
  const auto committed = co_await metadata_.commit(alter_it);
  if (!objection.none()) co_return objection;
  bool durable = committed.has_value();
  if (durable && committed->value > 0) {  // else nothing was to be changed
    act(wish);
    log_config_change(wish);
    durable = co_await shard_.reached(storage::Durability::kSynced, *committed);
  }
  if (!durable) objection = {ErrorCode::kKafkaStorageError, "The disk is full or has failed."};
  co_return objection;
}

void Configs::act(const ConfigWish& wish) {
  const auto image = metadata_.state().image();
  const auto apply_settings = [&](const TopicImage& topic) { shard_.set_settings(topic.id, topic.settings); };
  if (wish.type == ConfigResource::kTopic) apply_settings(*image->find(wish.name));
  if (wish.type != ConfigResource::kBroker) return;
  for (const auto& topic : image->by_name) apply_settings(*topic);
  broker_altered_(*image->broker);
}

}  // namespace braid::broker
