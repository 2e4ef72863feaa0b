#include "broker/partition/topic_settings.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <string>

#include "broker/cluster/model/partition_state.h"
#include "broker/config/value.h"
#include "broker/partition/queue_format_setting.h"
#include "broker/partition/remote/remote_state.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

using protocol::check;
using protocol::Codec;
using storage::FlushMode;

/// Reads one topic's values by key.
class Values {
 public:
  Values(const OwnConfigs& own, const Config& broker) : own_(own), broker_(broker) {}

  std::string text(std::string_view key) const { return in_force(key).value_or(""); }
  std::int64_t integer(std::string_view key) const {
    const std::optional<std::int64_t> number = parse_integer(text(key));
    check(number.has_value(), "a topic's value was checked when it was set");
    return *number;
  }
  /// What the topic says, not the broker.
  std::optional<std::int64_t> own_integer(std::string_view key) const {
    const auto given = own_.find(key);
    return given == own_.end() ? std::nullopt : parse_integer(given->second);
  }
  bool list_holds(std::string_view key, std::string_view item) const {
    const std::string items = text(key);
    const auto split = split_list(items);
    return std::ranges::find(split, item) != split.end();
  }
  bool is_true(std::string_view key) const { return parse_boolean(text(key)).value_or(false); }
  /// Schedule topics and tiered topics are never compacted, whatever the stored metadata or the defaults say.
  bool compacts() const {
    return list_holds("cleanup.policy", "compact") && !given("schedule.target") && !is_true("remote.storage.enable");
  }
  /// Whether the topic itself asks for compaction alone. Such a topic loses no record by age or size.
  bool is_explicitly_compact() const {
    return given("cleanup.policy") && list_holds("cleanup.policy", "compact") &&
           !list_holds("cleanup.policy", "delete");
  }
  /// A topic that cannot be compacted deletes its records where the broker's default would compact them.
  bool deletes() const {
    if (is_explicitly_compact()) return false;
    return list_holds("cleanup.policy", "delete") || (list_holds("cleanup.policy", "compact") && !compacts());
  }
  bool given(std::string_view key) const { return own_.contains(key); }

 private:
  std::optional<std::string> in_force(std::string_view key) const {
    const ResourceKey* const known = find_resource_key(ConfigResource::kTopic, key);
    check(known != nullptr, "only known topic keys are asked for");
    return value_in_force(*known, own_, broker_);
  }

  const OwnConfigs& own_;
  const Config& broker_;
};

FlushMode flush_mode(std::string_view text) { return text == "async" ? FlushMode::kAsync : FlushMode::kSync; }

ReplicationMode parse_replication_mode(std::string_view text) {
  if (text == "async") return ReplicationMode::kAsync;
  return text == "majority" ? ReplicationMode::kMajority : ReplicationMode::kSync;
}

/// What a client may send.
protocol::BatchRules batch_rules(const Values& values) {
  protocol::BatchRules rules;
  rules.batch_bytes_max = static_cast<std::size_t>(values.integer("max.message.bytes"));
  rules.decompressed_bytes_max = static_cast<std::size_t>(values.integer("max.decompressed.message.bytes"));
  rules.segment_bytes_max = static_cast<std::size_t>(values.integer("segment.bytes"));
  rules.timestamp_type = values.text("message.timestamp.type") == "LogAppendTime"
                             ? protocol::TimestampType::kLogAppendTime
                             : protocol::TimestampType::kCreateTime;
  rules.timestamp_before_ms_max = values.integer("message.timestamp.before.max.ms");
  rules.timestamp_after_ms_max = values.integer("message.timestamp.after.max.ms");
  rules.compacted = values.compacts();
  constexpr std::size_t kScheduledContentBytesMax = std::size_t{64} << 20;  // the scheduler holds a batch decompressed
  if (values.given("schedule.target"))
    rules.decompressed_bytes_max = std::min(rules.decompressed_bytes_max, kScheduledContentBytesMax);
  return rules;
}

