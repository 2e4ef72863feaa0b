#include "broker/api/share/share_fetch_run.h"
#include "broker/partition/hosted_store.h"

#include <algorithm>

#include "broker/api/data/fetch_memory.h"
#include "broker/api/error_map.h"
#include "broker/indexing/view_read.h"
#include "broker/partition/read/remote_turns.h"
#include "broker/partition/read/tier_status.h"
#include "broker/partition/read/visible_reader.h"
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
        wait_for_memory();
        co_await session_->signal.wait(limits_.deadline - node_.clock.now(), false);
      } else {
        co_await yield_to(node_.lane.loop());
      }
    } else {
      candidates_.clear();
      granted_.reset();
      co_await session_->signal.wait(left, limits_.bytes_min <= 1 && limits_.records_max > 0);
    }
  }
  finish();
}

void ShareFetchRun::wait_for_memory() {
  if (queued_ != nullptr) return;
  queued_ = std::make_shared<ShareFetchRun*>(this);
  const auto resume = [weak = std::weak_ptr(queued_)](ByteShare granted) {
    const auto queued = weak.lock();
    if (!queued) return;
    ShareFetchRun& self = **queued;
    self.queued_.reset();
    self.granted_ = std::move(granted);  // returning it would send this fetch to the back of the queue
    self.session_->signal.wake();
  };
  if (!queue_for_fetch_memory(node_, resume)) queued_.reset();
}

