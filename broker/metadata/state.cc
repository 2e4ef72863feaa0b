#include "broker/metadata/state.h"

#include <algorithm>
#include <utility>

#include "broker/config/internal_segments.h"
#include "broker/config/settings.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/cluster_records.h"
#include "broker/metadata/config_rules.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/security_image.h"
#include "broker/metadata/tiering_records.h"
#include "broker/metadata/unshare.h"
#include "protocol/base/errc.h"
#include "protocol/messages/meta_cluster.h"
#include "protocol/messages/meta_config.h"
#include "protocol/messages/meta_producer_ids.h"
#include "protocol/messages/meta_topic.h"
#include "protocol/messages/meta_topic_removed.h"

namespace braid::broker {
namespace {

using protocol::Arena;
using protocol::Errc;
using protocol::Reader;
using protocol::Result;

constexpr std::int16_t kVersion = 0;

void take(const protocol::MetaConfigData& said, OwnConfigs& own) {
  if (said.value) {
    own.insert_or_assign(std::string(said.key), std::string(*said.value));
  } else if (const auto found = own.find(said.key); found != own.end()) {
    own.erase(found);
  }
}

/// `beneath`, and above it what was altered for the broker of this name, or for all. What another version of this
/// program wrote and this one does not know, or would not have taken, does not act.
std::shared_ptr<const Config> altered(std::shared_ptr<const Config> beneath, std::string_view name, OwnConfigs own) {
  const ConfigOrigin origin = name.empty() ? ConfigOrigin::kAllBrokers : ConfigOrigin::kThisBroker;
  auto config = std::make_shared<Config>(std::move(beneath));
  std::erase_if(own, [&](const auto& entry) { return !is_dynamic_broker_key(name, entry.first); });
  // Some values are valid only together, such as max.connections.per.ip=0 and its overrides.
  const bool are_all_valid = !configs_objection(ConfigResource::kBroker, name, own, *config);
  for (const auto& [key, value] : own) {
    const auto invalid =
        are_all_valid ? std::nullopt : configs_objection(ConfigResource::kBroker, name, {{key, value}}, *config);
    if (invalid) {
      warn_once("config", "the dynamic value of " + key + " is ignored", {{"reason", invalid->message}});
    } else {
      config->set({key, value, origin, {}});
    }
  }
  return config;
}

/// Newly derived settings, with the state that other records than configuration have given the topic.
std::shared_ptr<const TopicSettings> with_state_of(const TopicSettings& before,
                                                   std::shared_ptr<const TopicSettings> derived) {
  return with_remote_state(with_mirror_state(std::move(derived), before.mirror), before.remote);
}

std::shared_ptr<const TopicSettings> with_small_segments(TopicSettings settings) {
  settings.segments.bytes = std::min(settings.segments.bytes, kInternalSegmentBytesMax);
  return std::make_shared<const TopicSettings>(std::move(settings));
}

}  // namespace

MetadataState::MetadataState(const Config& started_with)
    : started_with_(std::make_shared<const Config>(started_with)),
      plain_settings_(derive_topic_settings({}, started_with)),
      image_(std::make_shared<MetadataImage>()) {
  image_->broker = started_with_;
  image_->node_id = static_cast<std::int32_t>(started_with.integer("node.id"));
  image_->cluster = std::make_shared<ClusterImage>();
  image_->security = std::make_shared<SecurityImage>();
  image_->tiering = std::make_shared<TieringImage>();
}

Result<void> MetadataState::replay(protocol::ByteView record) {
  Reader in(record);
  Arena arena;
  const auto type = static_cast<MetadataType>(in.i16());
  if (in.i16() != kVersion || !in.ok()) return make_error_code(Errc::unsupported_version);
  switch (type) {
    case MetadataType::kAcl:
    case MetadataType::kDelegationToken:
    case MetadataType::kQuota:
    case MetadataType::kScramCredential:
      return unshare(changed_image().security).replay(type, in);
    case MetadataType::kCluster: {
      protocol::MetaClusterData cluster;
      TRY_DO(protocol::decode(in, kVersion, arena, cluster));
      cluster_id_ = cluster.cluster_id;
      return protocol::ok();
    }
    case MetadataType::kTopic:
      return replay_topic(in, arena);
    case MetadataType::kTopicRemoved:
      return replay_removal(in, arena);
    case MetadataType::kConfig:
      return replay_config(in, arena);
    case MetadataType::kBroker:
    case MetadataType::kBrokerRemoved:
    case MetadataType::kController:
    case MetadataType::kFeature:
    case MetadataType::kFeatureLevel:
    case MetadataType::kReplicationDefaults:
      return replay_membership(type, in, changed_image());
    case MetadataType::kMirror:
    case MetadataType::kPartitions: {
      TRY(std::optional<TopicImage> topic,
          type == MetadataType::kMirror ? replay_mirror(in, *image_) : replay_partitions(in, *image_));
      if (topic) put(*std::move(topic));
      return protocol::ok();
    }
    case MetadataType::kRemoteStore:
    case MetadataType::kRemoteTopic:
      return replay_tiering(type, in);
    case MetadataType::kProducerIds: {
      protocol::MetaProducerIdsData ids;
      TRY_DO(protocol::decode(in, kVersion, arena, ids));
      next_producer_id_ = ids.next_producer_id;
      return protocol::ok();
    }
  }
  return make_error_code(Errc::malformed);
}

Result<void> MetadataState::replay_all(std::span<const MetadataRecord> records) {
  for (const MetadataRecord& record : records) TRY_DO(replay(record));
  settle();
  return protocol::ok();
}

Result<void> MetadataState::replay_change(std::span<const MetadataRecord> records) {
  for (const MetadataRecord& record : records) TRY_DO(replay(record));
  if (!broker_altered_) return protocol::ok();
  update_broker_config();
  update_outdated_topics();
  return protocol::ok();
}

MetadataImage& MetadataState::changed_image() {
  if (image_.use_count() > 1) image_ = std::make_shared<MetadataImage>(*image_);
  return *image_;
}

void MetadataState::put(TopicImage topic) {
  if (is_internal_topic(topic.name)) topic.settings = with_small_segments(*topic.settings);
  changed_topics_.insert(topic.id);
  MetadataImage& image = changed_image();
  if (const TopicImage* before = image.find(topic.id)) {
    image.partition_count -= static_cast<std::size_t>(before->partition_count);
    const auto& remote = before->settings->remote;
    if (remote && (!topic.settings->remote || topic.settings->remote->generation != remote->generation))
      end_generation(*before);
    if (before->settings->tiering && !topic.settings->tiering) image.tiered.erase(topic.name);
    if (TopicsByBase::has_base(*before)) image.by_base.erase(TopicsByBase::key(*before));
  }
  image.partition_count += static_cast<std::size_t>(topic.partition_count);
  const auto shared = std::make_shared<const TopicImage>(std::move(topic));
  image.by_name.put(shared);
  image.by_id.put(shared);
  if (shared->name.find_first_of("._") != std::string::npos) image.by_metric_name.put(shared);  // no other collides
  if (shared->settings->view) image.views.put(shared);
  if (shared->settings->schedule) image.schedules.put(shared);
  if (shared->settings->tiering) image.tiered.put(shared);
  if (TopicsByBase::has_base(*shared)) image.by_base.put(shared);
}

void MetadataState::end_generation(const TopicImage& topic) {
  MetadataImage& image = changed_image();
  image.tiering = with_ended_generation(*image.tiering, topic);
}

Result<void> MetadataState::replay_tiering(MetadataType type, Reader& in) {
  if (type == MetadataType::kRemoteStore) {
    TRY(auto tiering, replay_remote_store(in, *image_->tiering));
    changed_image().tiering = std::move(tiering);
    return protocol::ok();
  }
  TRY(std::optional<TopicImage> topic, replay_remote_topic(in, *image_, cluster_id_));
  if (topic) put(*std::move(topic));
  return protocol::ok();
}

Result<void> MetadataState::replay_topic(Reader& in, Arena& arena) {
  protocol::MetaTopicData said;
  TRY_DO(protocol::decode(in, kVersion, arena, said));
  TopicImage topic;
  if (const TopicImage* before = image_->find(said.topic_id)) {
    topic = *before;
  } else {
    topic.id = said.topic_id;
    topic.name = said.name;
    topic.settings = plain_settings_;
  }
  topic.partition_count = said.partition_count;
  put(std::move(topic));
  return protocol::ok();
}

Result<void> MetadataState::replay_removal(Reader& in, Arena& arena) {
  protocol::MetaTopicRemovedData said;
  TRY_DO(protocol::decode(in, kVersion, arena, said));
  const MetadataImage::TopicPointer topic = image_->by_id.find(said.topic_id);
  if (topic == nullptr) return protocol::ok();
  MetadataImage& image = changed_image();
  image.partition_count -= static_cast<std::size_t>(topic->partition_count);
  image.by_name.erase(topic->name);
  image.by_id.erase(topic->id);
  changed_topics_.insert(topic->id);
  if (topic->settings->view) image.views.erase(topic->name);
  if (topic->settings->schedule) image.schedules.erase(topic->name);
  if (topic->settings->tiering) image.tiered.erase(topic->name);
  if (TopicsByBase::has_base(*topic)) image.by_base.erase(TopicsByBase::key(*topic));
  image.by_metric_name.erase(topic->name);
  if (topic->settings->remote) end_generation(*topic);
  return protocol::ok();
}

Result<void> MetadataState::replay_config(Reader& in, Arena& arena) {
  protocol::MetaConfigData said;
  TRY_DO(protocol::decode(in, kVersion, arena, said));
  const auto type = static_cast<ConfigResource>(said.resource_type);
  if (resource_keys(type).empty()) return make_error_code(Errc::malformed);
  if (type == ConfigResource::kTopic) {
    const TopicImage* before = image_->find(said.resource_name);
    if (before == nullptr) return protocol::ok();
    TopicImage topic = *before;
    take(said, topic.configs);
    topic.settings = with_state_of(*topic.settings, settings_of(topic.configs));
    put(std::move(topic));
    return protocol::ok();
  }
  ResourceImage resource{type, std::string(said.resource_name), *image_->own_configs(type, said.resource_name)};
  take(said, resource.configs);
  MetadataImage& image = changed_image();
  if (resource.configs.empty()) {
    image.resources.erase({type, said.resource_name});
  } else {
    image.resources.put(std::make_shared<const ResourceImage>(std::move(resource)));
  }
  // A name that is not a broker id only holds stored values, which no topic derives its settings from.
  const bool is_id = said.resource_name.find_first_not_of("0123456789") == std::string_view::npos;
  if (type == ConfigResource::kBroker && is_id) broker_altered_ = true;
  return protocol::ok();
}

std::shared_ptr<const TopicSettings> MetadataState::settings_of(const OwnConfigs& own) const {
  return own.empty() ? plain_settings_ : derive_topic_settings(own, *image_->broker);
}

std::shared_ptr<const Config> MetadataState::broker_config() const {
  if (!broker_altered_) return image_->broker;
  const std::string name = std::to_string(started_with_->integer("node.id"));
  const OwnConfigs& all_brokers = *image_->own_configs(ConfigResource::kBroker, "");
  const OwnConfigs& this_broker = *image_->own_configs(ConfigResource::kBroker, name);
  return altered(altered(started_with_, "", all_brokers), name, this_broker);
}

void MetadataState::settle() {
  if (broker_altered_) update_broker_config();
  while (has_outdated_topics()) update_outdated_topics();
}

void MetadataState::update_broker_config() {
  MetadataImage& image = changed_image();
  const auto before = std::exchange(image.broker, broker_config());
  broker_altered_ = false;
  if (have_same_topic_defaults(*before, *image.broker)) return;
  plain_settings_ = derive_topic_settings({}, *image.broker);
  first_outdated_.emplace();
}

void MetadataState::update_outdated_topics() {
  if (!first_outdated_) return;
  std::map<OwnConfigs, std::shared_ptr<const TopicSettings>> derived;  // many topics have the same configuration
  const auto topics = image_->by_name;
  auto next = topics.from(*first_outdated_);
  for (std::size_t count = 0; next != topics.end() && count < kTopicsUpdatedPerTurnMax; ++next, ++count) {
    TopicImage topic = **next;
    auto& settings = derived[topic.configs];
    if (settings == nullptr) settings = settings_of(topic.configs);
    topic.settings = with_state_of(*topic.settings, settings);
    put(std::move(topic));
  }
  first_outdated_ = next == topics.end() ? std::nullopt : std::optional((*next)->name);
}

std::vector<MetadataRecord> MetadataState::all_records() const {
  std::vector<MetadataRecord> records;
  records.push_back(record_of_cluster(cluster_id_));
  records.push_back(record_of_producer_ids(next_producer_id_));
  image_->security->append_records(records);
  for (const auto& resource : image_->resources) {
    for (const auto& [key, value] : resource->configs)
      records.push_back(record_of_config(resource->type, resource->name, key, value));
  }
  for (const auto& topic : image_->by_name) {
    for (MetadataRecord& record : records_of_topic(topic->id, topic->name, topic->partition_count, topic->configs))
      records.push_back(std::move(record));
    if (const auto& mirror = topic->settings->mirror) append_mirror_records(topic->id, *mirror, records);
  }
  append_tiering_records(*image_, records);
  append_cluster_records(*image_, records);
  return records;
}

std::vector<MetadataRecord> records_of_topic(const protocol::Uuid& id, std::string_view name,
                                             std::int32_t partition_count, const OwnConfigs& configs) {
  std::vector<MetadataRecord> records;
  records.push_back(metadata_record(MetadataType::kTopic, protocol::MetaTopicData{id, name, partition_count}));
  for (const auto& [key, value] : configs)
    records.push_back(record_of_config(ConfigResource::kTopic, name, key, value));
  return records;
}

MetadataRecord record_of_config(ConfigResource type, std::string_view name, std::string_view key,
                                std::optional<std::string_view> value) {
  return metadata_record(MetadataType::kConfig,
                         protocol::MetaConfigData{static_cast<std::int8_t>(type), name, key, value});
}

std::vector<MetadataRecord> records_of_config_change(ConfigResource type, std::string_view name,
                                                     const OwnConfigs& before, const OwnConfigs& after) {
  std::vector<MetadataRecord> records;
  for (const auto& [key, value] : before)
    if (!after.contains(key)) records.push_back(record_of_config(type, name, key, std::nullopt));
  for (const auto& [key, value] : after) {
    const auto was = before.find(key);
    if (was == before.end() || was->second != value) records.push_back(record_of_config(type, name, key, value));
  }
  return records;
}

MetadataRecord record_of_partition_count(const TopicImage& topic, std::int32_t partition_count) {
  return metadata_record(MetadataType::kTopic, protocol::MetaTopicData{topic.id, topic.name, partition_count});
}

MetadataRecord record_of_removal(const protocol::Uuid& id) {
  return metadata_record(MetadataType::kTopicRemoved, protocol::MetaTopicRemovedData{id});
}

MetadataRecord record_of_cluster(std::string_view cluster_id) {
  return metadata_record(MetadataType::kCluster, protocol::MetaClusterData{cluster_id});
}

MetadataRecord record_of_producer_ids(std::int64_t next_producer_id) {
  return metadata_record(MetadataType::kProducerIds, protocol::MetaProducerIdsData{next_producer_id});
}

}  // namespace braid::broker