std::optional<protocol::TargetCodec> recompression(const Values& values) {
  const std::string type = values.text("compression.type");
  if (type == "uncompressed") return protocol::TargetCodec{Codec::kNone};
  if (type == "snappy") return protocol::TargetCodec{Codec::kSnappy};
  const auto at_level = [&](Codec codec, std::string_view key) {
    return protocol::TargetCodec{codec, static_cast<int>(values.integer(key))};
  };
  constexpr std::string_view kGzipLevel = "compression.gzip.level";
  if (type == "gzip" && values.integer(kGzipLevel) == -1) return protocol::TargetCodec{Codec::kGzip};
  if (type == "gzip") return at_level(Codec::kGzip, kGzipLevel);
  if (type == "lz4") return at_level(Codec::kLz4, "compression.lz4.level");
  if (type == "zstd") return at_level(Codec::kZstd, "compression.zstd.level");
  return std::nullopt;  // producer
}

std::optional<ViewSettings> view_settings(const Values& values) {
  if (!values.given("view.source")) return std::nullopt;
  const std::string list = values.text("view.tags");
  const auto tags = split_list(list);
  return ViewSettings{std::string(trimmed(values.text("view.source"))),
                      {tags.begin(), tags.end()},
                      trimmed(values.text("view.index")) != "scan"};
}

std::optional<ScheduleSettings> schedule_settings(const Values& values) {
  if (!values.given("schedule.target")) return std::nullopt;
  return ScheduleSettings{std::string(trimmed(values.text("schedule.target"))),
                          std::string(trimmed(values.text("schedule.header"))),
                          values.integer("schedule.delay.ms"),
                          values.integer("schedule.max.delay.ms"),
                          values.integer("schedule.min.delay.ms"),
                          trimmed(values.text("schedule.tombstones")) == "cancel"};
}

/// The broker's default may exceed a topic's total retention, and then that applies.
std::int64_t local_retention(std::int64_t local, std::int64_t total) {
  constexpr std::int64_t kAsTotal = -2;
  return local == kAsTotal || (total >= 0 && (local < 0 || local > total)) ? total : local;
}

std::shared_ptr<const TieringSettings> tiering_settings(const Values& values) {
  if (!values.is_true("remote.storage.enable")) return nullptr;
  const bool keeps_all = values.is_explicitly_compact();
  const std::int64_t local_ms =
      keeps_all ? -1 : local_retention(values.integer("local.retention.ms"), values.integer("retention.ms"));
  const std::int64_t local_bytes =
      keeps_all ? -1 : local_retention(values.integer("local.retention.bytes"), values.integer("retention.bytes"));
  const std::int64_t lag_ms = values.integer("remote.copy.lag.ms");
  const std::int64_t lag_bytes = values.integer("remote.copy.lag.bytes");
  return std::make_shared<const TieringSettings>(
      TieringSettings{.local_retention_ms = local_ms,
                      .local_retention_bytes = local_bytes,
                      .copy_lag_ms = lag_ms < 0 ? local_ms : lag_ms,
                      .copy_lag_bytes = lag_bytes < 0 ? local_bytes : lag_bytes,
                      .upload_bytes = values.integer("remote.upload.bytes"),
                      .upload_ms = values.integer("remote.upload.ms"),
                      .copy_disabled = values.is_true("remote.log.copy.disable")});
}

storage::FlushSettings flush_settings(const Values& values, const Config& broker) {
  constexpr std::int64_t kNever = std::numeric_limits<std::int64_t>::max();
  storage::FlushSettings flush;
  flush.broker_mode = flush_mode(broker.text("flush.mode"));
  if (values.given("flush.mode")) flush.topic_mode = flush_mode(values.text("flush.mode"));
  if (const std::int64_t messages = broker.integer("log.flush.interval.messages"); messages != kNever)
    flush.broker_interval_messages = messages;
  flush.topic_messages = values.own_integer("flush.messages");
  constexpr std::int64_t kLongestMs = std::int64_t{100} * 365 * 24 * 60 * 60 * 1000;
  if (const std::int64_t interval_ms = values.integer("flush.ms"); interval_ms <= kLongestMs)
    flush.topic_interval = std::chrono::milliseconds(interval_ms);
  return flush;
}