void ShareFetchRun::survey() {
  const auto image = node_.metadata.image();
  candidates_.clear();
  session_->recheck_next_partitions();
  ConsumedPartitions& active = session_->active;
  bool has_usable = active.size() < session_->partitions.size();
  std::size_t attached_count = 0;
  for (auto next = active.begin(); next != active.end();) {
    if (attached_count == kSharePartitionsAttachedAtOnceMax) {
      must_respond_ = true;  // the client's next fetch continues with the rest
      break;
    }
    const ConsumedPartition id = *next++;
    ShareSession::Entry& entry = session_->partitions.at(id);
    if (!entry.is_fetched) continue;
    const std::size_t candidates_before = candidates_.size();
    const bool was_attached = entry.partition != nullptr;
    const ErrorCode error = survey_partition(*image, id, entry);
    if (!was_attached && entry.partition != nullptr) ++attached_count;
    has_usable = has_usable || error == ErrorCode::kNone;
    if (error == ErrorCode::kNone) {
      if (candidates_.size() == candidates_before && !entry.is_unreported) active.erase(id);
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

std::size_t ShareFetchRun::bytes_left() const {
  const auto bytes_max = static_cast<std::size_t>(std::max<std::int64_t>(1, limits_.bytes_max));
  return bytes_max - std::min(bytes_max, read_bytes_);
}

boost::asio::awaitable<void> ShareFetchRun::acquire_from_candidates() {
  if (!std::exchange(has_looked_, true) && limits_.records_max > 0 && node_.share_sessions.may_wait()) {
    RemoteTurns turns(node_.registry);
    for (const Candidate& each : candidates_) {
      const Partition& source = *each.partition->source();
      if (lookup_may_wait(source.settings()))
        turns.consider(source, each.partition->plan_read(limits_.records_max, each.settings->view.has_value()).request);
    }
    if (!turns.empty()) co_await turns.wait();
  }
  lacks_memory_ = false;
  std::span<const Candidate> rest = candidates_;
  while (!lacks_memory_ && !*is_cancelled_ && bytes_left() > 0) {
    std::vector<Candidate> round = plan_round(rest);
    if (round.empty()) break;
    co_await acquire_round(std::move(round));
  }
}

std::vector<ShareFetchRun::Candidate> ShareFetchRun::plan_round(std::span<const Candidate>& rest) const {
  std::vector<Candidate> round;
  for (std::int64_t wanted = limits_.records_max - record_count_; wanted > 0 && !rest.empty(); rest = rest.subspan(1)) {
    // Kafka responds as soon as one new partition has loaded, and librdkafka's tests rely on that.
    if (has_attached_ && (record_count_ > 0 || !round.empty())) break;
    if (!rest.front().partition->can_acquire()) continue;
    Candidate& candidate = round.emplace_back(rest.front());
    candidate.plan = candidate.partition->plan_read(wanted, candidate.settings->view.has_value());
    wanted -= candidate.plan.record_count;
  }
  return round;
}

boost::asio::awaitable<void> ShareFetchRun::acquire_round(std::vector<Candidate> round) {
  VisibleReader reader(node_.registry);
  reader.allow_large_first_batches();
  std::vector<HostedStore*> stores;
  for (const Candidate& each : round) {
    const Partition& source = *each.partition->source();
    stores.push_back(&source.store());
    const std::size_t index = reader.add(source, each.plan.request, each.plan.isolation);
    // The isolation level of a view only selects the form of its skip markers, which are never delivered.
    if (const auto& view = each.settings->view)
      reader.filter(index, view_read(node_.indexer, *view, source, Isolation::kReadUncommitted));
  }
  if (reader.expected_bytes() >= kShareMappedBytesMin) reader.allow_mappings(node_.mapped_reads);
  ByteShare share = std::move(granted_);
  const std::size_t wanted = std::min(bytes_left(), round.size() * kShareReadBytesMax);
  lacks_memory_ = !take_fetch_memory(node_.fetch_bytes, wanted, reader.expected_bytes(), share);
  if (lacks_memory_) co_return;
  const std::size_t bytes_max = std::min(bytes_left(), share.bytes());
  for (const Candidate& each : round) each.partition->begin_read();
  co_await reader.read(bytes_max);

  std::vector<ShareRead> reads;
  reads.reserve(round.size());
  for (const Candidate& each : round) reads.emplace_back(each.plan.request, std::move(reader.outcome(reads.size())));
  co_await scan_share_reads(reads, stores);
  // Only the first batch of the whole response may exceed the limit.
  const bool fits = read_bytes_ == 0 || reader.read_bytes() <= bytes_max;
  for (std::size_t index = 0; index < round.size(); ++index) acquire(round[index], reads[index], fits);
}

void ShareFetchRun::acquire(const Candidate& candidate, ShareRead& read, bool fits) {
  const std::int64_t wanted = fits && !*is_cancelled_ ? limits_.records_max - record_count_ : 0;
  SharePartition::Delivery delivery = candidate.partition->acquire(
      read, {session_->holder, {}, wanted, limits_.is_record_limit_exact, limits_.range_size});
  must_respond_ = must_respond_ || delivery.error.failed();
  if (!delivery.error && delivery.ranges.empty()) return;
  const std::size_t bytes = delivery.batches.bytes();
  read_bytes_ += bytes;
  memory_.become(memory_.bytes() + delivery.batches.memory_bytes());
  for (const AcquiredRange& range : delivery.ranges) record_count_ += range.last - range.first + 1;
  node_.registry.counters().bytes_out += bytes;
  if (Partition* const source = candidate.partition->source()) source->counters().bytes_out += bytes;
  SharedPartitionResult& result = results_[candidate.id];
  result.error = to_kafka(delivery.error);
  result.batches = std::move(delivery.batches);
  result.ranges = std::move(delivery.ranges);
}

void ShareFetchRun::finish() {
  for (const ConsumedPartition& id : session_->active) {
    ShareSession::Entry& entry = session_->partitions.at(id);
    // This session may have been woken for records that it did not take.
    if (entry.partition != nullptr) entry.partition->offer();
    if (!entry.is_fetched) continue;
    if (entry.is_unreported) results_.try_emplace(id);
    const auto result = results_.find(id);
    entry.is_unreported = result != results_.end() && result->second.error != ErrorCode::kNone;
  }
}

}  // namespace braid::broker
