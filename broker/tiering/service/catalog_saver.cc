#include "broker/tiering/service/catalog_saver.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "broker/cluster/model/cluster_image.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/metadata/features.h"
#include "broker/metadata/service/producer_id_floor.h"
#include "broker/metadata/topics/replica_assignment.h"
#include "broker/mirror/topics/topic_configs.h"
#include "broker/runtime/spawn.h"
#include "broker/share/state/share_coordinator.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/service/limits.h"
#include "broker/tiering/service/log_ends.h"
#include "broker/tiering/service/rollback_detection.h"

namespace braid::broker {
namespace {

bool saves_topics(const MetadataImage& image) {
  return !image.clustered() || image.cluster->controller == image.node_id;
}

bool is_in_catalog(const MetadataImage& image, const TopicImage& topic) {
  return image.stored_topic(topic).settings->tiering != nullptr;
}

bool saves_extended_catalog(const MetadataImage& image) {
  return all_brokers_support(image, FeatureLevel::kRelocation);
}

/// The generation that holds the topic's records, or null.
const RemoteTopic* stored_generation(const MetadataImage& image, const MetadataImage::TopicPointer& topic) {
  return topic != nullptr ? image.stored_topic(*topic).settings->remote.get() : nullptr;
}

/// Whether the change alters how the catalog describes objects in the bucket.
bool changes_restorable_topic(const MetadataChange& change, const TopicChange& topic) {
  const RemoteTopic* const before = stored_generation(change.before, topic.before);
  const RemoteTopic* const after = stored_generation(change.after, topic.after);
  if (before == nullptr || after == nullptr) return before != after;
  bool differs = before->generation != after->generation || topic.before->configs != topic.after->configs ||
                 topic.before->partition_count != topic.after->partition_count;
  const auto has_upload = [](const RemotePartition* state) { return state != nullptr && !state->manifest.empty(); };
  after->partitions.for_each_change(before->partitions, [&](const RemotePartition* old, const RemotePartition* state) {
    differs = differs || has_upload(old) != has_upload(state);
  });
  return differs;
}

void add_untiered_topics(const MetadataImage& image, SavedTopics& saved) {
  for (const auto& topic : image.by_name) {
    if (is_in_catalog(image, *topic) || is_internal_topic(topic->name)) continue;
    ++saved.untiered_count;
    if (saved.untiered.size() < kUntieredNamesMax) saved.untiered.push_back(topic->name);
  }
}

void add_catalog_topics(const MetadataImage& image, SavedTopics& saved) {
  saved.defaults = topic_config_defaults(*image.broker);
  if (!all_brokers_support(image, FeatureLevel::kRelocation)) saved.defaults.erase("commitlog.relocate");
  for (const auto* const index : {&image.tiered, &image.views}) {
    for (const auto& topic : *index) {
      if (!is_in_catalog(image, *topic)) continue;
      const RemoteTopic* const remote = topic->settings->remote.get();
      saved.topics.push_back(
          {topic->id, topic->name, remote != nullptr ? remote->generation : protocol::Uuid{}, topic->partition_count,
           static_cast<std::int16_t>(replication_factor_of(image, image.stored_topic(*topic))), topic->configs});
      if (remote == nullptr) continue;
      for (const auto& partition : remote->partitions)
        if (!partition->manifest.empty()) saved.topics.back().uploaded_partitions.push_back(partition->index);
    }
  }
}

std::vector<SavedGroup> groups_to_save(const MetadataImage& image, const DurableGroups& durable) {
  std::vector<SavedGroup> groups;
  for (const auto& [id, group] : durable.groups()) {
    std::vector<SavedOffset> offsets;
    for (const auto& [name, partitions] : group.offsets) {
      const TopicImage* const topic = image.find(name);
      if (topic == nullptr || !is_in_catalog(image, *topic)) continue;
      for (const auto& [index, committed] : partitions) {
        if (committed.topic_id.unset() || committed.topic_id == topic->id)
          offsets.push_back({topic->id, index, committed.offset, committed.metadata});
      }
    }
    if (!offsets.empty()) groups.push_back({id, std::move(offsets)});
  }
  return groups;
}

std::vector<SavedGroup> share_groups_to_save(const MetadataImage& image, const ShareStateTable& table) {
  std::vector<SavedGroup> groups;
  for (const auto& [key, entry] : table.entries()) {
    const TopicImage* const topic = image.find(key.topic);
    if (topic == nullptr || !is_in_catalog(image, *topic) || entry.state.start_offset == kNoStartOffset) continue;
    if (groups.empty() || groups.back().id != key.group) groups.push_back({key.group});
    groups.back().offsets.push_back({key.topic, key.partition, entry.state.start_offset});
  }
  return groups;
}

std::int64_t offsets_save_interval_ms(const MetadataImage& image) {
  std::int64_t interval_ms = kOffsetsSaveIntervalMsMax;
  for (const auto& topic : image.tiered) interval_ms = std::min(interval_ms, topic->settings->tiering->upload_ms);
  return interval_ms;
}

/// The files that a round may replace, unless another writer's work would be lost.
struct CatalogSurvey {
  std::vector<CatalogFile> listed = {};
  std::vector<UploadId> suspects = {};
  std::optional<SavedTopics> ahead = {};  // set if the only suspicion is that the image lacks some of these topics
};

ObjectResult<CatalogSurvey> survey_catalog(ObjectStore& store, const std::string& folder, const MetadataImage& image,
                                           WriterId writer, bool replaces_topics) {
  CatalogSurvey survey;
  TRY(survey.listed, list_catalog(store, folder));
  survey.suspects = find_catalog_suspects(survey.listed, image.tiering->writers);
  const CatalogFile* const topics = find_catalog_file(survey.listed, kTopicsSection);
  if (!replaces_topics || topics == nullptr || topics->upload.writer == writer) return survey;
  ObjectResult<SavedTopics> saved = load_saved_topics(store, topics->key);
  if (saved.has_error() && saved.error().cause == ObjectErrorCause::kDamaged) return survey;
  if (saved.has_error()) return saved.error();
  TRY(const bool is_ahead, has_unknown_partitions(store, *saved, image));
  if (!is_ahead || !survey.suspects.empty()) return survey;
  survey.suspects = accuse_writer(topics->upload, image.tiering->writers);
  survey.ahead = *std::move(saved);
  return survey;
}

/// A round's image can be outdated: a controller that was cut off finds the catalog of its successor. Only metadata
/// that is read after the catalog can show a rollback. Returns false if it cannot tell, and the next round looks again.
boost::asio::awaitable<bool> is_ahead_of_latest_metadata(TieringContext& context, const SavedTopics& saved) {
  const protocol::Result<void> current = co_await context.metadata.catch_up();
  if (current.has_error()) co_return false;
  const auto latest = context.metadata.image();
  TaskControl control;
  ObjectResult<bool> is_ahead = false;
  const TieringContext::Work compare = [&] { is_ahead = has_unknown_partitions(*context.store, saved, *latest); };
  co_await context.run(control, compare);
  if (is_ahead.has_error()) context.health.failed(StoreActivity::kCatalog, is_ahead.error());
  co_return is_ahead.has_value() && *is_ahead;
}

std::size_t hash_of_section(protocol::ByteView content) {
  return std::hash<std::string_view>()(protocol::as_text(content));
}

}  // namespace

void CatalogSaver::Round::postpone_last_section() {
  fingerprints.erase(sections.back().section);
  sections.pop_back();
  is_complete = false;
}

void CatalogSaver::start() { spawn(context_.lane.loop(), run()); }

void CatalogSaver::metadata_changed(const MetadataChange& change) {
  const bool has_other_store = change.before.tiering->store != change.after.tiering->store;
  const bool has_other_duty = saves_topics(change.before) != saves_topics(change.after) ||
                              saves_extended_catalog(change.before) != saves_extended_catalog(change.after);
  if (has_other_store || has_other_duty) saved_.clear();
  if (has_other_store || has_other_duty || !have_same_topic_defaults(*change.before.broker, *change.after.broker) ||
      std::ranges::any_of(change.topics,
                          [&](const TopicChange& each) { return changes_restorable_topic(change, each); }))
    topics_may_differ_ = true;
  if (!change.topics.empty() && !other_changes_due_) {
    const auto topic_count = static_cast<std::int64_t>(change.after.by_id.size());
    other_changes_due_ = context_.lane.clock().now() + std::chrono::milliseconds(topic_count * kCatalogDelayMsPerTopic);
  }
  if (has_other_store) work_.fire();
}

boost::asio::awaitable<void> CatalogSaver::run() {
  for (Backoff backoff = context_.config().backoff();;) {
    const auto image = context_.metadata.image();
    if (image->tiering->store.id.unset()) {
      context_.health.forget(StoreActivity::kCatalog);
      static_cast<void>(co_await work_.wait());
      continue;
    }
    bool is_saved = true;
    if (check_.allows_changes(*image)) is_saved = co_await save_changes();
    if (is_saved) backoff.reset();
    const std::chrono::milliseconds tick{std::min(context_.config().task_interval_ms, kTieringTickMs)};
    const std::chrono::milliseconds pause = is_saved ? tick : backoff.next();
    co_await delay(pause);
  }
}

bool CatalogSaver::take_due_topics(protocol::Instant now) {
  const std::int64_t floor = producer_id_floor(context_.metadata.state().next_producer_id());
  const bool are_others_due = other_changes_due_ && (now >= *other_changes_due_ || floor != saved_producer_id_floor_);
  if (!topics_may_differ_ && !are_others_due) return false;
  topics_may_differ_ = false;
  other_changes_due_.reset();
  saved_producer_id_floor_ = floor;
  return true;
}

boost::asio::awaitable<bool> CatalogSaver::save_changes() {
  const protocol::Instant now = context_.lane.clock().now();
  const bool have_topics_changed = take_due_topics(now);
  if (have_topics_changed) offsets_interval_ms_ = offsets_save_interval_ms(*context_.metadata.image());
  const std::chrono::milliseconds interval{std::max(offsets_interval_ms_, context_.config().task_interval_ms)};
  const bool are_offsets_due = now - interval >= offsets_saved_at_;
  const bool are_topics_due = have_topics_changed && saves_topics(*context_.metadata.image());
  const auto image = co_await context_.durable_image();
  if (image == nullptr) co_return false;
  Round round;
  if (are_topics_due) co_await add_topics(*image, round);
  if (are_offsets_due) co_await add_offsets(*image, round);
  if (saves_extended_catalog(*image)) co_await add_checkpoints(*image, round);
  bool is_stored = true;
  if (!round.sections.empty()) is_stored = co_await store_round(*image, round);
  if (!is_stored) {
    // A failed request may have taken effect, so the content that was saved before is no longer certain to be there.
    for (const auto& each : round.fingerprints) saved_.erase(each.first);
    topics_may_differ_ = true;
    co_return false;
  }
  checkpoints_.stored();
  if (are_offsets_due && round.is_complete) offsets_saved_at_ = now;
  co_return round.is_complete;
}

boost::asio::awaitable<void> CatalogSaver::add_topics(const MetadataImage& image, Round& round) {
  const MetadataState& state = context_.metadata.state();
  const std::int64_t read_at_ms = context_.wall_ms();
  SavedTopics saved{state.cluster_id(), producer_id_floor(state.next_producer_id())};
  protocol::Bytes content;
  TaskControl control;
  const TieringContext::Work collect = [&] {
    add_catalog_topics(image, saved);
    if (saves_extended_catalog(image)) add_untiered_topics(image, saved);
    content = encode_saved_topics(saved);
  };
  co_await context_.run(control, collect);
  if (!add_section(kTopicsSection, 0, std::move(content), round)) co_return;
  round.sections.back().upload.time_ms = read_at_ms;  // a restore looks for the topics that have later uploads
  if (!saves_extended_catalog(image)) co_return;
  const bool is_committed = co_await commit_revision(image, round.fingerprints.at(kTopicsSection));
  if (!is_committed) {
    round.postpone_last_section();
    topics_may_differ_ = true;
    co_return;
  }
  saved.revision = revision_;
  const TieringContext::Work encode = [&] {
    round.sections.back().content = encode_saved_topics(std::exchange(saved, {}));
  };
  co_await context_.run(control, encode);
  CatalogSection copy = round.sections.back();
  copy.is_checkpoint = true;
  round.sections.insert(round.sections.begin(), std::move(copy));
}

/// The commit follows `image`, so any metadata with this revision has seen these topics. A retry commits nothing.
boost::asio::awaitable<bool> CatalogSaver::commit_revision(const MetadataImage& image, Fingerprint topics) {
  if (revision_ != 0 && revision_ == image.tiering->catalog_revision && revised_topics_ == topics) co_return true;
  std::int64_t raised = 0;
  const std::function<void(TieringDecision&)> decide = [&](TieringDecision& decision) {
    raised = decision.raise_catalog_revision();
  };
  const protocol::Result<void> committed = co_await context_.commit(decide);
  if (committed.has_error()) co_return false;
  revision_ = raised;
  revised_topics_ = topics;
  co_return true;
}

boost::asio::awaitable<void> CatalogSaver::add_checkpoints(const MetadataImage& image, Round& round) {
  const auto has_other_owner = [this](const CatalogSection& each) {
    const std::shared_ptr<CoordinatorLog> led = logs_[each.section].lock();
    return led == nullptr || led->has_resigned() || led->epoch() != each.upload.leader_epoch.value;
  };
  checkpoints_.erase_if(has_other_owner);
  for (const CatalogSection& each : round.sections)
    if (each.section != kTopicsSection) checkpoints_.add(each);
  if (checkpoints_.needs_log_ends() && context_.lane.clock().now() >= log_ends_at_) {
    std::optional<std::vector<LogEnd>> ends = co_await load_log_ends(context_, peers_);
    if (ends) {
      checkpoints_.set_log_ends(*std::move(ends));
    } else {
      log_ends_at_ = context_.lane.clock().now() + std::chrono::milliseconds(context_.config().task_interval_ms);
    }
    checkpoints_.erase_if(has_other_owner);
  }
  for (CatalogSection& each : checkpoints_.take_due([&image](const LogEnd& end) { return is_uploaded(image, end); })) {
    round.logs.push_back(logs_[each.section].lock());
    round.sections.insert(round.sections.begin(), std::move(each));
  }
}

boost::asio::awaitable<void> CatalogSaver::add_offsets(const MetadataImage& image, Round& round) {
  const std::vector<std::shared_ptr<GroupLog>> group_logs = groups_.logs();
  for (const std::shared_ptr<GroupLog>& led : group_logs) {
    auto adding = add_groups(led, led->index(), [&] { return groups_to_save(image, led->machine().durable()); }, round);
    co_await std::move(adding);
  }
  const std::vector<std::shared_ptr<ShareStateLog>> share_logs = shares_.runtime().logs();
  for (const std::shared_ptr<ShareStateLog>& led : share_logs) {
    auto adding =
        add_groups(led, share_section(led->index()), [&] { return share_groups_to_save(image, led->table()); }, round);
    co_await std::move(adding);
  }
}

boost::asio::awaitable<void> CatalogSaver::add_groups(std::shared_ptr<CoordinatorLog> led, std::int32_t section,
                                                      std::function<std::vector<SavedGroup>()> list, Round& round) {
  co_await yield_to(context_.lane.loop());
  if (led->has_resigned() || !led->is_loaded()) {
    round.is_complete = false;
    co_return;
  }
  const std::vector<SavedGroup> groups = list();
  if (!add_section(section, led->epoch(), encode_saved_groups(groups), round)) co_return;
  round.sections.back().is_empty = groups.empty();
  const protocol::ErrorCode committed = co_await led->committed_by(groups_.deadline());
  if (committed == protocol::ErrorCode::kNone) {
    round.logs.push_back(led);
    logs_[section] = led;
  } else {
    round.postpone_last_section();
  }
}

bool CatalogSaver::add_section(std::int32_t section, std::int32_t epoch, protocol::Bytes content, Round& round) const {
  const auto known = saved_.find(section);
  const Fingerprint fingerprint(epoch, hash_of_section(content));
  if (known != saved_.end() && known->second == fingerprint) return false;
  round.fingerprints[section] = fingerprint;
  const UploadId upload{0, storage::LeaderEpoch{epoch}, context_.writer, random_tiering_number(), context_.wall_ms()};
  round.sections.push_back({section, upload, std::move(content)});
  return true;
}

boost::asio::awaitable<bool> CatalogSaver::store_round(const MetadataImage& image, const Round& round) {
  const std::string folder = store_folder(context_.cluster_id(), image.tiering->store.id);
  const auto is_still_owned = [&] {
    const auto latest = context_.metadata.image();
    return latest->tiering->store == image.tiering->store && check_.allows_changes(*latest) &&
           saves_topics(*latest) == saves_topics(image) &&
           saves_extended_catalog(*latest) == saves_extended_catalog(image) &&
           std::ranges::none_of(round.logs, &CoordinatorLog::has_resigned);
  };
  TaskControl control;
  ObjectResult<CatalogSurvey> survey;
  const TieringContext::Work look = [&] {
    survey =
        survey_catalog(*context_.store, folder, image, context_.writer, round.fingerprints.contains(kTopicsSection));
  };
  co_await context_.run(control, look);
  ObjectResult<> stored;
  const bool has_lost_catalog = survey.has_value() && saved_.contains(kTopicsSection) &&
                                find_catalog_file(survey->listed, kTopicsSection) == nullptr;
  if (survey.has_value()) {
    bool is_suspected = !survey->suspects.empty();
    if (is_suspected && survey->ahead) is_suspected = co_await is_ahead_of_latest_metadata(context_, *survey->ahead);
    if (is_suspected) co_await report_suspects(survey->suspects);
    if (!survey->suspects.empty() || !is_still_owned()) co_return false;
    const StoreIdentity& identity = image.tiering->store;
    const std::string marker = store_marker_key(context_.cluster_id(), identity.id, identity.marked_by);
    const TieringContext::Work save = [&] {
      if (has_lost_catalog) stored = put_object(*context_.store, marker, std::as_bytes(std::span(identity.id.bytes)));
      if (stored.has_value()) stored = save_catalog_sections(*context_.store, folder, survey->listed, round.sections);
    };
    co_await context_.run(control, save);
  } else {
    stored = survey.error();
  }
  if (stored.has_error()) {
    context_.health.failed(StoreActivity::kCatalog, stored.error());
    co_return false;
  }
  context_.health.succeeded(StoreActivity::kCatalog);
  if (has_lost_catalog) {
    saved_.clear();
    topics_may_differ_ = true;
  }
  for (const auto& [section, fingerprint] : round.fingerprints) saved_[section] = fingerprint;
  co_return is_still_owned();
}

boost::asio::awaitable<void> CatalogSaver::report_suspects(std::vector<UploadId> suspects) {
  const std::function<void(TieringDecision&)> decide = [&](TieringDecision& decision) {
    decision.confirm_suspects(suspects);
  };
  static_cast<void>(co_await context_.commit(decide));  // the next round finds them again
}

}  // namespace braid::broker
