#include "broker/metadata/tiering_records.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "broker/partition/remote/limits.h"
#include "broker/partition/remote/remote_folders.h"
#include "protocol/base/errc.h"
#include "protocol/messages/meta_remote_store.h"
#include "protocol/messages/meta_remote_topic.h"

namespace braid::broker {
namespace {

using RemoteTopicData = protocol::MetaRemoteTopicData;
using RemoteStoreData = protocol::MetaRemoteStoreData;

/// A record must fit into a quarter of the smallest log file.
constexpr std::size_t kRemoteRecordBytesMax = std::size_t{128} << 10;
constexpr std::size_t kEndedPerRecordMax = 1024;

RemoteTopicData::Partition to_recorded(const RemotePartition& state,
                                       std::vector<RemoteTopicData::Transaction>& spanning) {
  for (const SpanningTransaction& each : state.spanning)
    spanning.push_back({each.producer_id, each.producer_epoch, each.first.value, each.is_committed});
  const UploadId& manifest = state.manifest;
  const RemoteTotals& totals = state.totals;
  return {state.index,
          state.start.value,
          state.end.value,
          state.last_epoch.value,
          manifest.sequence,
          manifest.leader_epoch.value,
          static_cast<std::int64_t>(manifest.writer),
          static_cast<std::int64_t>(manifest.random),
          manifest.time_ms,
          state.manifest_start.value,
          totals.objects,
          totals.bytes,
          totals.timestamp_max,
          totals.oldest_bytes,
          totals.oldest_age_from_ms,
          state.gap_end.value,
          state.swept_start.value,
          state.swept_sequence,
          state.unswept_objects,
          state.unswept_bytes,
          spanning};
}

RemotePartition from_recorded(const RemoteTopicData::Partition& stored) {
  RemotePartition state{.index = stored.index,
                        .start = storage::Offset{stored.start},
                        .end = storage::Offset{stored.end},
                        .last_epoch = storage::LeaderEpoch{stored.last_epoch},
                        .manifest = {stored.manifest_sequence, storage::LeaderEpoch{stored.manifest_epoch},
                                     static_cast<WriterId>(stored.manifest_writer),
                                     static_cast<std::uint64_t>(stored.manifest_random), stored.manifest_time_ms},
                        .manifest_start = storage::Offset{stored.manifest_start},
                        .totals = {stored.objects, stored.batch_bytes, stored.timestamp_max, stored.oldest_bytes,
                                   stored.oldest_age_from_ms},
                        .gap_end = storage::Offset{stored.gap_end},
                        .swept_start = storage::Offset{stored.swept_start},
                        .swept_sequence = stored.swept_sequence,
                        .unswept_objects = stored.unswept_objects,
                        .unswept_bytes = stored.unswept_bytes};
  for (const auto& each : stored.spanning)
    state.spanning.push_back({each.producer_id, each.producer_epoch, storage::Offset{each.first}, each.is_committed});
  return state;
}

void forget_oldest_writers(RemoteWriters& writers) {
  // A running broker's writer and an unresolved conflict are forgotten last.
  const auto rank = [](const RemoteWriters::Pointer& writer) {
    const bool is_active = writer->trust == RemoteWriter::Trust::kOwn && writer->retired_ms == INT64_MAX;
    return std::pair(is_active || writer->trust == RemoteWriter::Trust::kForeign, writer->started_ms);
  };
  while (writers.size() > kRemoteWritersMax) writers.erase((*std::ranges::min_element(writers, {}, rank))->id);
}

}  // namespace

void append_store_records(const RemoteStoreChange& change, std::vector<MetadataRecord>& records) {
  std::vector<RemoteStoreData::WriterState> writers;
  writers.reserve(change.writers.size());
  for (const RemoteWriter& each : change.writers)
    writers.push_back({static_cast<std::int64_t>(each.id), each.broker, each.started_ms, each.retired_ms,
                       static_cast<std::int8_t>(each.trust)});
  std::vector<RemoteStoreData::GenerationState> ended;
  ended.reserve(change.ended.size() + change.purged.size());
  for (const EndedGeneration& each : change.ended) ended.push_back({each.topic, each.generation, each.sequence_max});
  for (const EndedGeneration& each : change.purged) ended.push_back({each.topic, each.generation, 0, true});
  std::span<const RemoteStoreData::GenerationState> rest = ended;
  do {
    const auto some = rest.first(std::min(rest.size(), kEndedPerRecordMax));
    const RemoteStoreData data{change.store.id, static_cast<std::int64_t>(change.store.marked_by), writers, some,
                               change.catalog_revision};
    records.push_back(metadata_record(MetadataType::kRemoteStore, data));
    writers.clear();
    rest = rest.subspan(some.size());
  } while (!rest.empty());
}

std::size_t recorded_bytes(const RemotePartition& state) {
  constexpr std::size_t kFixedBytes = 200;  // with the head of a record
  constexpr std::size_t kTransactionBytes = 20;
  return kFixedBytes + state.spanning.size() * kTransactionBytes;
}

void append_remote_records(const protocol::Uuid& topic, const protocol::Uuid& generation, std::int64_t started_ms,
                           std::span<const RemotePartition> states, std::vector<MetadataRecord>& records) {
  auto next = states.begin();
  do {
    std::vector<RemoteTopicData::Partition> partitions;
    std::deque<std::vector<RemoteTopicData::Transaction>> spanning;
    for (std::size_t bytes = 0; next != states.end() && bytes < kRemoteRecordBytesMax; ++next) {
      partitions.push_back(to_recorded(*next, spanning.emplace_back()));
      bytes += recorded_bytes(*next);
    }
    records.push_back(
        metadata_record(MetadataType::kRemoteTopic, RemoteTopicData{topic, generation, started_ms, partitions}));
  } while (next != states.end());
}

void append_tiering_records(const MetadataImage& image, std::vector<MetadataRecord>& records) {
  for (const auto& topic : image.tiered) {
    const RemoteTopic* const remote = topic->settings->remote.get();
    if (remote == nullptr) continue;
    std::vector<RemotePartition> states;
    for (const auto& state : remote->partitions) states.push_back(*state);
    append_remote_records(topic->id, remote->generation, remote->started_ms, states, records);
  }
  const TieringImage& tiering = *image.tiering;
  RemoteStoreChange all{.store = tiering.store, .catalog_revision = tiering.catalog_revision};
  for (const auto& writer : tiering.writers) all.writers.push_back(*writer);
  for (const auto& ended : tiering.ended) all.ended.push_back(*ended);
  // Earlier releases can read the metadata of a cluster that has never had a tiered topic.
  if (!all.store.id.unset() || !all.writers.empty() || !all.ended.empty()) append_store_records(all, records);
}

protocol::Result<std::optional<TopicImage>> replay_remote_topic(protocol::Reader& in, const MetadataImage& image,
                                                                std::string_view cluster_id) {
  protocol::Arena arena;
  RemoteTopicData stored;
  TRY_DO(protocol::decode(in, 0, arena, stored));
  const TopicImage* const before = image.find(stored.topic_id);
  if (before == nullptr || before->settings->tiering == nullptr) return std::optional<TopicImage>();
  const RemoteTopic* const earlier = before->settings->remote.get();
  RemoteTopic remote = earlier != nullptr && earlier->generation == stored.generation
                           ? *earlier
                           : RemoteTopic{stored.generation, stored.started_ms,
                                         generation_folder(cluster_id, stored.topic_id, stored.generation)};
  for (const auto& each : stored.partitions) {
    if (each.index < 0 || each.manifest_start < 0 || each.start < each.manifest_start || each.end < each.start)
      return make_error_code(protocol::Errc::malformed);
    remote.partitions.put(std::make_shared<const RemotePartition>(from_recorded(each)));
  }
  std::optional<TopicImage> topic = *before;
  topic->settings = with_remote_state(topic->settings, std::make_shared<const RemoteTopic>(std::move(remote)));
  return topic;
}

protocol::Result<std::shared_ptr<const TieringImage>> replay_remote_store(protocol::Reader& in,
                                                                          const TieringImage& before) {
  protocol::Arena arena;
  RemoteStoreData stored;
  TRY_DO(protocol::decode(in, 0, arena, stored));
  TieringImage after = before;
  after.store = {stored.store_id, static_cast<WriterId>(stored.marked_by)};
  after.catalog_revision = std::max(before.catalog_revision, stored.catalog_revision);
  for (const auto& each : stored.writers) {
    if (each.trust < 0 || each.trust > static_cast<std::int8_t>(RemoteWriter::Trust::kAdopted))
      return make_error_code(protocol::Errc::malformed);
    after.writers.put(
        std::make_shared<const RemoteWriter>(RemoteWriter{static_cast<WriterId>(each.id), each.broker, each.started_ms,
                                                          each.retired_ms, RemoteWriter::Trust{each.trust}}));
  }
  forget_oldest_writers(after.writers);
  after.foreign_writers = static_cast<std::size_t>(std::ranges::count_if(
      after.writers, [](const auto& writer) { return writer->trust == RemoteWriter::Trust::kForeign; }));
  for (const auto& each : stored.ended) {
    if (each.is_purged) {
      after.ended.erase(each.generation);
    } else {
      after.ended.put(
          std::make_shared<const EndedGeneration>(EndedGeneration{each.topic_id, each.generation, each.sequence_max}));
    }
  }
  return std::make_shared<const TieringImage>(std::move(after));
}

std::shared_ptr<const TopicSettings> with_remote_state(std::shared_ptr<const TopicSettings> settings,
                                                       std::shared_ptr<const RemoteTopic> state) {
  if (state == nullptr || settings->tiering == nullptr) return settings;
  auto changed = std::make_shared<TopicSettings>(*settings);
  changed->remote = std::move(state);
  return changed;
}

std::shared_ptr<const TieringImage> with_ended_generation(const TieringImage& before, const TopicImage& topic) {
  const RemoteTopic& remote = *topic.settings->remote;
  EndedGeneration ended{topic.id, remote.generation};
  for (const auto& state : remote.partitions)
    ended.sequence_max = std::max(ended.sequence_max, state->manifest.sequence);
  auto after = std::make_shared<TieringImage>(before);
  after->ended.put(std::make_shared<const EndedGeneration>(ended));
  return after;
}

RemotePartition remote_state_of(const TopicImage& topic, std::int32_t index) {
  const RemotePartition* const state = topic.settings->remote ? topic.settings->remote->find(index) : nullptr;
  return state != nullptr ? *state : RemotePartition{.index = index};
}

}  // namespace braid::broker
