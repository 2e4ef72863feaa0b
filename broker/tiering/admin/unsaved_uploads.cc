#include "broker/tiering/admin/unsaved_uploads.h"

#include <fmt/format.h>
#include <algorithm>
#include <cstring>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/limits.h"
#include "broker/metadata/tiering_records.h"
#include "broker/security/sasl/crypto.h"
#include "broker/tiering/admin/later_uploads.h"
#include "broker/tiering/admin/limits.h"
#include "broker/tiering/admin/restore_journal.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/service/rollback_detection.h"

namespace braid::broker {
namespace {

struct TopicCompletion {
  const Catalog* catalog = nullptr;
  SavedTopic* topic = nullptr;
  ObjectResult<bool> has_changed = false;
};

ObjectResult<std::vector<std::string>> list_subfolder_names(ObjectStore& store, const std::string& folder) {
  TRY(ObjectPage page, list_objects(store, {.prefix = folder, .recursive = false}, kRemoteJobListedKeysMax));
  for (std::string& each : page.folders) each = each.substr(folder.size(), each.size() - folder.size() - 1);
  return std::move(page.folders);
}

std::optional<protocol::Uuid> parse_folder_id(std::string_view name) {
  protocol::Uuid id;
  const std::optional<protocol::Bytes> bytes = from_jwt_base64(name);
  if (!bytes || bytes->size() != id.bytes.size()) return std::nullopt;
  std::memcpy(id.bytes.data(), bytes->data(), id.bytes.size());
  return id;
}

struct LatestUpload {
  protocol::Uuid generation = {};
  std::int64_t time_ms = 0;
};

/// The generation of a topic with the latest upload after `latest`, or else `latest` itself.
ObjectResult<LatestUpload> find_latest_upload(ObjectStore& store, const std::string& topic_folder, LatestUpload latest,
                                              const std::function<bool(const protocol::Uuid&)>& is_ignored = {}) {
  TRY(const std::vector<std::string> names, list_subfolder_names(store, topic_folder));
  if (names.size() == 1 && parse_folder_id(names.front()) == latest.generation) return latest;
  for (const std::string& name : names) {
    const std::optional<protocol::Uuid> generation = parse_folder_id(name);
    if (!generation || (is_ignored && is_ignored(*generation))) continue;
    TRY(const ObjectPage page, store.list({.prefix = topic_folder + name + '/'}));
    for (const ListedObject& object : page.objects) {
      const std::optional<ObjectName> parsed = parse_object_name(object.key);
      if (parsed && parsed->upload.time_ms > latest.time_ms) latest = {*generation, parsed->upload.time_ms};
    }
  }
  return latest;
}

ObjectResult<> add_stored_partition_count(ObjectStore& store, const std::string& topic_folder, SavedTopic& topic) {
  TRY(const std::vector<std::string> names,
      list_subfolder_names(store, topic_folder + protocol::to_text(topic.generation) + '/'));
  for (const std::string& name : names) {
    const std::int64_t index = parse_integer(name).value_or(-1);
    if (index >= topic.partition_count && index < kPartitionsPerTopicMax)
      topic.partition_count = static_cast<std::int32_t>(index + 1);
  }
  return {};
}

/// Another generation counts only with uploads after the catalog. Otherwise it has ended, and is not purged yet.
ObjectResult<bool> complete_saved_topic(const Catalog& catalog, SavedTopic& topic) {
  const SavedTopic before = topic;
  const std::string folder = catalog.cluster_folder + protocol::to_text(topic.id) + '/';
  const std::int64_t after_ms = catalog.saved_ms - (topic.generation.unset() ? kUnsavedUploadClockSkewMs : 0);
  TRY(const LatestUpload latest, find_latest_upload(*catalog.store, folder, {topic.generation, after_ms}));
  if (std::exchange(topic.generation, latest.generation) != latest.generation) topic.uploaded_partitions.clear();
  if (topic.generation.unset()) return false;
  TRY_DO(add_stored_partition_count(*catalog.store, folder, topic));
  return topic != before;
}

/// Its generation is unset if the folder has no uploads.
ObjectResult<UnsavedTopic> describe_unsaved_topic(ObjectStore& store, const std::string& cluster,
                                                  const protocol::Uuid& id) {
  const std::string folder = cluster + protocol::to_text(id) + '/';
  TRY(const LatestUpload latest, find_latest_upload(store, folder, {{}, INT64_MIN}));
  UnsavedTopic found{{id, "recovered-" + protocol::to_text(id), latest.generation}, latest.time_ms};
  found.topic.configs = {{"cleanup.policy", "delete"}, {"retention.bytes", "-1"}, {"retention.ms", "-1"}};
  if (!latest.generation.unset()) TRY_DO(add_stored_partition_count(store, folder, found.topic));
  return found;
}

/// The latest generation of a topic whose uploads the metadata does not know. It is unset if there is none.
ObjectResult<SavedTopic> describe_unknown_generation(const RemoteJob& job, const MetadataImage& image,
                                                     const TopicImage& topic) {
  const RemoteTopic* const remote = topic.settings->remote.get();
  const auto is_known = [&](const protocol::Uuid& generation) {
    return image.tiering->ended.find(generation) != nullptr ||
           (remote != nullptr && remote->generation == generation && has_uploads(*remote));
  };
  const std::string folder = cluster_folder(job.cluster_id) + protocol::to_text(topic.id) + '/';
  TRY(const LatestUpload latest, find_latest_upload(job.store, folder, {{}, INT64_MIN}, is_known));
  SavedTopic found{topic.id, topic.name, latest.generation};
  if (!latest.generation.unset()) TRY_DO(add_stored_partition_count(job.store, folder, found));
  return found;
}

bool is_this_clusters_folder(const RemoteJob& job, const ObjectStore& store, const std::string& folder) {
  return &store == &job.store && folder == cluster_folder(job.cluster_id);
}

}  // namespace

Outcome<std::vector<UnsavedTopic>> find_unsaved_topics(const RemoteJob& job, ObjectStore& store,
                                                       const std::string& folder,
                                                       const std::set<protocol::Uuid>& known) {
  TRY(const std::vector<std::string> names, to_outcome(list_subfolder_names(store, folder)));
  std::set<protocol::Uuid> ids;
  for (const std::string& name : names)
    if (const auto id = parse_folder_id(name); id && !id->unset() && !known.contains(*id)) ids.insert(*id);
  std::vector<UnsavedTopic> topics;
  if (ids.empty()) return topics;

  const bool is_own = is_this_clusters_folder(job, store, folder);
  const RestoreJournal journal(store, is_own ? job.cluster_id : folder.substr(0, folder.size() - 1));
  TRY(const std::vector<SavedRestore> restores, to_outcome(journal.load_entries()));
  for (const SavedRestore& restore : restores) ids.erase(restore.topic);
  TRY(const auto image, job.cluster.image());
  for (const protocol::Uuid& id : ids) {
    if (is_own && image->find(id) != nullptr) continue;
    TRY(UnsavedTopic found, to_outcome(describe_unsaved_topic(store, folder, id)));
    const protocol::Uuid& generation = found.topic.generation;
    if (!generation.unset() && image->tiering->ended.find(generation) == nullptr) topics.push_back(std::move(found));
  }
  return topics;
}

Outcome<> add_unsaved_generations(const RemoteJob& job, const MetadataImage& image, std::vector<SavedTopic>& topics) {
  std::map<protocol::Uuid, std::size_t> positions;
  for (std::size_t position = 0; position < topics.size(); ++position) positions[topics[position].id] = position;
  std::vector<const TopicImage*> unsaved;
  for (const auto& topic : image.tiered) {
    const auto position = positions.find(topic->id);
    const protocol::Uuid saved = position != positions.end() ? topics[position->second].generation : protocol::Uuid{};
    if (saved.unset() || image.tiering->ended.find(saved) != nullptr) unsaved.push_back(&*topic);
  }
  job.progress.begin_stage("listing", 0);
  for (const TopicImage* const topic : unsaved) job.progress.partitions += topic->partition_count;
  std::vector<ObjectResult<SavedTopic>> results(unsaved.size(), SavedTopic{});
  for_each_on_threads(unsaved.size(), job.threads, [&](std::size_t number) {
    results[number] = describe_unknown_generation(job, image, *unsaved[number]);
    job.progress.partitions_done += unsaved[number]->partition_count;
  });
  job.progress.begin_stage("checking", 0);
  for (ObjectResult<SavedTopic>& result : results) {
    TRY(SavedTopic found, to_outcome(std::move(result)));
    if (found.generation.unset()) continue;
    if (const auto position = positions.find(found.id); position != positions.end()) {
      SavedTopic& saved = topics[position->second];
      saved.generation = found.generation;
      saved.partition_count = std::max(saved.partition_count, found.partition_count);
    } else {
      topics.push_back(std::move(found));
    }
  }
  return {};
}

Outcome<> add_unsaved_topics(const RemoteJob& job, ObjectStore& store, const std::string& folder,
                             std::vector<Catalog>& catalogs, RemoteReport& report) {
  Catalog unsaved{.cluster_folder = folder, .store = &store};
  std::set<protocol::Uuid> known;
  for (const Catalog& catalog : catalogs) {
    for (const SavedTopic& topic : catalog.saved.topics) known.insert(topic.id);
    unsaved.saved.producer_id_floor = std::max(unsaved.saved.producer_id_floor, catalog.saved.producer_id_floor);
  }
  const std::int64_t saved_ms = catalogs.empty() ? INT64_MIN : catalogs.front().saved_ms;
  unsaved.saved.cluster_id = catalogs.empty() ? "" : catalogs.front().saved.cluster_id;
  TRY(std::vector<UnsavedTopic> found, find_unsaved_topics(job, store, folder, known));
  const std::vector<std::string>& named = job.request.topics;
  for (UnsavedTopic& each : found) {
    const std::string& name = each.topic.name;
    const bool is_named =
        std::ranges::count(named, name) + std::ranges::count(named, protocol::to_text(each.topic.id)) > 0;
    const bool may_be_deleted = each.uploaded_ms <= saved_ms && !is_this_clusters_folder(job, store, folder);
    if (!named.empty() && !is_named) continue;
    report.warnings.push_back(fmt::format(
        "the bucket has uploads of a topic that is in no catalog, so its name and configuration are unknown, and it "
        "may have had more partitions. It is called '{}'{}",
        name, may_be_deleted ? ". Its cluster may be deleting it, so it is restored only by that name" : ""));
    if (may_be_deleted && !is_named && job.request.action != RemoteRequest::Action::kList) continue;
    unsaved.saved_ms = std::max(unsaved.saved_ms, each.uploaded_ms);
    unsaved.saved.topics.push_back(std::move(each.topic));
  }
  if (!unsaved.saved.topics.empty()) catalogs.push_back(std::move(unsaved));
  return {};
}

std::set<const SavedTopic*> add_unsaved_uploads(const RemoteJob& job, std::vector<Catalog>& catalogs,
                                                RemoteReport& report) {
  const std::set<std::string> wanted(job.request.topics.begin(), job.request.topics.end());
  std::vector<TopicCompletion> topics;
  for (Catalog& catalog : catalogs) {
    if (catalog.store_folder.empty()) continue;  // it was made from the folders
    for (SavedTopic& topic : catalog.saved.topics) {
      const bool is_wanted =
          wanted.empty() || wanted.contains(topic.name) || wanted.contains(protocol::to_text(topic.id));
      if (is_wanted && topic.view_source().empty()) topics.push_back({&catalog, &topic});
    }
  }
  job.progress.begin_stage("listing", 0);
  for (const TopicCompletion& each : topics) job.progress.partitions += each.topic->partition_count;
  for_each_on_threads(topics.size(), job.threads, [&](std::size_t number) {
    TopicCompletion& each = topics[number];
    const std::int32_t saved_partition_count = each.topic->partition_count;
    each.has_changed = complete_saved_topic(*each.catalog, *each.topic);
    job.progress.partitions_done += saved_partition_count;
  });
  job.progress.begin_stage("checking", 0);
  std::set<const SavedTopic*> unlisted;
  for (const TopicCompletion& each : topics) {
    const std::string name = excerpt(each.topic->name);
    if (each.has_changed.has_error()) {
      unlisted.insert(each.topic);
      report.problems.push_back(
          fmt::format("topic '{}': its latest uploads are unknown: {}", name, each.has_changed.error().message));
    } else if (*each.has_changed) {
      report.warnings.push_back(
          fmt::format("topic '{}' has uploads that are newer than its saved description, so its configuration and "
                      "number of partitions may be outdated",
                      name));
    }
  }
  return unlisted;
}

}  // namespace braid::broker
