#include "broker/http/explorer/sources.h"

#include <iterator>
#include <set>

#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

/// For a partition without a replica on this broker. If it exists elsewhere, the message names its leader.
std::string missing_partition_message(const MetadataImage& image, const TopicImage& topic, std::int32_t index) {
  std::string message = "topic '" + topic.name + "' has no partition " + std::to_string(index);
  const TopicImage& stored = image.stored_topic(topic);
  if (!image.clustered() || index >= stored.partition_count) return message;
  const std::int32_t leader = image.leader(stored, index);
  return message + " on this broker; " +
         (leader < 0 ? "it has no leader" : "its leader is broker " + std::to_string(leader));
}

}  // namespace

json::object coordinators_json(const ExplorerSources& sources, std::string_view internal_topic) {
  const auto image = sources.node.metadata.image();
  const TopicImage* const topic = image->find(internal_topic);
  std::set<std::int32_t> others;
  bool offline = false;
  for (std::int32_t index = 0; topic != nullptr && index < topic->partition_count; ++index) {
    const std::int32_t leader = image->leader(*topic, index);
    if (leader < 0 || sources.node.registry.offline()->contains({topic->id, index})) offline = true;
    if (leader >= 0 && leader != image->node_id) others.insert(leader);
  }
  return {{"other_coordinators", json::array(others.begin(), others.end())}, {"coordinator_offline", offline}};
}

std::ranges::subrange<decltype(MetadataImage::by_name)::Iterator> topics_named(const MetadataImage& image,
                                                                               const std::optional<std::string>& name) {
  if (!name) return {image.by_name.begin(), image.by_name.end()};
  const auto first = image.by_name.from(*name);
  return {first, image.find(*name) != nullptr ? std::next(first) : first};
}

std::size_t directory_number(const ExplorerSources& sources, const Partition& partition) {
  StoreSet& stores = sources.node.stores;
  return static_cast<std::size_t>(stores.directory_of(partition.store()) - stores.directories().data());
}

const storage::RelocationTable& relocation_table_of(const HostedStore& store) {
  const storage::RelocatingStore* const relocation = store.parts().relocation;
  protocol::check(relocation != nullptr, "a data directory's store is wrapped for relocation");
  return relocation->table();
}

storage::CommitLogStore* commit_log_of(const HostedStore& store) {
  DataDirectory* const directory = store.parts().directory;
  return dynamic_cast<storage::CommitLogStore*>(directory != nullptr ? &directory->layout.store() : &store.log());
}

const Partition* ExplorerSources::find(const TopicImage& topic, std::int64_t index) const {
  return node.registry.find(node.metadata.image()->stored_topic(topic).id, static_cast<std::int32_t>(index));
}

std::vector<StoredSegment> ExplorerSources::segments(const TopicImage& topic, const Partition& partition) const {
  std::vector<StoredSegment> found;
  if (topic.settings->view) return found;
  const StoreParts& store = partition.store().parts();
  if (storage::RelocatingStore* const relocation = store.relocation) {
    const storage::RelocationEntry entry = relocation->table().entry(partition.place().stored);
    for (const storage::RelocatedSegment& segment : entry.segments) {
      const std::string stem = storage::relocated_stem(entry.key, segment);
      const auto open = [&cache = relocation->relocated_files().cache(), stem, info = segment.info] {
        return std::make_shared<storage::Segment>(cache, stem, info);
      };
      found.push_back({stem + storage::kLogSuffix, segment.info, true, open});
    }
  }
  if (auto* const partition_logs = store.directory != nullptr ? store.directory->layout.partition.get() : nullptr) {
    const auto list = partition_logs->segment_files(partition.place().stored);
    for (const auto& segment : *list)
      found.push_back({segment->log_path(), segment->info(), false, [segment] { return segment; }});
  }
  std::erase_if(found, [](const StoredSegment& segment) { return segment.info.bytes == 0; });
  return found;
}

std::optional<HttpReply> ExplorerSources::denial(AclOperation operation, AclResource resource) const {
  if (permissions.authorize(operation, resource)) return std::nullopt;
  std::string message = principal + " is not authorized to ";
  return error_response(HttpStatus::kForbidden,
                        message.append(acl_name(operation)).append(" this ").append(acl_name(resource.type)));
}

std::optional<HttpReply> ExplorerSources::validate(const UrlQuery& query, const std::optional<std::string>& topic,
                                                   std::optional<std::int64_t> partition) const {
  if (const auto problem = query.problem()) return error_response(HttpStatus::kBadRequest, *problem);
  if (!topic) return std::nullopt;
  if (auto denied = denial(AclOperation::kDescribe, topic_resource(*topic))) return denied;
  const auto image = node.metadata.image();
  const TopicImage* const known = image->find(*topic);
  if (known == nullptr) return error_response(HttpStatus::kNotFound, "topic '" + *topic + "' does not exist");
  if (partition &&
      node.registry.offline()->contains({image->stored_topic(*known).id, static_cast<std::int32_t>(*partition)}))
    return error_response(HttpStatus::kUnavailable, "the partition's data directory is offline");
  if (partition && find(*known, *partition) == nullptr)
    return error_response(HttpStatus::kNotFound,
                          missing_partition_message(*image, *known, static_cast<std::int32_t>(*partition)));
  return std::nullopt;
}

}  // namespace braid::broker
