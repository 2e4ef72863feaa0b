#include "broker/api/share/share_fetch_run.h"

#include <algorithm>

#include "broker/api/error_map.h"
#include "broker/runtime/spawn.h"
#include "broker/share/delivery/limits.h"

namespace braid::broker {

using protocol::ErrorCode;

ShareFetchRun::ShareFetchRun(Node& node, ShareSessions::Session session, const Permissions& permissions,
                             const ShareFetchLimits& limits, ShareFetchResults& results)
    : node_(node),
      session_(std::move(session)),
      permissions_(permissions),
      limits_(limits),
      results_(results),
      memory_(node.fetch_bytes, 0) {
  session_->cancel_fetch();
  session_->fetch_cancelled = is_cancelled_;
}

boost::asio::awaitable<void> ShareFetchRun::run() {
  while (!*is_cancelled_) {
    survey();
    const protocol::Instant::duration left = limits_.deadline - node_.clock.now();
    const bool is_last_look = must_respond_ || left.count() <= 0 || !node_.share_sessions.may_wait();
    if (is_last_look || has_enough()) {
      co_await acquire_from_candidates();
      if (is_last_look || must_respond_ || record_count_ > 0 || *is_cancelled_) break;
      // The reads found nothing to deliver, and anything may have changed meanwhile.
      if (lacks_memory_) {
        co_await session_->signal.wait(kShareMemoryRetry, false);
      } else {
        co_await yield_to(node_.lane.loop());
      }
    } else {
      candidates_.clear();
      co_await session_->signal.wait(left, limits_.bytes_min <= 1 && limits_.records_max > 0);
    }
  }
  finish();
}

void ShareFetchRun::survey() {
  const auto image = node_.metadata.image();
  candidates_.clear();
  bool has_usable = false;
  for (auto& [id, entry] : session_->partitions) {
    if (!entry.is_fetched) continue;
    const ErrorCode error = survey_partition(*image, id, entry);
    has_usable = has_usable || error == ErrorCode::kNone;
    if (error == ErrorCode::kNone) {
      if (const auto earlier = results_.find(id); earlier != results_.end()) earlier->second.error = error;
      continue;
    }
    results_[id].error = error;
    entry.watcher.unlink();  // so that it is not woken in place of a session that can take the records
    // Only a new leader is urgent. Responding at once to an error that lasts would make the client spin.
    must_respond_ = must_respond_ || error == ErrorCode::kNotLeaderOrFollower;
  }
  must_respond_ = must_respond_ || !has_usable;
  if (!candidates_.empty())
    std::ranges::rotate(
        candidates_, candidates_.begin() + static_cast<std::ptrdiff_t>(session_->fetch_count++ % candidates_.size()));
}

ErrorCode ShareFetchRun::survey_partition(const MetadataImage& image, const ConsumedPartition& id,
                                          ShareSession::Entry& entry) {
  const LocatedPartition located = locate_partition(node_, image, permissions_, id);
  if (entry.partition != nullptr && (entry.partition->has_ended() || located.error == ErrorCode::kUnknownTopicId)) {
    const ErrorCode reason = std::exchange(entry.partition, nullptr)->end_reason();
    if (located.error == ErrorCode::kNone && reason != ErrorCode::kFencedStateEpoch) return reason;
  }
  if (located.error != ErrorCode::kNone) return located.error;
  if (entry.partition == nullptr) {
    node_.share_sessions.attach(*session_, id, entry, *located.source);
    has_attached_ = true;
  }
  if (entry.partition->has_ended()) return std::exchange(entry.partition, nullptr)->end_reason();  // its load failed
  if (!entry.watcher.is_linked()) entry.partition->watch(entry.watcher);
  if (entry.partition->can_acquire()) candidates_.push_back({id, entry.partition, located.topic->settings});
  return ErrorCode::kNone;
}

bool ShareFetchRun::has_enough() const {
  if (candidates_.empty() || limits_.records_max <= 0) return false;
  if (limits_.bytes_min <= 1) return true;
  std::size_t bytes = 0;
  for (const Candidate& candidate : candidates_) bytes += candidate.partition->acquirable_bytes();
  return std::cmp_greater_equal(bytes, limits_.bytes_min);
}

boost::asio::awaitable<void> ShareFetchRun::acquire_from_candidates() {
  const auto bytes_max = static_cast<std::size_t>(std::max<std::int64_t>(1, limits_.bytes_max));
  for (const Candidate& candidate : candidates_) {
    if (record_count_ >= limits_.records_max || read_bytes_ >= bytes_max || *is_cancelled_) break;
    // Kafka responds as soon as one new partition has loaded, and librdkafka's tests rely on that.
    if (has_attached_ && record_count_ > 0) break;
    if (!candidate.partition->can_acquire()) continue;
    SharePartition::Fetch fetch;
    fetch.bytes_max = node_.fetch_bytes.take_up_to(std::min(bytes_max - read_bytes_, kShareReadBytesMax));
    lacks_memory_ = fetch.bytes_max == 0;
    if (lacks_memory_) break;
    memory_.add(fetch.bytes_max);
    fetch.acquire = {
        session_->holder, {}, limits_.records_max - record_count_, limits_.is_record_limit_exact, limits_.range_size};
    fetch.view = candidate.settings->view ? &*candidate.settings->view : nullptr;
    fetch.is_cancelled = is_cancelled_.get();
    fetch.allows_oversized_batch = read_bytes_ == 0;
    SharePartition::Delivery delivery = co_await candidate.partition->acquire(fetch);
    count(candidate, delivery);
    memory_.become(read_bytes_);
    must_respond_ = must_respond_ || delivery.error.failed();
    if (!delivery.error && delivery.ranges.empty()) continue;
    SharedPartitionResult& result = results_[candidate.id];
    result.error = to_kafka(delivery.error);
    result.batches = std::move(delivery.batches);
    result.ranges = std::move(delivery.ranges);
  }
}

void ShareFetchRun::count(const Candidate& candidate, const SharePartition::Delivery& delivery) {
  read_bytes_ += delivery.batches.size();
  for (const AcquiredRange& range : delivery.ranges) record_count_ += range.last - range.first + 1;
  node_.registry.counters().bytes_out += delivery.batches.size();
  if (Partition* const source = candidate.partition->source()) source->counters().bytes_out += delivery.batches.size();
}

void ShareFetchRun::finish() {
  for (auto& [id, entry] : session_->partitions) {
    // This session may have been woken for records that it did not take.
    if (entry.partition != nullptr) entry.partition->offer();
    if (!entry.is_fetched) continue;
    if (entry.is_unreported) results_.try_emplace(id);
    const auto result = results_.find(id);
    entry.is_unreported = result != results_.end() && result->second.error != ErrorCode::kNone;
  }
}

}  // namespace braid::broker
