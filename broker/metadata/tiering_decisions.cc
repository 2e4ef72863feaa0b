#include "broker/metadata/tiering_decisions.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/model/partition_state.h"
#include "broker/metadata/state.h"
#include "broker/partition/remote/commit_rules.h"
#include "broker/partition/remote/limits.h"
#include "broker/runtime/random_uuid.h"
#include "protocol/base/check.h"

namespace braid::broker {

const TopicImage* TieringDecision::find_led(const protocol::Uuid& topic, std::int32_t index,
                                            storage::LeaderEpoch epoch) const {
  const TopicImage* const found = image_.find(topic);
  if (found == nullptr || found->settings->tiering == nullptr) return nullptr;
  const PartitionState* const leadership = found->partitions.find(index);
  if (leadership == nullptr) return found;  // on a single broker
  return leadership->leader == image_.node_id && leadership->leader_epoch == epoch.value ? found : nullptr;
}

RemotePartition TieringDecision::state(const TopicImage& topic, std::int32_t index) const {
  if (const auto changed = topics_.find(topic.id); changed != topics_.end() && changed->second.contains(index))
    return changed->second.at(index);
  return remote_state_of(topic, index);
}

void TieringDecision::set_state(const TopicImage& topic, RemotePartition state) {
  const RemotePartition before = this->state(topic, state.index);
  if (state == before) return;
  protocol::check(state.start >= before.start, "a committed log start never decreases");
  protocol::check(state.end >= before.end, "a committed remote end never decreases");
  protocol::check(state.manifest.sequence >= before.manifest.sequence, "a manifest is never replaced by an older one");
  // Replay rejects a record that breaks either of these.
  protocol::check(state.manifest_start <= state.start, "a manifest covers the log start");
  protocol::check(state.start <= state.end, "the log start does not pass the remote end");
  bytes_ += recorded_bytes(state);
  const std::int32_t index = state.index;
  topics_[topic.id].insert_or_assign(index, std::move(state));
}

void TieringDecision::begin_generation(const TopicImage& topic) {
  if (topics_.try_emplace(topic.id).second) bytes_ += recorded_bytes({});
}

void TieringDecision::register_writer(WriterId writer) {
  if (change_.store.id.unset()) change_.store = {random_uuid()};
  if (image_.tiering->writers.find(writer) != nullptr) return;
  for (const auto& earlier : image_.tiering->writers) {
    if (earlier->broker == image_.node_id && earlier->retired_ms == INT64_MAX)
      change_.writers.emplace_back(*earlier).retired_ms = now_ms_;
  }
  change_.writers.push_back({writer, image_.node_id, now_ms_});
}

void TieringDecision::mark_store(const protocol::Uuid& id, WriterId writer) {
  if (change_.store == StoreIdentity{id}) change_.store.marked_by = writer;
}

void TieringDecision::release_store() {
  if (change_.store.id.unset() || image_.tiered.size() > 0 || image_.tiering->ended.size() > 0) return;
  if (image_.tiering->foreign_writers > 0) return;  // the catalog may have topics that the metadata lacks
  change_.ended.push_back({.generation = change_.store.id});
  change_.store = {};
}

// The time orders the revisions of histories that have diverged at a rollback. Within one history, any clock will do.
std::int64_t TieringDecision::raise_catalog_revision() {
  change_.catalog_revision = std::max(image_.tiering->catalog_revision + 1, now_ms_);
  return change_.catalog_revision;
}

const RemoteTopic* TieringDecision::find_live(const EndedGeneration& generation) const {
  const TopicImage* const topic = image_.find(generation.topic);
  const RemoteTopic* const remote = topic != nullptr ? topic->settings->remote.get() : nullptr;
  return remote != nullptr && remote->generation == generation.generation ? remote : nullptr;
}

void TieringDecision::confirm_suspects(const EndedGeneration& where, std::int32_t index,
                                       std::span<const UploadId> suspects) {
  UploadId committed;
  if (const RemoteTopic* const live = find_live(where)) {
    if (const RemotePartition* const known = live->find(index)) committed = known->manifest;
  } else if (const auto& ended = image_.tiering->ended.find(where.generation)) {
    committed.sequence = ended->sequence_max;
  } else {
    return;
  }
  confirm_suspects(suspects, committed);
}

void TieringDecision::confirm_suspects(std::span<const UploadId> suspects, const UploadId& committed) {
  for (const UploadId& each : find_suspects(suspects, committed, image_.tiering->writers)) {
    const auto& known = image_.tiering->writers.find(each.writer);
    RemoteWriter writer = known != nullptr ? *known : RemoteWriter{.id = each.writer, .started_ms = now_ms_};
    if (std::exchange(writer.trust, RemoteWriter::Trust::kForeign) == RemoteWriter::Trust::kForeign) continue;
    if (std::ranges::find(change_.writers, writer.id, &RemoteWriter::id) == change_.writers.end() &&
        change_.writers.size() < kSuspectManifestsMax)
      change_.writers.push_back(writer);
  }
}

void TieringDecision::purge_again(const EndedGeneration& generation) {
  if (find_live(generation) == nullptr && image_.tiering->ended.find(generation.generation) == nullptr)
    change_.ended.push_back(generation);
}

void TieringDecision::purged(const EndedGeneration& generation) {
  if (image_.tiering->ended.find(generation.generation) != nullptr) change_.purged.push_back(generation);
}

std::vector<MetadataRecord> TieringDecision::records() const {
  std::vector<MetadataRecord> all;
  for (const auto& [id, changed] : topics_) {
    const RemoteTopic* const remote = image_.find(id)->settings->remote.get();
    if (remote != nullptr && changed.empty()) continue;
    std::vector<RemotePartition> states;
    states.reserve(changed.size());
    for (const auto& entry : changed) states.push_back(entry.second);
    append_remote_records(id, remote != nullptr ? remote->generation : random_uuid(),
                          remote != nullptr ? remote->started_ms : now_ms_, states, all);
  }
  if (change_.store != image_.tiering->store || !change_.writers.empty() || !change_.ended.empty() ||
      !change_.purged.empty() || change_.catalog_revision != 0)
    append_store_records(change_, all);
  return all;
}

void append_lost_remote_state(const TopicImage& own, const MetadataImage& restored,
                              std::vector<MetadataRecord>& records) {
  const RemoteTopic* const kept = own.settings->remote.get();
  if (kept == nullptr || restored.tiering->ended.find(kept->generation) != nullptr) return;
  const TopicImage* const known = restored.find(own.id);
  const RemoteTopic* other = known != nullptr ? known->settings->remote.get() : nullptr;
  if (other != nullptr && other->generation != kept->generation) {
    if (other->started_ms >= kept->started_ms) return;
    other = nullptr;
  }
  // Tiering was enabled after the copy was made. Its older retention could delete what is now only remote.
  if (known != nullptr && known->settings->tiering == nullptr) {
    for (const auto& [key, value] : own.configs) {
      if (key.starts_with("remote.") || key.find("retention.") != std::string::npos || key == "cleanup.policy")
        records.push_back(record_of_config(ConfigResource::kTopic, own.name, key, value));
    }
  }
  std::vector<RemotePartition> states;
  for (const auto& state : kept->partitions) {
    const RemotePartition* const current = other != nullptr ? other->find(state->index) : nullptr;
    RemotePartition later = current != nullptr ? later_state(*current, *state) : *state;
    if (current == nullptr || later != *current) states.push_back(std::move(later));
  }
  if (other == nullptr || !states.empty())
    append_remote_records(own.id, kept->generation, kept->started_ms, states, records);
}

void append_lost_store_state(const MetadataImage& own, const MetadataImage& restored,
                             std::vector<MetadataRecord>& records) {
  const TieringImage& shared = *restored.tiering;
  RemoteStoreChange change{shared.store};
  if (shared.store.id.unset() && shared.ended.find(own.tiering->store.id) == nullptr) change.store = own.tiering->store;
  // A full list would forget a writer again, and the broker would repeat this for ever.
  for (const auto& writer : own.tiering->writers) {
    if (shared.writers.find(writer->id) == nullptr && shared.writers.size() + change.writers.size() < kRemoteWritersMax)
      change.writers.push_back(*writer);
  }
  if (change.store != shared.store || !change.writers.empty()) append_store_records(change, records);
}

}  // namespace braid::broker
