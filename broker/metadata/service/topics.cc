#include "broker/metadata/service/topics.h"

#include <algorithm>
#include <cctype>
#include <memory>
#include <utility>

#include "broker/config/value.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/metadata/config_rules.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/metadata_topic.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/service/restored_topic.h"
#include "broker/metadata/service/topic_capacity.h"
#include "broker/metadata/topics/replica_assignment.h"
#include "broker/metadata/topics/schedule_rules.h"
#include "broker/metadata/topics/topic_removal.h"
#include "broker/metadata/topics/topic_validation.h"
#include "broker/metadata/topics/view_rules.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/random_uuid.h"
#include "broker/runtime/spawn.h"
#include "storage/errors.h"
#include "storage/relocation/relocation_catalog.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::ErrorCode;

/// A request starts the changes of many topics in one job. This makes each change a job of its own, in the same order.
asio::awaitable<void> take_turn() { return yield_to_own_loop(); }

TopicOutcome no_room() { return topic_error(ErrorCode::kKafkaStorageError, "The disk is full or has failed."); }

TopicOutcome commit_failed(const boost::system::error_code& error) {
  return topic_error(commit_error_code(error), commit_error_message(error));
}

TopicOutcome succeeded(MetadataImage::TopicPointer topic) { return {{}, std::move(topic)}; }

/// Some clients always send a count, so that of a view is overridden rather than refused.
std::int32_t partition_count_of(const NewTopic& wanted, const MetadataImage& image) {
  if (const TopicImage* const source = view_source(image, wanted.configs)) return source->partition_count;
  if (!wanted.assignments.empty()) return static_cast<std::int32_t>(wanted.assignments.size());
  if (wanted.partition_count != -1) return wanted.partition_count;
  if (const TopicImage* const target = schedule_target(image, wanted.configs)) return target->partition_count;
  return static_cast<std::int32_t>(image.broker->integer("num.partitions"));
}

std::int64_t requested_replication_factor(const NewTopic& wanted, const MetadataImage& image) {
  if (!wanted.assignments.empty()) return std::ssize(wanted.assignments.front());
  if (const TopicImage* const source = view_source(image, wanted.configs)) return replication_factor_of(image, *source);
  return wanted.replication_factor == -1 ? default_replication_factor(image, wanted.name) : wanted.replication_factor;
}

std::optional<TopicOutcome> placement_error(const MetadataImage& image, std::int64_t factor,
                                            const ReplicaAssignments& assignments, const BrokerIds& excluded) {
  if (auto error = assignments_error(image, assignments, factor, excluded))
    return topic_error(ErrorCode::kInvalidReplicaAssignment, *std::move(error));
  if (auto error = replication_factor_error(image, factor, excluded))
    return topic_error(ErrorCode::kInvalidReplicationFactor, *std::move(error));
  return std::nullopt;
}

/// Fetch sessions of a view follow the partitions of its source.
void wake_view_consumers(PartitionRegistry& registry, const TopicImage& source) {
  for (std::int32_t index = 0; index < source.partition_count; ++index)
    if (Partition* const partition = registry.find(source.id, index)) partition->changed();
}

TopicOutcome unknown_topic() {
  return topic_error(ErrorCode::kUnknownTopicOrPartition, "This server does not host this topic-partition.");
}

void log_topic(std::string_view message, const TopicImage& topic) {
  log(LogLevel::kInfo, "metadata", message,
      {{"topic", topic.name},
       {"id", protocol::to_text(topic.id)},
       {"partitions", std::to_string(topic.partition_count)}});
}

void log_removal_effects(const TopicImage& topic, const TopicRemoval& removal) {
  for (const std::string& view : removal.deleted_views)
    log(LogLevel::kWarning, "metadata", "deleted a view with its source", {{"topic", view}, {"source", topic.name}});
  for (const std::string& schedule : removal.blocked_schedules)
    log(LogLevel::kWarning, "metadata", "the target of a schedule topic was deleted; its waiting records are blocked",
        {{"topic", schedule}, {"target", topic.name}});
}

/// The existing or reserved topic whose directories would also be those of this one, on a file system that ignores
/// case.
std::optional<std::string> find_case_collision(const StoreSet& stores, const MetadataImage& image,
                                               const std::string& name) {
  const auto ignores_case = [](const HostedStore* store) {
    return store->parts().directory != nullptr && store->parts().directory->ignores_case;
  };
  if (std::ranges::none_of(stores.all(), ignores_case) || is_internal_topic(name)) return std::nullopt;
  std::string lower = name;
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  if (is_internal_topic(lower) || lower == kMetadataTopic || lower == storage::kRelocationTopic) return lower;
  for (const auto& topic : image.by_name)
    if (equal_ignoring_case(topic->name, name)) return topic->name;
  return std::nullopt;
}

}  // namespace

Topics::Topics(PartitionRegistry& registry, MetadataLog& metadata) : registry_(registry), metadata_(metadata) {
  metadata_.listen([this](const MetadataChange& change) { metadata_changed(change); });
}

