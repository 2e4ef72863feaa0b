#include "broker/mirror/topics/topic_sync.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/logging/log.h"
#include "broker/metadata/features.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/service/topics.h"
#include "broker/metadata/topics/replica_assignment.h"
#include "broker/metadata/topics/view_rules.h"
#include "broker/mirror/status/causes.h"
#include "broker/mirror/topics/config_update.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using SourceStarts = Outcome<std::map<std::int32_t, MirroredPartition>>;

MirrorError change_error(const TopicOutcome& outcome) {
  using enum protocol::ErrorCode;
  if (outcome.ok()) return {};
  const bool passes = outcome.error == kRequestTimedOut || outcome.error == kKafkaStorageError ||
                      outcome.error == kNotController || outcome.error == kTopicAlreadyExists;
  return mirror_error(passes ? MirrorCause::kLocalUnavailable : MirrorCause::kCannotCreate, outcome.message);
}

MirrorError commit_error(const protocol::Result<void>& committed) {
  if (committed.has_value()) return {};
  return mirror_error(MirrorCause::kLocalUnavailable, commit_error_message(committed.error()));
}

/// The source's, as far as this cluster has brokers, but at least the default.
std::int16_t mirror_replication_factor(const MetadataImage& image, const client::TopicMetadata& topic) {
  const auto possible = static_cast<std::int64_t>(
      std::min({topic.partitions.front().replicas.size(), registered_brokers(image).size(), std::size_t{INT16_MAX}}));
  return static_cast<std::int16_t>(std::max(possible, default_replication_factor(image, topic.name)));
}

}  // namespace

asio::awaitable<bool> TopicSync::list() {
  std::vector<std::string> mirrored;
  const auto image = context_.metadata.image();
  for (const auto& topic : image->by_name)
    if (topic->settings->mirror != nullptr && topic->settings->mirror->phase == MirrorPhase::kMirroring)
      mirrored.push_back(topic->name);
  Outcome<SourceTopics> listed;
  bool is_same = false;
  const auto job = [&] {
    listed = list_source_topics(link_, settings_, mirrored);
    if (listed.has_value()) unmatched_.warn(listed->unmatched);
    is_same = listed.has_value() && is_same_listing(*listed, source_);
    if (is_same) *listed = {};  // freeing it is no work for the lane
  };
  co_await link_.run(job);
  if (listed.has_error()) {
    error_ = source_error(listed.error());
    link_.disconnect();
    co_return false;
  }
  error_ = {};
  if (!is_same) source_ = *std::move(listed);
  std::erase_if(follow_errors_, [this](const auto& entry) { return !source_.selected.contains(entry.first); });
  co_await stop_deleted();
  const auto previous = std::exchange(image_, context_.metadata.image());
  if (!is_same || previous != image_) ++version_;
  co_return true;
}

asio::awaitable<void> TopicSync::stop_deleted() {
  std::set<protocol::Uuid> topics;
  const auto image = context_.metadata.image();
  for (const auto& [name, why] : source_.missing) {
    const TopicImage* const local = image->find(name);
    if (must_remember_deletion(why, local)) topics.insert(local->id);
  }
  if (topics.empty()) co_return;
  const ChangeMirror stop = [this](const TopicImage& topic, MirrorState& change) {
    change.stop = source_.missing.at(topic.name);
    return change.phase == MirrorPhase::kMirroring;
  };
  static_cast<void>(co_await change_mirrors(context_.metadata, topics, stop));  // or in the next round
}

MirrorError TopicSync::error_of(const std::string& name, const TopicImage* local) const {
  MirrorError found = error_;
  keep_worse(found, topic_identity_error(source_, name, local));
  if (const auto failed = follow_errors_.find(name); failed != follow_errors_.end()) keep_worse(found, failed->second);
  if (!found.empty() || local == nullptr) return found;
  return partition_count_error(source_.selected.at(name), *local);
}

