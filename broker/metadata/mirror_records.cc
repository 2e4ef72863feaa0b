#include "broker/metadata/mirror_records.h"

#include <deque>
#include <utility>

#include "broker/metadata/limits.h"
#include "broker/metadata/tiering_records.h"
#include "protocol/base/errc.h"
#include "protocol/messages/meta_mirror.h"

namespace braid::broker {

void append_mirror_records(const protocol::Uuid& topic, const MirrorState& state,
                           std::vector<MetadataRecord>& records) {
  using Data = protocol::MetaMirrorData;
  auto next = state.partitions.begin();
  do {
    std::vector<Data::Partition> partitions;
    std::deque<std::vector<Data::EpochStart>> epochs;
    for (; next != state.partitions.end() && partitions.size() < kPartitionsPerRecordMax; ++next) {
      const MirroredPartition& each = next->second;
      auto& stored = epochs.emplace_back();
      for (const SourceEpoch& epoch : each.epochs) stored.push_back({epoch.epoch, epoch.start});
      partitions.push_back(
          {next->first, each.start, each.source_start, each.end, each.complete_at_ms, stored, each.has_caught_up});
    }
    records.push_back(
        metadata_record(MetadataType::kMirror,
                        Data{topic, state.source_id, state.source_partitions, static_cast<std::int8_t>(state.phase),
                             state.stop.cause, state.stop.message, partitions, state.tracks_catch_up}));
  } while (next != state.partitions.end());
}

MirrorState without_partitions(const MirrorState& state) {
  return {state.source_id, state.source_partitions, state.phase, state.stop, {}, state.tracks_catch_up};
}

protocol::Result<std::optional<TopicImage>> replay_mirror(protocol::Reader& in, const MetadataImage& image) {
  protocol::Arena arena;
  protocol::MetaMirrorData stored;
  TRY_DO(protocol::decode(in, 0, arena, stored));
  if (stored.phase < 0 || stored.phase > static_cast<std::int8_t>(MirrorPhase::kPromoted))
    return make_error_code(protocol::Errc::malformed);
  const TopicImage* const before = image.find(stored.topic_id);
  if (before == nullptr) return std::optional<TopicImage>();
  MirrorState state{stored.source_id,
                    stored.source_partitions,
                    static_cast<MirrorPhase>(stored.phase),
                    {std::string(stored.stop_cause), std::string(stored.stop_message)}};
  state.tracks_catch_up = stored.tracks_catch_up;
  if (before->settings->mirror != nullptr) state.partitions = before->settings->mirror->partitions;
  for (const auto& each : stored.partitions) {
    if (each.index < 0 || each.start < 0) return make_error_code(protocol::Errc::malformed);
    MirroredPartition& partition = state.partitions[each.index];
    partition = {each.start, each.source_start, each.end, each.complete_at_ms, {}, each.has_caught_up};
    for (const auto& epoch : each.epochs) partition.epochs.push_back({epoch.epoch, epoch.start});
  }
  std::optional<TopicImage> topic = *before;
  topic->settings = with_mirror_state(derive_topic_settings(topic->configs, *image.broker),
                                      std::make_shared<const MirrorState>(std::move(state)));
  topic->settings = with_remote_state(topic->settings, before->settings->remote);
  return topic;
}

std::shared_ptr<const TopicSettings> with_mirror_state(std::shared_ptr<const TopicSettings> settings,
                                                       std::shared_ptr<const MirrorState> state) {
  if (state == nullptr) return settings;
  auto changed = std::make_shared<TopicSettings>(*settings);
  if (state->is_read_only()) changed->cleaning.retention = {};
  changed->mirror = std::move(state);
  return changed;
}

std::string read_only_mirror_message(std::string_view topic) {
  return std::string("Topic '").append(topic).append(
      "' is a read-only mirror of another cluster. Use the source, or run `braid mirror promote`.");
}

bool follows_source(std::string_view key) {
  const ResourceKey* const known = find_resource_key(ConfigResource::kTopic, key);
  return known != nullptr && !known->key.own && !known->key.internal && !key.ends_with(".throttled.replicas") &&
         !key.starts_with("remote.") && !key.starts_with("local.retention.");
}

std::optional<std::string> mirror_config_error(const TopicImage& topic, const OwnConfigs& configs) {
  if (!is_read_only_mirror(topic)) return std::nullopt;
  for (const auto& [one, other] : {std::pair(&configs, &topic.configs), std::pair(&topic.configs, &configs)}) {
    for (const auto& [key, value] : *one) {
      const auto same = other->find(key);
      if (follows_source(key) && (same == other->end() || same->second != value))
        return key + " follows the source. " + read_only_mirror_message(topic.name);
    }
  }
  return std::nullopt;
}

}  // namespace braid::broker
