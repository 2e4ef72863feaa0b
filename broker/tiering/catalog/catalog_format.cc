#include "broker/tiering/catalog/catalog_format.h"

#include <algorithm>
#include <deque>

#include "broker/config/value.h"
#include "broker/limits.h"
#include "broker/tiering/catalog/limits.h"
#include "protocol/base/crc32c.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/saved_offsets.h"
#include "protocol/messages/saved_restore.h"
#include "protocol/messages/saved_topics.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

constexpr std::uint32_t kSavedTopicsMagic = 0x42524354;   // BRCT
constexpr std::uint32_t kSavedOffsetsMagic = 0x4252434f;  // BRCO
constexpr std::uint32_t kSavedRestoreMagic = 0x42524352;  // BRCR
constexpr std::int16_t kCatalogVersion = 0;
constexpr std::size_t kCatalogFrameBytes = 10;
constexpr std::size_t kCatalogArenaBytes = 4 * kCatalogSectionBytesMax;

template <class Data>
protocol::Bytes encode_catalog_file(std::uint32_t magic, const Data& data) {
  protocol::Bytes bytes(kCatalogFrameBytes + encoded_size(data, kCatalogVersion));
  protocol::Writer out(bytes);
  out.u32(magic);
  out.i16(kCatalogVersion);
  encode(data, kCatalogVersion, out);
  out.u32(protocol::crc32c(protocol::ByteView(bytes).first(out.position())));
  return bytes;
}

template <class Data>
bool decode_catalog_file(std::uint32_t magic, protocol::ByteView bytes, protocol::Arena& arena, Data& data) {
  if (bytes.size() < kCatalogFrameBytes) return false;
  const protocol::ByteView body = bytes.first(bytes.size() - sizeof(std::uint32_t));
  if (protocol::Reader(bytes.subspan(body.size())).u32() != protocol::crc32c(body)) return false;
  protocol::Reader in(body);
  if (in.u32() != magic) return false;
  const std::int16_t version = in.i16();
  return protocol::decode(in, version, arena, data).has_value() && in.remaining() == 0;
}

}  // namespace

bool SavedTopic::has_uploads(std::int32_t partition) const {
  return std::ranges::binary_search(uploaded_partitions, partition);
}

std::string SavedTopic::view_source() const {
  const auto found = configs.find("view.source");
  return found == configs.end() ? std::string() : std::string(trimmed(found->second));
}

protocol::Bytes encode_saved_topics(const SavedTopics& saved) {
  using Data = protocol::SavedTopicsData;
  std::vector<Data::DefaultValue> defaults;
  defaults.reserve(saved.defaults.size());
  for (const auto& [key, value] : saved.defaults) defaults.push_back({key, value});
  std::deque<std::vector<Data::OwnValue>> configs;
  std::vector<Data::Topic> topics;
  topics.reserve(saved.topics.size());
  for (const SavedTopic& topic : saved.topics) {
    auto& own = configs.emplace_back();
    for (const auto& [key, value] : topic.configs) own.push_back({key, value});
    topics.push_back({topic.id, topic.name, topic.generation, topic.partition_count, topic.replication_factor, own,
                      topic.uploaded_partitions});
  }
  const std::vector<std::string_view> untiered(saved.untiered.begin(), saved.untiered.end());
  return encode_catalog_file(kSavedTopicsMagic, Data{saved.cluster_id, saved.producer_id_floor, defaults, topics,
                                                     saved.revision, saved.untiered_count, untiered});
}

std::optional<SavedTopics> decode_saved_topics(protocol::ByteView bytes) {
  protocol::Arena arena(kCatalogArenaBytes);
  protocol::SavedTopicsData data;
  if (!decode_catalog_file(kSavedTopicsMagic, bytes, arena, data) || data.producer_id_floor < 0) return std::nullopt;
  SavedTopics saved{std::string(data.cluster_id), data.producer_id_floor};
  saved.revision = data.revision;
  saved.untiered_count = data.untiered_count;
  saved.untiered.assign(data.untiered.begin(), data.untiered.end());
  for (const auto& each : data.defaults) saved.defaults.emplace(each.key, each.value);
  for (const auto& each : data.topics) {
    if (each.partition_count < 1 || each.partition_count > kPartitionsPerTopicMax) return std::nullopt;
    saved.topics.push_back(
        {each.id, std::string(each.name), each.generation, each.partition_count, each.replication_factor});
    for (const auto& own : each.configs) saved.topics.back().configs.emplace(own.key, own.value);
    saved.topics.back().uploaded_partitions.assign(each.uploaded_partitions.begin(), each.uploaded_partitions.end());
    if (!std::ranges::is_sorted(saved.topics.back().uploaded_partitions)) return std::nullopt;
  }
  return saved;
}

protocol::Bytes encode_saved_groups(const std::vector<SavedGroup>& groups) {
  using Data = protocol::SavedOffsetsData;
  std::deque<std::vector<Data::Commit>> commits;
  std::vector<Data::Group> listed;
  listed.reserve(groups.size());
  for (const SavedGroup& group : groups) {
    auto& own = commits.emplace_back();
    for (const SavedOffset& each : group.offsets)
      own.push_back({each.topic, each.partition, each.offset, each.metadata});
    listed.push_back({group.id, own});
  }
  return encode_catalog_file(kSavedOffsetsMagic, Data{listed});
}

std::optional<std::vector<SavedGroup>> decode_saved_groups(protocol::ByteView bytes) {
  protocol::Arena arena(kCatalogArenaBytes);
  protocol::SavedOffsetsData data;
  if (!decode_catalog_file(kSavedOffsetsMagic, bytes, arena, data)) return std::nullopt;
  std::vector<SavedGroup> groups;
  groups.reserve(data.groups.size());
  for (const auto& group : data.groups) {
    groups.push_back({std::string(group.id)});
    for (const auto& each : group.offsets)
      groups.back().offsets.push_back({each.topic_id, each.partition, each.offset, std::string(each.metadata)});
  }
  return groups;
}

protocol::Bytes encode_saved_restore(const SavedRestore& restore) {
  using Data = protocol::SavedRestoreData;
  std::vector<Data::Partition> partitions;
  partitions.reserve(restore.partitions.size());
  for (const SavedRange& each : restore.partitions)
    partitions.push_back({each.start, each.end, each.objects, each.bytes, each.timestamp_max});
  return encode_catalog_file(kSavedRestoreMagic,
                             Data{restore.source_cluster, restore.source_topic, restore.source_generation, restore.name,
                                  restore.topic, restore.generation, partitions});
}

std::optional<SavedRestore> decode_saved_restore(protocol::ByteView bytes) {
  protocol::Arena arena(kCatalogArenaBytes);
  protocol::SavedRestoreData data;
  if (!decode_catalog_file(kSavedRestoreMagic, bytes, arena, data) || data.topic_id.unset() || data.generation.unset())
    return std::nullopt;
  SavedRestore restore{std::string(data.source_cluster), data.source_topic, data.source_generation,
                       std::string(data.name),           data.topic_id,     data.generation};
  for (const auto& each : data.partitions)
    restore.partitions.push_back({each.start, each.end, each.objects, each.batch_bytes, each.timestamp_max});
  return restore;
}

}  // namespace braid::broker