void TopicSync::set_follow_error(const std::string& name, MirrorError error) {
  const auto found = follow_errors_.find(name);
  if (found == follow_errors_.end() ? error.empty() : found->second == error) return;
  ++version_;
  follow_errors_.erase(name);
  if (!error.empty()) follow_errors_.emplace(name, std::move(error));
}

void TopicSync::classify() {
  const auto image = context_.metadata.image();
  const bool changes = context_.is_controller();
  unsettled_.clear();
  settled_.clear();
  for (const auto& [name, topic] : source_.selected) {
    const TopicWork work = topic_work(source_, name, image->find(name), changes, follow_errors_.contains(name));
    if (work == TopicWork::kNone) {
      set_follow_error(name, {});
    } else {
      (work == TopicWork::kSettled ? settled_ : unsettled_).push_back(name);
    }
  }
  classified_version_ = version_;
}

std::vector<std::string> TopicSync::choose(bool all) {
  if (classified_version_ != version_) classify();
  std::vector<std::string> chosen;
  if (all) {
    std::ranges::merge(unsettled_, settled_, std::back_inserter(chosen));
  } else {
    take_topic_turn(unsettled_, last_unsettled_, chosen);
    take_topic_turn(settled_, last_settled_, chosen);
  }
  return chosen;
}

asio::awaitable<bool> TopicSync::follow(bool all) {
  const std::vector<std::string> names = choose(all);
  bool created = false;
  for (std::size_t first = 0; first < names.size() && error_.empty(); first += kMirrorTopicsPerStep) {
    const auto some = std::span(names).subspan(first, std::min(kMirrorTopicsPerStep, names.size() - first));
    const bool created_some = co_await follow_some(some);
    created = created || created_some;
    if (all && error_.empty())
      furthest_refresh_step_ =
          std::max(furthest_refresh_step_, static_cast<std::int64_t>(first / kMirrorTopicsPerStep) + 1);
  }
  if (all && error_.empty()) completed_refresh_steps_ += std::exchange(furthest_refresh_step_, 0);
  co_return created;
}

asio::awaitable<bool> TopicSync::follow_some(std::span<const std::string> names) {
  Outcome<std::vector<Outcome<client::TopicConfigs>>> described;
  const auto describe = [&] -> decltype(described) {
    TRY(client::Cluster* const cluster, link_.cluster());
    TRY(client::Connection* const broker, cluster->any_broker(link_.deadline()));
    return client::describe_topic_configs_on(*broker, names, link_.deadline());
  };
  const auto job = [&] { described = describe(); };
  co_await link_.run(job);
  if (described.has_error()) {
    error_ = source_error(described.error());
    co_return false;
  }
  bool created = false;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const Outcome<client::TopicConfigs>& configs = (*described)[i];
    const client::TopicMetadata& topic = source_.selected.at(names[i]);
    const MetadataImage::TopicPointer local = context_.metadata.image()->by_name.find(names[i]);
    MirrorError failure;
    if (configs.has_error()) {
      failure = source_error(configs.error());
    } else if (local == nullptr && context_.is_controller()) {
      failure = co_await create(topic, *configs);
      created = created || failure.empty();
    } else if (context_.is_controller() && topic_identity_error(source_, names[i], local.get()).empty()) {
      failure = co_await configure(*configs, local);
      const bool can_grow = failure.empty() || failure.cause == MirrorCause::kConfigRefused;
      if (can_grow && topic.partition_count() > local->partition_count) {
        const MirrorError growth_error = co_await grow(topic, local);
        keep_worse(failure, growth_error);
      }
    }
    set_follow_error(names[i], std::move(failure));
  }
  co_return created;
}

