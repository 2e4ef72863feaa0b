#include "broker/tiering/admin/restore_plan.h"

#include <fmt/format.h>
#include <algorithm>
#include <set>
#include <utility>

#include <tuple>
#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/topics/replica_assignment.h"
#include "broker/mirror/topics/topic_configs.h"
#include "broker/tiering/manifest/limits.h"
#include "broker/tiering/manifest/object_keys.h"

namespace braid::broker {
namespace {

std::string restored_value(const NewTopic& topic, std::string_view key, const MetadataImage& image) {
  return value_in_force(*find_resource_key(ConfigResource::kTopic, key), topic.configs, *image.broker).value_or("");
}

/// That of the source or the local default, whichever is higher, as far as there are brokers.
std::int16_t restored_replication_factor(const SavedTopic& source, const MetadataImage& image) {
  const BrokerIds excluded = excluded_brokers(image, source.name);
  std::int64_t factor =
      std::clamp<std::int64_t>(default_replication_factor(image, source.name), source.replication_factor, INT16_MAX);
  while (factor > 1 && replication_factor_error(image, factor, excluded)) --factor;
  return static_cast<std::int16_t>(std::max<std::int64_t>(factor, 1));
}

OwnConfigs restored_configs(const SourceTopic& source, const MetadataImage& image, std::int16_t replication_factor,
                            std::vector<std::string>& warnings) {
  client::TopicConfigs in_force;
  LocalTopicConfigs local{topic_config_defaults(*image.broker), {}, replication_factor};
  for (const auto& [key, value] : source.catalog->saved.defaults)
    if (follows_source(key)) in_force[key] = {value};
  for (const auto& [key, value] : source.topic->configs) {
    if (key.starts_with("remote.") || key.starts_with("local.retention.")) {
      local.own[key] = value;
    } else {
      in_force[key] = {value, true};
    }
  }
  TopicConfigPlan plan = plan_topic_configs(in_force, local);
  for (const TopicConfigDifference& each : plan.differences)
    warnings.push_back(fmt::format("topic '{}' had {}={}: {}", source.topic->name, excerpt(each.key),
                                   excerpt(each.source_value), each.reason));
  return std::move(plan.configs);
}

/// By group, whether it is a share group, topic and partition.
using CheckpointIndex = std::map<std::tuple<std::string_view, bool, protocol::Uuid, std::int32_t>, const SavedOffset*>;

CheckpointIndex index_checkpoint(const Catalog& catalog) {
  CheckpointIndex index;
  for (const SavedGroup& group : catalog.checkpoint) {
    for (const SavedOffset& saved : group.offsets)
      index[{group.id, group.is_share, saved.topic, saved.partition}] = &saved;
  }
  return index;
}

}  // namespace

std::string SourceTopic::folder(std::int32_t partition) const {
  if (topic->generation.unset()) return {};
  const std::string& cluster_id = catalog->saved.cluster_id;
  std::string folder = generation_folder(cluster_id, topic->id, topic->generation);
  return partition_folder(folder.replace(0, cluster_folder(cluster_id).size(), catalog->cluster_folder), partition);
}

Outcome<std::vector<SourceTopic>> select_source_topics(const std::vector<Catalog>& catalogs,
                                                       const std::vector<std::string>& names) {
  std::map<std::string_view, SourceTopic> by_name;
  std::set<std::string> wanted(names.begin(), names.end());
  for (const Catalog& catalog : catalogs) {
    for (const SavedTopic& topic : catalog.saved.topics) {
      if (wanted.erase(protocol::to_text(topic.id)) == 0) continue;
      by_name.try_emplace(topic.name, SourceTopic{&catalog, &topic});
      wanted.insert(topic.name);
    }
  }
  for (const Catalog& catalog : catalogs) {
    for (const SavedTopic& topic : catalog.saved.topics) by_name.try_emplace(topic.name, SourceTopic{&catalog, &topic});
    for (const SavedTopic& view : catalog.saved.topics) {
      const auto source = by_name.find(view.view_source());
      if (source != by_name.end() && source->second.catalog == &catalog) source->second.views.push_back(&view);
    }
  }
  for (const std::string& name : wanted) {
    const auto found = by_name.find(name);
    if (found == by_name.end())
      return Failure{
          fmt::format("the bucket has no topic '{}' of that cluster; see `braid remote list`", excerpt(name))};
    if (const std::string source = found->second.topic->view_source(); !source.empty())
      return Failure{fmt::format("'{}' is a view, which comes with its source '{}'", name, source)};
  }
  std::vector<SourceTopic> selected;
  for (const auto& [name, source] : by_name)
    if (source.topic->view_source().empty() && (wanted.empty() || wanted.contains(source.topic->name)))
      selected.push_back(source);
  return selected;
}

NewTopic plan_restored_topic(const SourceTopic& source, const RemoteRequest& request, const MetadataImage& image,
                             std::vector<std::string>& warnings) {
  const SavedTopic& saved = *source.topic;
  NewTopic topic{saved.name, saved.partition_count, request.replication_factor, {}};
  if (topic.replication_factor < 0) {
    topic.replication_factor = restored_replication_factor(saved, image);
    if (topic.replication_factor < saved.replication_factor)
      warnings.push_back(fmt::format("topic '{}' gets a replication factor of {} instead of {}, for lack of brokers",
                                     saved.name, topic.replication_factor, saved.replication_factor));
  }
  topic.configs = restored_configs(source, image, topic.replication_factor, warnings);
  for (const auto& [key, value] : request.configs) topic.configs[key] = trimmed(value);
  topic.configs["remote.storage.enable"] = "true";
  return topic;
}

std::optional<std::string> find_unapplied_option(const RemoteRequest& request, const TopicImage& existing,
                                                 const MetadataImage& image) {
  for (const auto& [key, value] : request.configs) {
    const auto own = existing.configs.find(key);
    if (own == existing.configs.end() || own->second != trimmed(value)) return "--config " + excerpt(key);
  }
  const std::int64_t factor = replication_factor_of(image, existing);
  if (request.replication_factor > 0 && request.replication_factor != factor) return "--replication-factor";
  return std::nullopt;
}

void warn_of_restored_records(const NewTopic& topic, const std::vector<RemotePartition>& states,
                              const MetadataImage& image, std::int64_t now_ms, std::vector<std::string>& warnings) {
  const std::int64_t retention_ms = parse_integer(restored_value(topic, "retention.ms", image)).value_or(-1);
  const auto has_expired = [&](const RemotePartition& state) {
    return retention_ms >= 0 && state.totals.objects > 0 && state.totals.oldest_age_from_ms < now_ms - retention_ms;
  };
  if (std::ranges::any_of(states, has_expired))
    warnings.push_back(fmt::format(
        "topic '{}' has records older than its retention.ms of {}, which this cluster deletes from the copy. To keep "
        "them, restore the topic with --config retention.ms=-1, after deleting it here if it exists",
        topic.name, retention_ms));
  for (const RemotePartition& state : states) {
    if (state.gap_end > state.start)
      warnings.push_back(
          fmt::format("{}-{} lacks records below offset {}, and its consumers stop there until those below are deleted",
                      topic.name, state.index, state.gap_end.value));
    if (state.spanning.size() >= kSpanningInMetadataMax)
      warnings.push_back(fmt::format("{}-{} ends inside many transactions, and only {} of them get their markers",
                                     topic.name, state.index, kSpanningInMetadataMax));
  }
}

std::vector<RestoredGroup> plan_restored_offsets(const std::vector<Catalog>& catalogs,
                                                 const std::map<protocol::Uuid, OffsetTarget>& targets,
                                                 bool takes_newest, std::vector<std::string>& warnings) {
  std::map<std::pair<std::string_view, bool>, std::vector<RestoredOffset>> by_group;
  std::size_t rewound = 0;
  bool has_newest = false;
  for (const Catalog& catalog : catalogs) {
    const bool uses_checkpoint = !takes_newest && catalog.saved.is_extended();
    const CheckpointIndex checkpoint = index_checkpoint(catalog);
    for (const SavedGroup& group : catalog.groups) {
      for (const SavedOffset& saved : group.offsets) {
        const auto target = targets.find(saved.topic);
        if (target == targets.end() || saved.offset < 0) continue;
        const std::vector<SavedRange>& partitions = *target->second.partitions;
        if (saved.partition < 0 || saved.partition >= std::ssize(partitions)) continue;
        const SavedRange& range = partitions[static_cast<std::size_t>(saved.partition)];
        RestoredOffset restored{target->second.name, saved.partition, std::min(saved.offset, range.end), saved.offset,
                                saved.metadata};
        const auto found = checkpoint.find({group.id, group.is_share, saved.topic, saved.partition});
        const SavedOffset safe = found != checkpoint.end() ? *found->second : SavedOffset{};
        // An offset below the log start would be reset by the client, perhaps to the end.
        if (uses_checkpoint && std::max(safe.offset, range.start) < restored.offset) {
          restored.offset = std::max(safe.offset, range.start);
          restored.metadata = safe.metadata;
          ++rewound;
        }
        has_newest = has_newest || !uses_checkpoint;
        by_group[{group.id, group.is_share}].push_back(std::move(restored));
      }
    }
  }
  if (rewound > 0)
    warnings.push_back(
        fmt::format("{} of the groups' offsets are from an earlier time, up to which all tiered partitions are "
                    "complete, so records are processed again. A first restore with `--offsets newest` avoids that, "
                    "but may skip input whose output is lost",
                    rewound));
  if (has_newest)
    warnings.emplace_back(
        "groups get their newest saved offsets, so they may skip input whose output was not uploaded");
  std::vector<RestoredGroup> groups;
  groups.reserve(by_group.size());
  for (auto& [key, offsets] : by_group) groups.push_back({std::string(key.first), std::move(offsets), key.second});
  return groups;
}

}  // namespace braid::broker