void Topics::metadata_changed(const MetadataChange& change) {
  events_.observe(change);
  for (const auto& [before, after] : change.topics) {
    if (before == nullptr) {
      log_topic("created topic", *after);
    } else if (after == nullptr) {
      log_topic("deleted topic", *before);
      if (follower_ != nullptr) follower_->removed(*before);
      if (before->settings->view) wake_view_consumers(registry_, change.after.stored_topic(*before));
    } else if (after->partition_count > before->partition_count && !after->settings->view) {
      log_topic("added partitions to topic", *after);
    }
  }
}

std::optional<TopicOutcome> Topics::capacity_objection(std::int64_t added_topics, std::int64_t added_partitions) const {
  std::optional<std::string> excess = find_capacity_excess(*metadata_.state().image(), added_topics, added_partitions);
  if (!excess) return std::nullopt;
  return topic_error(ErrorCode::kPolicyViolation, *std::move(excess));
}

std::optional<TopicOutcome> Topics::name_objection(const std::string& name) const {
  if (!is_topic_name(name))
    return topic_error(
        ErrorCode::kInvalidTopicException,
        "A topic name must consist of 1 to 249 ASCII letters, digits, '.', '_' or '-', and must not be '.' or '..'.");
  if (name == kMetadataTopic || name == storage::kRelocationTopic)
    return topic_error(ErrorCode::kInvalidRequest,
                       "Topic '" + name + "' is reserved for the broker and cannot be created.");
  const auto image = metadata_.state().image();
  if (image->find(name) != nullptr)
    return topic_error(ErrorCode::kTopicAlreadyExists, "Topic '" + name + "' already exists.");
  if (const auto& other = image->by_metric_name.find(name))
    return topic_error(ErrorCode::kInvalidTopicException,
                       "Topic '" + name + "' collides with existing topic: " + other->name);
  if (const auto other = find_case_collision(registry_.stores(), *image, name))
    return topic_error(ErrorCode::kInvalidTopicException, "Topic '" + name + "' collides with topic '" + *other +
                                                              "', because the broker's file system ignores case.");
  return std::nullopt;
}

std::optional<TopicOutcome> Topics::objection(const NewTopic& wanted) const {
  if (auto no = name_objection(wanted.name)) return no;
  const auto image = metadata_.state().image();
  const std::int32_t partitions = partition_count_of(wanted, *image);
  const TopicDefinition definition{wanted.name, wanted.configs, *image->broker, partitions, wanted.mirror.get()};
  if (ApiError refusal = validate_topic(*image, definition); !refusal.ok()) return TopicOutcome{std::move(refusal)};
  if (auto error = wanted.restored != nullptr ? restored_topic_error(*image, *wanted.restored) : std::nullopt)
    return topic_error(ErrorCode::kInvalidRequest, *std::move(error));
  if (wanted.partition_count != -1 && wanted.partition_count < 1)
    return topic_error(ErrorCode::kInvalidPartitions, "Number of partitions must be larger than 0, or -1.");
  if (partitions > kPartitionsPerTopicMax)
    return topic_error(ErrorCode::kInvalidPartitions,
                       "A topic can have at most " + std::to_string(kPartitionsPerTopicMax) + " partitions.");
  if (image->clustered() && !wanted.assignments.empty() && view_source(*image, wanted.configs) != nullptr)
    return topic_error(ErrorCode::kInvalidReplicaAssignment, "A view has the replicas of its source.");
  const bool is_view = view_source(*image, wanted.configs) != nullptr;
  const BrokerIds excluded = is_view ? BrokerIds{} : excluded_brokers(*image, wanted.name);
  if (auto no = placement_error(*image, requested_replication_factor(wanted, *image), wanted.assignments, excluded))
    return no;
  if (is_internal_topic(wanted.name)) return std::nullopt;  // consumer groups must work on a full broker too
  return capacity_objection(1, partitions);
}

TopicImage Topics::planned(const NewTopic& wanted) const {
  const auto image = metadata_.state().image();
  TopicImage topic;
  topic.name = wanted.name;
  topic.partition_count = partition_count_of(wanted, *image);
  topic.configs = wanted.configs;
  topic.settings = derive_topic_settings(wanted.configs, *image->broker);
  return topic;
}

TopicOutcome Topics::preview(const NewTopic& wanted) const {
  if (auto no = objection(wanted)) return *std::move(no);
  TopicImage topic = planned(wanted);
  topic.id = wanted.restored != nullptr ? wanted.restored->id : random_uuid();
  const std::int64_t factor = requested_replication_factor(wanted, *metadata_.state().image());
  return {{}, std::make_shared<const TopicImage>(std::move(topic)), static_cast<std::int16_t>(factor)};
}

