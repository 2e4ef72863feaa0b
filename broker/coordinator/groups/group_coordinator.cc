#include "broker/coordinator/groups/group_coordinator.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::ErrorCode;

ConsumerGroupSettings consumer_settings_from(const Config& config) {
  const std::string policy = upper_case(config.text("group.consumer.migration.policy"));
  ConsumerGroupSettings settings;
  settings.enabled = std::ranges::count(config.list("group.coordinator.rebalance.protocols"), "consumer") > 0;
  settings.allows_upgrade = policy == "BIDIRECTIONAL" || policy == "UPGRADE";
  settings.allows_downgrade = policy == "BIDIRECTIONAL" || policy == "DOWNGRADE";
  settings.size_max = static_cast<std::size_t>(config.integer("group.consumer.max.size"));
  std::vector<Assignor> assignors;
  for (const std::string_view name : config.list("group.consumer.assignors")) {
    if (const auto assignor = find_assignor(name)) {
      assignors.push_back(*assignor);
    } else {
      log(LogLevel::kWarning, "groups", "ignoring an entry of group.consumer.assignors: only uniform and range exist",
          {{"assignor", std::string(name)}});
    }
  }
  if (!assignors.empty()) settings.assignors = std::move(assignors);
  if (config.integer("group.consumer.session.timeout.ms") <= config.integer("group.consumer.heartbeat.interval.ms"))
    log(LogLevel::kWarning, "groups",
        "group.consumer.session.timeout.ms must be greater than group.consumer.heartbeat.interval.ms, or members "
        "time out between heartbeats");
  return settings;
}

GroupSettings settings_from(const Config& config) {
  const auto milliseconds = [&](std::string_view key) { return std::chrono::milliseconds(config.integer(key)); };
  GroupSettings settings;
  settings.session_timeout_min = milliseconds("group.min.session.timeout.ms");
  settings.session_timeout_max = milliseconds("group.max.session.timeout.ms");
  settings.initial_rebalance_delay =
      std::max(milliseconds("group.initial.rebalance.delay.ms"), std::chrono::milliseconds(0));
  settings.size_max = static_cast<std::size_t>(config.integer("group.max.size"));
  settings.offset_metadata_length_max =
      static_cast<std::size_t>(std::max<std::int64_t>(0, config.integer("offset.metadata.max.bytes")));
  constexpr std::int64_t kMsPerMinute = 60'000;
  settings.offsets_retention_ms = config.integer("offsets.retention.minutes") * kMsPerMinute;
  settings.consumer = consumer_settings_from(config);
  return settings;
}

protocol::Codec offsets_codec(const Config& config) {
  const std::int64_t codec = config.integer("offsets.topic.compression.codec");
  const bool is_known = codec > 0 && codec <= static_cast<std::int64_t>(protocol::Codec::kZstd);
  return is_known ? static_cast<protocol::Codec>(codec) : protocol::Codec::kNone;
}

NewTopic offsets_topic(const Config& config) {
  NewTopic topic;
  topic.name = kOffsetsTopic;
  topic.partition_count = static_cast<std::int32_t>(config.integer("offsets.topic.num.partitions"));
  topic.configs = {{"cleanup.policy", "compact"},
                   {"compression.type", "producer"},
                   {"segment.bytes", std::to_string(config.integer("offsets.topic.segment.bytes"))}};
  return topic;
}

}  // namespace

GroupCoordinator::GroupCoordinator(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics,
                                   const Config& config, GroupKinds kinds, std::function<bool()> holds_expiry)
    : lane_(registry.lane()),
      metadata_(metadata),
      topics_(topics),
      commit_timeout_(config.integer("offsets.commit.timeout.ms")),
      expiry_interval_(config.integer("offsets.retention.check.interval.ms")),
      holds_expiry_(std::move(holds_expiry)),
      settings_(settings_from(config)),
      environment_(registry.lane().clock(),
                   std::chrono::milliseconds(config.integer("group.consumer.regex.refresh.interval.ms"))),
      groups_changed_(registry.lane().loop()),
      runtime_(registry, metadata, topics, offsets_topic(config), offsets_codec(config),
               [this, kinds](CoordinatorContext& context, Partition& partition) {
                 return std::make_shared<GroupLog>(context, partition, settings_, environment_, kinds, groups_changed_);
               }),
      expiry_timer_(registry.lane().loop()) {
  settings_.decision_bytes_max = runtime_.batch_bytes_max();
  settings_.stores_topic_ids = metadata.clustered();
}

void GroupCoordinator::start() {
  environment_.update(metadata_.image());
  metadata_.listen([this](const MetadataChange& change) { environment_.update(metadata_.image(), change.topics); });
  topics_.follow(*this);
  runtime_.start();
  spawn(lane_.loop(), run_expiry());
}

void GroupCoordinator::end_waiting() {
  for (const auto& log : logs()) log->end_waiting(ErrorCode::kCoordinatorNotAvailable);
}

void GroupCoordinator::removed(const TopicImage& topic) {
  environment_.update(metadata_.image());  // its own listener is called later
  for (const auto& log : logs()) log->topic_removed(topic.name, topic.id);
}

asio::awaitable<bool> GroupCoordinator::forgotten() {
  if (settings_.stores_topic_ids) co_return true;  // a load can tell a topic from its predecessor
  const auto all = logs();
  for (const auto& log : all) {
    while (!log->is_available()) {
      if (log->disk_is_full() || log->has_resigned() || lane_.failed()) co_return false;
      co_await lane_.moved();
    }
  }
  co_return true;
}

asio::awaitable<void> GroupCoordinator::run_expiry() {
  while (true) {
    expiry_timer_.expires_after(expiry_interval_);
    const bool expired = co_await expiry_timer_.wait();
    if (!expired || lane_.failed()) co_return;
    if (holds_expiry_()) continue;
    const auto all = logs();
    for (const auto& log : all) co_await expire_offsets(*log);
  }
}

/// After a failure, the next round starts again.
asio::awaitable<void> GroupCoordinator::expire_offsets(GroupLog& log) {
  if (log.skips_expiry_check(1 + settings_.offsets_retention_ms / expiry_interval_.count())) co_return;
  std::optional<std::string> after;
  ErrorCode error = ErrorCode::kNone;
  do {
    error = co_await log.available_by(deadline());
    if (error != ErrorCode::kNone) break;
    GroupOutcome outcome;
    after = log.machine().offsets().expire_offsets(after, time(), outcome);
    log.write(std::move(outcome));
    error = co_await log.committed_by(deadline());
  } while (after && error == ErrorCode::kNone);
}

}  // namespace braid::broker