asio::awaitable<MirrorError> TopicSync::create(const client::TopicMetadata& topic,
                                               const client::TopicConfigs& configs) {
  const auto image = context_.metadata.image();
  const std::int16_t replicas = mirror_replication_factor(*image, topic);
  NewTopic wanted{topic.name, topic.partition_count(), replicas,
                  plan_topic_configs(configs, {topic_config_defaults(*image->broker), {}, replicas}).configs};
  if (wanted.configs.contains("view.source")) {
    // A view of another Braid has no records of its own, and becomes the same view of the copy.
    const TopicImage* const viewed = view_source(*image, wanted.configs);
    if (viewed == nullptr || viewed->settings->mirror == nullptr)
      co_return mirror_error(MirrorCause::kLocalUnavailable, "it is a view of a topic that is not mirrored");
    std::erase_if(wanted.configs, [](const auto& entry) { return !entry.first.starts_with("view."); });
    wanted.replication_factor = -1;
  } else {
    SourceStarts starts;
    const auto job = [&] { starts = find_source_starts(link_, topic, 0); };
    co_await link_.run(job);
    if (starts.has_error()) co_return source_error(starts.error());
    MirrorState state{topic.id, topic.partition_count(), MirrorPhase::kMirroring, {}, *std::move(starts)};
    state.tracks_catch_up = all_brokers_support(*image, FeatureLevel::kMigration);
    wanted.mirror = std::make_shared<const MirrorState>(std::move(state));
  }
  const TopicOutcome outcome = co_await context_.topics.create(std::move(wanted));
  co_return change_error(outcome);
}

asio::awaitable<MirrorError> TopicSync::grow(const client::TopicMetadata& topic, MetadataImage::TopicPointer local) {
  SourceStarts starts;
  const auto job = [&] { starts = find_source_starts(link_, topic, local->partition_count); };
  co_await link_.run(job);
  if (starts.has_error()) co_return source_error(starts.error());
  const std::set<protocol::Uuid> ids{local->id};
  const ChangeMirror announce = [&](const TopicImage& current, MirrorState& change) {
    change.source_partitions = topic.partition_count();
    change.partitions = *starts;
    return change.follows_source() && current.partition_count == local->partition_count;
  };
  const protocol::Result<void> committed = co_await change_mirrors(context_.metadata, ids, announce);
  if (committed.has_error()) co_return commit_error(committed);
  const TopicOutcome outcome = co_await context_.topics.grow(topic.name, topic.partition_count());
  co_return change_error(outcome);
}

// A default of the source concerns all of its topics, so each key is logged only for the first of them.
void TopicSync::log_differences(const std::string& topic, std::span<const TopicConfigDifference> differences) {
  for (const TopicConfigDifference& each : differences) {
    const std::string key = excerpt(each.key);
    if (logged_keys_.size() == kMirrorLoggedKeysMax || !logged_keys_.insert(key).second) continue;
    log(LogLevel::kWarning, "mirror",
        "a topic setting differs from the source's; other topics with this key are not logged",
        {{"topic", topic}, {"key", key}, {"source_value", excerpt(each.source_value)}, {"reason", each.reason}});
  }
}

asio::awaitable<MirrorError> TopicSync::configure(const client::TopicConfigs& configs,
                                                  MetadataImage::TopicPointer local) {
  MirrorConfigUpdate update = decide_config_update(*context_.metadata.image(), *local, configs);
  log_differences(local->name, update.plan.differences);
  if (update.plan.configs == local->configs) co_return update.error;
  const auto decide = [&] {
    const auto image = context_.metadata.state().image();
    const TopicImage* const topic = image->find(local->id);
    if (topic == nullptr || !topic->settings->mirror->follows_source()) return MetadataDecision{};
    update = decide_config_update(*image, *topic, configs);
    return records_of_config_change(ConfigResource::kTopic, topic->name, topic->configs, update.plan.configs);
  };
  const protocol::Result<void> committed = co_await context_.metadata.commit(decide);
  if (committed.has_error()) co_return commit_error(committed);
  co_return update.error;
}

}  // namespace braid::broker