asio::awaitable<TopicOutcome> Topics::create(NewTopic wanted) {
  co_await take_turn();
  if (follower_ != nullptr && !objection(wanted)) {
    const bool is_new = co_await follower_->forgotten();
    if (!is_new) co_return no_room();
  }
  TopicOutcome outcome;
  const auto make_it = [&] {
    outcome = preview(wanted);
    if (!outcome.ok()) return MetadataDecision{};
    const TopicImage& topic = *outcome.topic;
    MetadataDecision records = records_of_topic(topic.id, topic.name, topic.partition_count, topic.configs);
    if (wanted.mirror != nullptr) append_mirror_records(topic.id, *wanted.mirror, records);
    if (wanted.restored != nullptr) append_restored_records(metadata_.state(), *wanted.restored, records);
    append_new_partitions(*metadata_.state().image(), topic,
                          {0, topic.partition_count, outcome.replication_factor, wanted.assignments}, records);
    return records;
  };
  const auto committed = co_await metadata_.commit(make_it);
  if (committed.has_error()) co_return commit_failed(committed.error());
  if (outcome.ok() && !is_internal_topic(wanted.name)) {
    for (const auto& config : wanted.configs) warn_if_ineffective(ConfigResource::kTopic, wanted.name, config.first);
  }
  co_return outcome;
}

asio::awaitable<TopicOutcome> Topics::remove(protocol::Uuid id, Permissions permissions) {
  co_await take_turn();
  MetadataImage::TopicPointer topic;
  TopicRemoval removal;
  const auto remove_it = [&] {
    const auto image = metadata_.state().image();
    topic = image->by_id.find(id);
    if (topic == nullptr) return MetadataDecision{};
    removal = plan_topic_removal(*image, *topic, permissions);
    return removal.records;
  };
  const auto committed = co_await metadata_.commit(remove_it);
  if (committed.has_error()) co_return commit_failed(committed.error());
  if (topic == nullptr) co_return topic_error(ErrorCode::kUnknownTopicId, "This server does not host this topic ID.");
  if (!removal.refusal.ok()) co_return topic_error(removal.refusal.error, removal.refusal.message);
  log_removal_effects(*topic, removal);
  TopicOutcome outcome = succeeded(topic);
  outcome.message = removal.describe_effects();
  co_return outcome;
}

std::optional<TopicOutcome> Topics::growth_objection(std::string_view name, std::int32_t partition_count,
                                                     const std::optional<ReplicaAssignments>& assignments) const {
  const auto image = metadata_.state().image();
  const TopicImage* const topic = image->find(name);
  if (topic == nullptr) return unknown_topic();
  TopicDefinition grown = definition_of(*topic, topic->configs, *image->broker);
  grown.partition_count = partition_count;
  if (ApiError refusal = validate_topic(*image, grown); !refusal.ok()) return TopicOutcome{std::move(refusal)};
  if (partition_count == topic->partition_count)
    return topic_error(ErrorCode::kInvalidPartitions,
                       "Topic already has " + std::to_string(partition_count) + " partition(s).");
  if (partition_count < topic->partition_count)
    return topic_error(ErrorCode::kInvalidPartitions,
                       "The topic " + std::string(name) + " currently has " + std::to_string(topic->partition_count) +
                           " partition(s); " + std::to_string(partition_count) + " would not be an increase.");
  if (partition_count > kPartitionsPerTopicMax)
    return topic_error(ErrorCode::kInvalidPartitions,
                       "A topic can have at most " + std::to_string(kPartitionsPerTopicMax) + " partitions.");
  const std::int32_t added = partition_count - topic->partition_count;
  if (assignments && std::ssize(*assignments) != added)
    return topic_error(ErrorCode::kInvalidReplicaAssignment,
                       "Attempted to add " + std::to_string(added) + " additional partition(s), but " +
                           std::to_string(assignments->size()) + " assignment(s) were specified.");
  if (auto no = placement_error(*image, replication_factor_of(*image, *topic),
                                assignments.value_or(ReplicaAssignments{}), excluded_brokers(*image, name)))
    return no;
  return capacity_objection(0, added * (1 + std::ssize(views_of(*image, name))));
}

asio::awaitable<TopicOutcome> Topics::grow(std::string name, std::int32_t partition_count,
                                           std::optional<ReplicaAssignments> assignments) {
  co_await take_turn();
  std::optional<TopicOutcome> no;
  const auto grow_it = [&] {
    no = growth_objection(name, partition_count, assignments);
    if (no) return MetadataDecision{};
    const auto image = metadata_.state().image();
    const TopicImage* const topic = image->find(name);
    MetadataDecision records{record_of_partition_count(*topic, partition_count)};
    for (const auto& view : views_of(*image, name))
      records.push_back(record_of_partition_count(*view, partition_count));
    const ReplicaAssignments chosen = assignments.value_or(ReplicaAssignments{});
    append_new_partitions(*image, *topic,
                          {topic->partition_count, partition_count, replication_factor_of(*image, *topic), chosen},
                          records);
    return records;
  };
  const auto committed = co_await metadata_.commit(grow_it);
  if (committed.has_error()) co_return commit_failed(committed.error());
  if (no) co_return *std::move(no);
  const MetadataImage::TopicPointer grown = metadata_.state().image()->by_name.find(name);
  if (grown == nullptr) co_return unknown_topic();
  co_return succeeded(grown);
}

}  // namespace braid::broker
