#include "broker/tiering/service/rollback_detection.h"

#include <fmt/format.h>
#include <algorithm>
#include <atomic>
#include <functional>
#include "broker/config/resource_key.h"
#include "broker/config/value.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/manifest/stored_partition.h"
#include "broker/tiering/service/on_threads.h"

namespace braid::broker {

namespace {

using Accusations = ObjectResult<std::vector<UploadId>>;

struct FoundCatalog {
  std::vector<CatalogFile> files = {};
  UploadId upload = {};  // of the topics; empty if they are missing or damaged
  SavedTopics saved = {};
};

ObjectResult<FoundCatalog> load_own_catalog(ObjectStore& store, const std::string& folder) {
  FoundCatalog found;
  TRY(found.files, list_catalog(store, folder));
  for (const CatalogFile& file : found.files) {
    if (file.section != kTopicsSection) continue;
    ObjectResult<SavedTopics> saved = load_saved_topics(store, file.key);
    if (saved.has_error() && saved.error().cause == ObjectErrorCause::kDamaged) continue;
    TRY(found.saved, std::move(saved));
    found.upload = file.upload;
    break;
  }
  return found;
}

struct ShorterRetention {
  const TopicImage* topic = nullptr;
  std::string_view key;
  std::int64_t saved_limit = 0;  // INT64_MAX if there is none
};

/// No limit is INT64_MAX.
std::int64_t parse_retention_limit(std::string_view text) {
  const std::int64_t limit = parse_integer(text).value_or(-1);
  return limit < 0 ? INT64_MAX : limit;
}

std::int64_t current_retention_limit(const MetadataImage& image, const TopicImage& topic, std::string_view key) {
  if (!topic.settings->deletes) return INT64_MAX;
  const auto text = value_in_force(*find_resource_key(ConfigResource::kTopic, key), topic.configs, *image.broker);
  return parse_retention_limit(text.value_or(""));
}

/// Nothing if the catalog does not tell.
std::optional<std::int64_t> saved_retention_limit(const SavedTopics& saved, const SavedTopic& topic,
                                                  std::string_view key) {
  const auto value_of = [&](std::string_view name) -> const std::string* {
    const OwnConfigs& source = topic.configs.contains(name) ? topic.configs : saved.defaults;
    const auto entry = source.find(name);
    return entry != source.end() ? &entry->second : nullptr;
  };
  if (const std::string* const policy = value_of("cleanup.policy"); policy != nullptr && trimmed(*policy).empty())
    return INT64_MAX;
  const std::string* const limit = value_of(key);
  return limit != nullptr ? std::optional(parse_retention_limit(*limit)) : std::nullopt;
}

std::vector<ShorterRetention> find_shorter_retentions(const SavedTopics& saved, const MetadataImage& image) {
  std::vector<ShorterRetention> found;
  for (const SavedTopic& each : saved.topics) {
    const TopicImage* const topic = image.find(each.id);
    if (topic == nullptr || topic->settings->tiering == nullptr) continue;
    for (const std::string_view key : {"retention.ms", "retention.bytes"}) {
      const std::optional<std::int64_t> limit = saved_retention_limit(saved, each, key);
      if (limit && *limit > current_retention_limit(image, *topic, key)) found.push_back({topic, key, *limit});
    }
  }
  return found;
}

/// A longer retention in the catalog is harmless if the metadata has its revision: the operator has lowered it since.
/// Without a revision, only a change since this process began shows that.
bool has_later_retention(SavedTopics saved, const MetadataImage& image, const MetadataImage& at_start) {
  if (saved.is_extended())
    return saved.revision > image.tiering->catalog_revision && !find_shorter_retentions(saved, image).empty();
  saved.defaults.clear();  // a restart may have changed them
  return !find_shorter_retentions(saved, image).empty() && !find_shorter_retentions(saved, at_start).empty();
}

Accusations judge_own_catalog(ObjectStore& store, const FoundCatalog& found, const MetadataImage& image,
                              const MetadataImage& at_start) {
  const RemoteWriters& writers = image.tiering->writers;
  if (has_later_retention(found.saved, image, at_start)) return accuse_writer(found.upload, writers);
  // In a cluster, brokers that return may still add these to the metadata. The controller judges them when it saves.
  if (image.clustered()) return std::vector<UploadId>();
  TRY(const bool is_ahead, has_unknown_partitions(store, found.saved, image));
  return is_ahead ? accuse_writer(found.upload, writers) : find_catalog_suspects(found.files, writers);
}

struct ComparedPartition {
  std::string folder;
  std::int64_t sequence = 0;  // of the committed manifest
  storage::Offset local_end;
};

/// A cluster's leaders look before their first task instead, because their uploads go on while one broker starts.
std::vector<ComparedPartition> partitions_to_compare(PartitionRegistry& registry, const MetadataImage& image) {
  std::vector<ComparedPartition> partitions;
  if (image.clustered()) return partitions;
  for (const auto& topic : image.tiered) {
    for (std::int32_t index = 0; topic->settings->remote != nullptr && index < topic->partition_count; ++index) {
      const Partition* const partition = registry.find(topic->id, index);
      partitions.push_back({partition_folder(topic->settings->remote->folder, index),
                            remote_state_of(*topic, index).manifest.sequence,
                            partition != nullptr ? partition->view().end : storage::Offset{INT64_MAX}});
    }
  }
  return partitions;
}

/// A crash leaves one manifest at most above the committed one, and the local log has its records.
Accusations judge_stored_manifests(ObjectStore& store, const ComparedPartition& partition,
                                   const RemoteWriters& writers) {
  TRY(const std::vector<UploadId> manifests, list_manifests(store, partition.folder));
  for (const UploadId& each : manifests) {
    std::vector<UploadId> accused = accuse_writer(each, writers);
    if (accused.empty() || each.sequence <= partition.sequence) continue;
    if (each.sequence - 1 > partition.sequence) return accused;
    const ObjectResult<ManifestPointer> manifest = load_manifest(store, manifest_key(partition.folder, each));
    if (manifest.has_value() && (*manifest)->end > partition.local_end) return accused;
    // If it cannot be read, the look before the partition's first upload judges it.
  }
  return std::vector<UploadId>();
}

/// A generation is committed before its first upload. So the metadata is too old for one that it does not know, even if
/// no catalog names it yet.
Accusations judge_stored_generations(ObjectStore& store, const std::string& cluster_id, const MetadataImage& image,
                                     const TopicImage& topic) {
  const std::string folder = cluster_folder(cluster_id) + protocol::to_text(topic.id) + '/';
  TRY(const ObjectPage generations, store.list({.prefix = folder, .recursive = false}));
  for (const std::string& generation : generations.folders) {
    if (topic.settings->remote != nullptr && topic.settings->remote->folder == generation) continue;
    const auto is_its_end = [&](const auto& ended) {
      return ended->topic == topic.id && generation == generation_folder(cluster_id, topic.id, ended->generation);
    };
    if (std::ranges::any_of(image.tiering->ended, is_its_end)) continue;
    TRY(const ObjectPage page, store.list({.prefix = generation}));
    for (const ListedObject& object : page.objects) {
      const std::optional<ObjectName> name = parse_object_name(object.key);
      if (!name) continue;
      if (auto accused = accuse_writer(name->upload, image.tiering->writers); !accused.empty()) return accused;
    }
  }
  return std::vector<UploadId>();
}

/// This process may already have begun a generation for them. In a cluster, other brokers do so at any time.
std::vector<const TopicImage*> topics_without_uploads(const MetadataImage& image) {
  std::vector<const TopicImage*> topics;
  if (image.clustered()) return topics;
  for (const auto& topic : image.tiered)
    if (topic->settings->remote == nullptr || !has_uploads(*topic->settings->remote)) topics.push_back(&*topic);
  return topics;
}

/// Calls `judge` for the indexes below `count`, until one call fails or accuses a writer.
Accusations first_accusations(std::size_t count, std::size_t threads,
                              const std::function<Accusations(std::size_t)>& judge) {
  const auto is_decisive = [](const Accusations& each) { return each.has_error() || !each->empty(); };
  std::vector<Accusations> results(count);
  std::atomic<bool> is_decided{false};
  for_each_on_threads(count, threads, [&](std::size_t number) {
    if (is_decided) return;
    results[number] = judge(number);
    if (is_decisive(results[number])) is_decided = true;
  });
  const auto decisive = std::ranges::find_if(results, is_decisive);
  return decisive != results.end() ? *decisive : Accusations();
}

/// The context and the control must outlive the call.
boost::asio::awaitable<ObjectResult<FoundCatalog>> load_current_catalog(TieringContext& context, TaskControl& control) {
  const std::string folder = store_folder(context.cluster_id(), context.metadata.image()->tiering->store.id);
  ObjectResult<FoundCatalog> catalog;
  const TieringContext::Work load = [&] {
    catalog = retry_if_catalog_replaced([&] { return load_own_catalog(*context.store, folder); });
  };
  co_await context.run(control, load);
  co_return catalog;
}

}  // namespace

bool has_uploads(const RemoteTopic& remote) {
  return std::ranges::any_of(remote.partitions, [](const auto& state) { return !state->manifest.empty(); });
}

ObjectResult<bool> has_unknown_partitions(ObjectStore& store, const SavedTopics& saved, const MetadataImage& image) {
  for (const SavedTopic& each : saved.topics) {
    const TopicImage* const topic = image.find(each.id);
    if (each.generation.unset()) {  // its first upload may have followed the catalog
      const auto is_its_end = [&each](const auto& ended) { return ended->topic == each.id; };
      if (topic != nullptr || std::ranges::any_of(image.tiering->ended, is_its_end)) continue;
      const std::string folder = cluster_folder(saved.cluster_id) + protocol::to_text(each.id) + '/';
      TRY(const ObjectPage page, store.list({.prefix = folder}));
      if (!page.objects.empty()) return true;
      continue;
    }
    if (image.tiering->ended.find(each.generation) != nullptr) continue;
    const RemoteTopic* const remote = topic != nullptr ? topic->settings->remote.get() : nullptr;
    if (remote != nullptr && remote->generation == each.generation) {
      if (topic->partition_count < each.partition_count) return true;
      continue;
    }
    TRY(const ObjectPage page, store.list({.prefix = generation_folder(saved.cluster_id, each.id, each.generation)}));
    if (!page.objects.empty()) return true;
  }
  return false;
}

boost::asio::awaitable<Accusations> detect_unknown_topics(TieringContext& context) {
  TaskControl control;
  const ObjectResult<FoundCatalog> catalog = co_await load_current_catalog(context, control);
  if (catalog.has_error()) co_return catalog.error();
  if (catalog->upload.writer == context.writer) co_return std::vector<UploadId>();

  const protocol::Result<void> current = co_await context.metadata.catch_up();
  ObjectResult<bool> is_ahead = ObjectError{ObjectErrorCause::kCancelled};
  const auto image = context.metadata.image();
  const TieringContext::Work compare = [&] {
    is_ahead = has_unknown_partitions(*context.store, catalog->saved, *image);
  };
  if (current.has_value()) co_await context.run(control, compare);
  if (is_ahead.has_error()) co_return is_ahead.error();
  co_return (*is_ahead ? accuse_writer(catalog->upload, image->tiering->writers) : std::vector<UploadId>());
}

std::vector<std::string> commands_to_keep_retention(const SavedTopics& saved, const MetadataImage& image) {
  std::vector<std::string> commands;
  for (const auto& [topic, key, limit] : find_shorter_retentions(saved, image))
    commands.push_back(fmt::format("braid topic alter --config {}={} {}{}", key, limit == INT64_MAX ? -1 : limit,
                                   topic->name.starts_with('-') ? "-- " : "", topic->name));
  return commands;
}

boost::asio::awaitable<Accusations> detect_rollback(TieringContext& context, const MetadataImage& at_start) {
  TaskControl control;
  const ObjectResult<FoundCatalog> catalog = co_await load_current_catalog(context, control);
  if (catalog.has_error()) co_return catalog.error();

  // A running controller may just have saved metadata that has not arrived here.
  const protocol::Result<void> current = co_await context.metadata.catch_up();
  Accusations accusations = ObjectError{ObjectErrorCause::kCancelled};
  if (current.has_error()) co_return accusations;
  const auto image = context.metadata.image();
  const std::vector<ComparedPartition> partitions = partitions_to_compare(context.registry, *image);
  const std::vector<const TopicImage*> topics = topics_without_uploads(*image);
  const std::string cluster_id = context.cluster_id();
  const auto judge_one = [&](std::size_t number) {
    if (number < topics.size()) return judge_stored_generations(*context.store, cluster_id, *image, *topics[number]);
    return judge_stored_manifests(*context.store, partitions[number - topics.size()], image->tiering->writers);
  };
  const std::size_t threads = context.config().uploads_max;
  const TieringContext::Work judge = [&] {
    accusations = judge_own_catalog(*context.store, *catalog, *image, at_start);
    if (accusations.has_value() && accusations->empty())
      accusations = first_accusations(topics.size() + partitions.size(), threads, judge_one);
  };
  co_await context.run(control, judge);
  co_return accusations;
}

}  // namespace braid::broker
