#include "broker/coordinator/runtime/coordinator_partitions.h"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <utility>

#include "broker/coordinator/runtime/limits.h"
#include "broker/limits.h"
#include "broker/partition/store_set.h"
#include "broker/partition/stored_partitions.h"
#include "broker/runtime/spawn.h"
#include "storage/consumequeue/tag_hash.h"

namespace braid::broker {

std::int32_t coordinator_partition(std::string_view key, std::int32_t partition_count) {
  const std::int64_t hash = storage::tag_hash(key);  // Java's String.hashCode
  const std::int64_t positive = hash == std::numeric_limits<std::int32_t>::min() ? 0 : std::abs(hash);
  return static_cast<std::int32_t>(positive % partition_count);
}

CoordinatorPartitions::CoordinatorPartitions(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics,
                                             NewTopic topic, protocol::Codec codec, LogFactory factory)
    : registry_(registry),
      metadata_(metadata),
      topics_(topics),
      topic_(std::move(topic)),
      factory_(std::move(factory)),
      context_{registry, codec},
      timer_(registry.lane().loop()) {
  // A batch must fit into one log file.
  context_.batch_bytes_max = std::min(kCoordinatorBatchBytesMax,
                                      static_cast<std::size_t>(log_file_bytes(registry.stores().metadata_store())) / 2);
  context_.arm_timer = [this](const CoordinatorLog& log) { arm(log); };
  context_.reload = [this](CoordinatorLog& log) { leadership_gained(log.partition()); };
}

void CoordinatorPartitions::start() {
  registry_.add_listener(*this);
  const auto image = metadata_.image();
  const TopicImage* const topic = image->find(topic_.name);
  for (std::int32_t index = 0; topic != nullptr && index < topic->partition_count; ++index) {
    Partition* const partition = registry_.find(topic->id, index);
    if (partition != nullptr && partition->is_writable()) leadership_gained(*partition);
  }
}

boost::asio::awaitable<protocol::ErrorCode> CoordinatorPartitions::prepare() {
  if (partition_count() > 0) co_return protocol::ErrorCode::kNone;
  NewTopic wanted = topic_;
  wanted.replication_factor = metadata_.clustered() ? -1 : 1;
  const TopicOutcome created = co_await topics_.create(std::move(wanted));
  const bool exists = created.ok() || created.error == protocol::ErrorCode::kTopicAlreadyExists;
  co_return exists ? protocol::ErrorCode::kNone : protocol::ErrorCode::kCoordinatorNotAvailable;
}

std::int32_t CoordinatorPartitions::partition_count() {
  if (partition_count_ > 0) return partition_count_;
  const auto image = metadata_.image();
  if (const TopicImage* const topic = image->find(topic_.name)) partition_count_ = topic->partition_count;
  return partition_count_;
}

std::shared_ptr<CoordinatorLog> CoordinatorPartitions::find(std::string_view key) {
  if (partition_count() == 0) return nullptr;
  const auto found = logs_.find(coordinator_partition(key, partition_count_));
  return found == logs_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<CoordinatorLog>> CoordinatorPartitions::led() const {
  std::vector<std::shared_ptr<CoordinatorLog>> all;
  all.reserve(logs_.size());
  for (const auto& [index, log] : logs_) all.push_back(log);
  return all;
}

void CoordinatorPartitions::marker_appended(const Partition& partition, const protocol::EndTxnMarker& marker) {
  if (partition.topic().name != topic_.name) return;
  if (const auto found = logs_.find(partition.place().index); found != logs_.end())
    found->second->marker_appended(marker);
}

// -- elections

void CoordinatorPartitions::leadership_gained(Partition& partition) {
  if (partition.topic().name != topic_.name) return;
  leadership_lost(partition);
  loading_.push_back(factory_(context_, partition));
  logs_[partition.place().index] = loading_.back();
  if (loading_.size() == 1) spawn(lane_.loop(), load_all());
}

void CoordinatorPartitions::leadership_lost(Partition& partition) {
  if (partition.topic().name != topic_.name) return;
  if (const auto entry = logs_.extract(partition.place().index)) entry.mapped()->resign();
}

/// One partition loads at a time, which bounds the memory for reads.
boost::asio::awaitable<void> CoordinatorPartitions::load_all() {
  // A loaded log may append, which must not happen in the middle of a change of leadership.
  co_await yield_to(lane_.loop());
  while (!loading_.empty()) {
    co_await loading_.front()->load();
    loading_.pop_front();
  }
}

// -- renewal

void CoordinatorPartitions::renew(const HostedStore* only) {
  for (const auto& [index, log] : logs_)
    if (only == nullptr || only == &log->partition().store()) renewals_.insert(index);
  if (!std::exchange(renewing_, true)) spawn(lane_.loop(), renew_all());
}

boost::asio::awaitable<void> CoordinatorPartitions::renew_all() {
  while (!renewals_.empty()) {
    const std::set<std::int32_t> indexes = std::exchange(renewals_, {});
    for (const std::int32_t index : indexes) {
      const auto found = logs_.find(index);
      if (found == logs_.end()) continue;
      const std::shared_ptr<CoordinatorLog> log = found->second;
      co_await log->renew();
    }
  }
  renewing_ = false;
}

std::int64_t CoordinatorPartitions::live_bytes() const {
  std::int64_t bytes = 0;
  for (const auto& [index, log] : logs_) bytes += log->live_records().bytes();
  return bytes;
}

// -- timers

/// One timer runs until the earliest time of all logs. A time that was postponed causes a tick without work.
void CoordinatorPartitions::arm(const CoordinatorLog& log) {
  if (!log.is_available()) return;  // it calls again when it is
  const std::optional<protocol::Instant> next_due = log.next_due();
  if (!next_due) return;
  const protocol::Instant due = std::max(*next_due, grace_end_);
  if (armed_for_ && *armed_for_ <= due) return;
  const protocol::Instant now = lane_.clock().now();
  armed_for_ = std::max(due, now);
  timer_.expires_after(*armed_for_ - now);
  timer_.on_expiry([this] { tick(); });
}

void CoordinatorPartitions::tick() {
  if (!armed_for_) return;
  // A late timer means that the process was paused. Grace is not given twice in a row, so that timers still fire on a
  // machine where they are always late.
  const protocol::Instant now = lane_.clock().now();
  const bool late = now - *std::exchange(armed_for_, {}) > kTimersLateMin;
  in_grace_ = late && !in_grace_;
  if (in_grace_) grace_end_ = now + kTimerGraceAfterPause;
  for (const auto& log : led()) {
    if (!in_grace_ && log->is_available()) log->tick();
    arm(*log);
  }
}

}  // namespace braid::broker
