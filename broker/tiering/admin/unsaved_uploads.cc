#include "broker/tiering/admin/unsaved_uploads.h"

#include <fmt/format.h>
#include <algorithm>
#include <cstring>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/limits.h"
#include "broker/security/sasl/crypto.h"
#include "broker/tiering/admin/limits.h"
#include "broker/tiering/manifest/object_keys.h"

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

std::optional<protocol::Uuid> parse_generation(std::string_view name) {
  protocol::Uuid id;
  const std::optional<protocol::Bytes> bytes = from_jwt_base64(name);
  if (!bytes || bytes->size() != id.bytes.size()) return std::nullopt;
  std::memcpy(id.bytes.data(), bytes->data(), id.bytes.size());
  return id;
}

/// Unset if there are no uploads after the catalog. Earlier ones belong to an ended generation that is not purged yet.
ObjectResult<protocol::Uuid> find_latest_generation(const Catalog& catalog, const std::string& topic_folder) {
  ObjectStore& store = *catalog.store;
  TRY(const std::vector<std::string> names, list_subfolder_names(store, topic_folder));
  protocol::Uuid latest;
  std::int64_t latest_ms = catalog.saved_ms - kUnsavedUploadClockSkewMs;
  for (const std::string& name : names) {
    const std::optional<protocol::Uuid> generation = parse_generation(name);
    if (!generation) continue;
    TRY(const ObjectPage page, store.list({.prefix = topic_folder + name + '/'}));
    for (const ListedObject& object : page.objects) {
      const std::optional<ObjectName> parsed = parse_object_name(object.key);
      if (!parsed || parsed->upload.time_ms <= latest_ms) continue;
      latest = *generation;
      latest_ms = parsed->upload.time_ms;
    }
  }
  return latest;
}

ObjectResult<bool> complete_saved_topic(const Catalog& catalog, SavedTopic& topic) {
  const SavedTopic before = topic;
  const std::string folder = catalog.cluster_folder + protocol::to_text(topic.id) + '/';
  if (topic.generation.unset()) {
    TRY(topic.generation, find_latest_generation(catalog, folder));
  }
  if (topic.generation.unset()) return false;
  TRY(const std::vector<std::string> names,
      list_subfolder_names(*catalog.store, folder + protocol::to_text(topic.generation) + '/'));
  for (const std::string& name : names) {
    const std::int64_t index = parse_integer(name).value_or(-1);
    if (index >= topic.partition_count && index < kPartitionsPerTopicMax)
      topic.partition_count = static_cast<std::int32_t>(index + 1);
  }
  return topic != before;
}

}  // namespace

std::set<const SavedTopic*> add_unsaved_uploads(const RemoteJob& job, std::vector<Catalog>& catalogs,
                                                RemoteReport& report) {
  const std::set<std::string> wanted(job.request.topics.begin(), job.request.topics.end());
  std::vector<TopicCompletion> topics;
  for (Catalog& catalog : catalogs) {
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