/// Tag hashes exist only in the ConsumeQueue, so a view would have to read every relocated record.
bool relocates_scattered(const Values& values) {
  return trimmed(values.text("commitlog.relocate")) == "auto" && trimmed(values.text("tag.header")).empty();
}

storage::CleaningPolicy cleaning_policy(const Values& values) {
  const bool deletes = values.deletes();
  return {.retention = deletes
                           ? storage::RetentionLimits{values.integer("retention.ms"), values.integer("retention.bytes")}
                           : storage::RetentionLimits{},
          .relocate_after_ms = values.integer("commitlog.relocate.after.ms"),
          .relocates_scattered = relocates_scattered(values),
          .compacts = values.compacts(),
          .dirty_ratio_min = parse_number(values.text("min.cleanable.dirty.ratio")).value_or(1),
          .compaction_lag_ms_min = values.integer("min.compaction.lag.ms"),
          .compaction_lag_ms_max = values.integer("max.compaction.lag.ms"),
          .delete_retention_ms = values.integer("delete.retention.ms"),
          .segment_ms = std::max<std::int64_t>(values.integer("segment.ms"), 1),
          .segment_bytes = values.own_integer("internal.segment.bytes").value_or(values.integer("segment.bytes"))};
}

}  // namespace

storage::QueueSetting derive_queue_setting(const OwnConfigs& own, const Config& broker) {
  const Values values(own, broker);
  const std::string format(trimmed(values.text("consumequeue.format")));
  if (format == "compact") return storage::QueueSetting::kCompact;
  if (format == "rocketmq") return storage::QueueSetting::kRocketMq;
  const bool has_tags = !trimmed(values.text("tag.header")).empty();
  return has_tags ? storage::QueueSetting::kAutoWithTags : storage::QueueSetting::kAuto;
}

std::shared_ptr<const TopicSettings> derive_topic_settings(const OwnConfigs& own, const Config& broker) {
  const Values values(own, broker);
  auto settings = std::make_shared<TopicSettings>();
  settings->rules = batch_rules(values);
  settings->recompression = recompression(values);
  settings->tag_header = trimmed(values.text("tag.header"));
  settings->indexes_keys = parse_boolean(values.text("index.enable")).value_or(false);
  settings->view = view_settings(values);
  settings->schedule = schedule_settings(values);
  settings->in_sync_replicas_min = static_cast<std::int32_t>(values.integer("min.insync.replicas"));
  settings->replication_mode = parse_replication_mode(trimmed(values.text("replication.mode")));
  settings->unclean_election = parse_boolean(values.text("unclean.leader.election.enable")).value_or(false);
  settings->leader_throttled = ThrottledReplicas(values.text("leader.replication.throttled.replicas"));
  settings->follower_throttled = ThrottledReplicas(values.text("follower.replication.throttled.replicas"));
  settings->segments = {.bytes = values.own_integer("internal.segment.bytes").value_or(values.integer("segment.bytes")),
                        .roll_ms = values.integer("segment.ms"),
                        .jitter_ms = values.integer("segment.jitter.ms"),
                        .index_bytes = values.integer("segment.index.bytes"),
                        .index_interval_bytes = values.integer("index.interval.bytes")};
  settings->flush = flush_settings(values, broker);
  settings->durability = storage::durability_of(settings->flush);
  settings->cleaning = cleaning_policy(values);
  settings->deletes = values.deletes();
  settings->tiering = tiering_settings(values);
  return settings;
}

}  // namespace braid::broker
