#include "broker/api/data/fetch_run.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/api/data/fetch_memory.h"
#include "broker/api/data/routing.h"
#include "broker/api/error_map.h"
#include "broker/indexing/view_read.h"
#include "broker/limits.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/partition/limits.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/read/fetch_prefetch.h"
#include "broker/partition/read/mapped_reads.h"
#include "broker/partition/read/offset_lookup.h"
#include "broker/partition/read/tier_status.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchResponse;
using protocol::RecycledVector;

constexpr std::int16_t kStorageErrorFrom = 6;
constexpr std::int16_t kFollowerReadsFrom = 11;
constexpr std::int16_t kLeaderHintsFrom = 16;

}  // namespace

FetchRun::FetchRun(Node& serving, FetchClient client, std::shared_ptr<FetchSession> session, bool complete,
                   const FetchLimits& limits)
    : node_(serving),
      scheduler_(ClientScheduler::of(serving.lane.loop())),
      account_(WorkScope::current_account()),
      head_(client.head),
      promise_(std::move(client.promise)),
      address_(client.address),
      permissions_(client.facts.permissions),
      quota_(std::move(client.quota)),
      is_replica_(client.is_replica),
      rack_(client.rack),
      session_(std::move(session)),
      complete_(complete),
      limits_(limits),
      arrived_at_(serving.clock.now()),
      reader_(serving.registry),
      timer_(serving.lane.loop()) {
  reader_.allow_mappings(serving.mapped_reads);
  if (promise_.loop() != nullptr) reader_.copy_on(*promise_.loop());
}

void FetchRun::start() {
  session_->busy = true;
  look();
}

void FetchRun::look() {
  const std::shared_ptr<FetchPrefetch> prefetch = std::exchange(session_->prefetch, nullptr);
  for (FetchedPartition& partition : session_->news()) found_.push_back(look_at(partition));
  if (!std::exchange(has_looked_, true) && waits_for_turns()) return;
  changed_during_read_ = false;
  missing_bytes_ = limits_.bytes_min;
  short_of_memory_ = !reader_.empty() && !take_share();
  if (reader_.empty() || short_of_memory_) return decide();
  session_->on_news = [this](std::size_t bytes) {
    changed_during_read_ = true;
    // A change other than an append always needs another look.
    missing_bytes_ = bytes == 0 ? 0 : missing_bytes_ - static_cast<std::int64_t>(bytes);
  };
  if (prefetch == nullptr || !reader_.begins_like(prefetch->reader())) return read();
  prefetch->when_finished([self = shared_from_this()](VisibleReader& prefetched) {
    const WorkScope scope(self->scheduler_, self->account_);
    self->reader_.adopt(prefetched, self->read_limit());
    self->read();
  });
}

bool FetchRun::waits_for_turns() {
  RemoteTurns turns(node_.registry);
  for (const Found& found : found_)
    if (found.read) turns.consider(*found.of->partition(), request_of(found, found.of->position.from));
  if (turns.empty() || !node_.fetch_sessions.may_wait()) return false;
  forget_found();
  spawn_for_client(node_.lane.loop(), look_after(shared_from_this(), std::move(turns)));
  return true;
}

boost::asio::awaitable<void> FetchRun::look_after(std::shared_ptr<FetchRun> self, RemoteTurns turns) {
  co_await turns.wait();
  self->look();
}

std::size_t FetchRun::read_limit() const {
  return std::min(share_.bytes(), static_cast<std::size_t>(limits_.bytes_max));
}

void FetchRun::read() {
  reader_.read(read_limit(), [self = shared_from_this()] {
    const WorkScope scope(self->scheduler_, self->account_);
    self->decide();
  });
}

storage::ReadRequest FetchRun::request_of(const Found& found, storage::Offset from) const {
  return {from, visible_end(*found.of->partition(), limits_.isolation),
          static_cast<std::size_t>(std::max(0, found.of->position.bytes_max))};
}

void FetchRun::resolve(FetchedPartition& partition) const {
  if (partition.view_settings) partition.detach();  // the view may have been altered or deleted
  if (partition.partition() != nullptr) return;
  const FetchKey& key = partition.key();
  const auto image = node_.metadata.image();
  const TopicImage* const topic = session_->by_id() ? image->find(key.topic) : image->find(key.name);
  if (topic == nullptr) return;  // the registry may have it, for the broker alone
  if (topic->settings->view) partition.view_settings = topic->settings;
  if (Partition* const found = node_.registry.find(image->stored_topic(*topic).id, key.partition))
    partition.attach(*found);
}

// Every look is authorized, so a revoked ACL also stops a session that is already open. A view has its own ACLs.
bool FetchRun::authorize(FetchedPartition& fetched) const {
  if (permissions_.unrestricted()) return true;
  if (is_replica_) return permissions_.authorize(AclOperation::kClusterAction, kClusterResource);
  if (!session_->by_id()) return permissions_.authorize(AclOperation::kRead, topic_resource(fetched.key().name));
  const auto image = node_.metadata.image();
  const TopicImage* const topic = image->find(fetched.key().topic);
  if (topic == nullptr) fetched.detach();  // it is reported as unknown, even while its partitions are being removed
  return topic == nullptr || permissions_.authorize(AclOperation::kRead, topic_resource(topic->name));
}

FetchRun::Found FetchRun::look_at(FetchedPartition& of) {
  Found found;
  found.of = &of;
  if (!authorize(of)) {
    of.detach();
    found.error = ErrorCode::kTopicAuthorizationFailed;
    return found;
  }
  resolve(of);
  Partition* const partition = of.partition();
  if (partition == nullptr) {
    found.error = why_missing(of.key());
    return found;
  }
  found.start = partition->log_start().value;
  found.error = check(of, found);
  if (found.error != ErrorCode::kNone) return found;
  found.high_watermark = partition->high_watermark().value;
  found.last_stable = visible_end(*partition, Isolation::kReadCommitted).value;
  const storage::ReadRequest request = request_of(found, of.position.from);
  if (!found.ends_waiting() && !found.held_back && request.from < request.end)
    found.read = reader_.add(*partition, request, limits_.isolation);
  if (found.read && of.view_settings)
    reader_.filter(*found.read, view_read(node_.indexer, *of.view_settings->view, *partition, limits_.isolation));
  return found;
}

ErrorCode FetchRun::why_missing(const FetchKey& key) const {
  const auto image = node_.metadata.image();
  const TopicImage* const topic = session_->by_id() ? image->find(key.topic) : image->find(key.name);
  if (topic == nullptr) return session_->by_id() ? ErrorCode::kUnknownTopicId : ErrorCode::kUnknownTopicOrPartition;
  return to_kafka(find_replica(node_.registry, &image->stored_topic(*topic), key.partition).error());
}

ErrorCode FetchRun::check(const FetchedPartition& of, Found& found) const {
  const Partition& partition = *of.partition();
  const std::int32_t known = std::max(of.position.leader_epoch, -1);  // any negative one is none, here alone
  if (const auto checked = partition.check_leader_epoch(known); checked.has_error()) return to_kafka(checked.error());
  // The consumer may have read further from a new leader. OFFSET_OUT_OF_RANGE would make it reset its offset.
  if (of.position.from > partition.high_watermark() && node_.metadata.applied().may_be_fenced(node_.clock.now()))
    return ErrorCode::kNotLeaderOrFollower;
  const ErrorCode error = check_position(of, found);
  const bool is_readable = error == ErrorCode::kNone && found.diverging.epoch < 0;
  if (partition.is_leader()) {
    if (is_readable && !is_replica_ && !rack_.empty())
      found.preferred_replica =
          preferred_read_replica(*node_.metadata.image(), partition, of.position.from, rack_, address_.listener);
    return error;
  }
  found.diverging = {};
  const bool serves = is_readable && !is_replica_ && head_.version >= kFollowerReadsFrom &&
                      is_in_sync(*node_.metadata.image(), partition);
  return serves ? ErrorCode::kNone : ErrorCode::kNotLeaderOrFollower;
}

ErrorCode FetchRun::check_position(const FetchedPartition& of, Found& found) const {
  const FetchPosition& asked = of.position;
  if (asked.from.value < found.start) return ErrorCode::kOffsetOutOfRange;
  if (asked.last_fetched_epoch >= 0) {
    const auto end = find_epoch_end(node_.registry, *of.partition(), asked.last_fetched_epoch);
    found.held_back = end.error() == PartitionErrc::remote_pending;
    if (end.has_error()) return found.held_back ? ErrorCode::kNone : to_kafka(end.error());
    if (end->end_offset < 0) return ErrorCode::kOffsetOutOfRange;
    if (end->epoch < asked.last_fetched_epoch || end->end_offset < asked.from.value) {
      found.diverging = {end->epoch, end->end_offset};
      return ErrorCode::kNone;  // even beyond our end: it is told where to go on from
    }
  }
  return asked.from > of.partition()->view().end ? ErrorCode::kOffsetOutOfRange : ErrorCode::kNone;
}

bool FetchRun::take_share() {
  std::size_t wanted = std::min(static_cast<std::size_t>(limits_.bytes_max), reader_.requested_bytes());
  // Without a session, each further request would list all partitions again.
  if (session_->id() != 0) wanted = reader_.shrink(wanted, limits_.bytes_min);
  return take_fetch_memory(node_.fetch_bytes, wanted, share_);
}

void FetchRun::forget_found() {
  found_.clear();
  reader_.clear();
  share_.reset();
}

protocol::Instant FetchRun::deadline() const {
  std::chrono::milliseconds requested(limits_.wait_ms_max);
  if (awaits_remote_) requested = std::max(requested, pending_fetch_wait(node_.registry));
  return arrived_at_ + (short_of_memory_ ? std::max(requested, kFetchMemoryWaitMin) : requested);
}

void FetchRun::decide() {
  session_->on_news = nullptr;
  for (Found& found : found_) {
    if (!found.read) continue;
    VisibleReader::Outcome& outcome = reader_.outcome(*found.read);
    found.error = to_kafka(outcome.error);
    found.batches = std::move(outcome.batches);
    found.held_back = outcome.has_more;
    found.stale = outcome.stale;
    for (const storage::AbortedTransaction& each : outcome.aborted)
      found.aborted.push_back({protocol::ProducerId{each.producer_id}, each.first.value});
  }
  awaits_remote_ = reader_.awaits_remote() && reader_.read_bytes() == 0;
  granted_bytes_ = read_limit();
  share_.become(reader_.memory_bytes());
  if (may_answer()) {
    answer();
  } else {
    wait();
  }
}

bool FetchRun::may_answer() const {
  const bool has_enough =
      reader_.must_respond() || std::cmp_greater_equal(reader_.available_bytes(), limits_.bytes_min);
  return must_answer_ || !node_.fetch_sessions.may_wait() || session_->empty() || (has_enough && !short_of_memory_) ||
         node_.lane.failed() || node_.clock.now() >= deadline() ||
         std::ranges::any_of(found_, [](const Found& found) { return found.ends_waiting(); });
}

void FetchRun::wait() {
  missing_bytes_ -= static_cast<std::int64_t>(reader_.available_bytes());
  // The first local record brings the client's own deadline back.
  if (awaits_remote_) missing_bytes_ = std::min<std::int64_t>(missing_bytes_, changed_during_read_ ? 0 : 1);
  // What was looked at and is as the client knows it is no news any more: thousands of quiet partitions cost nothing
  // from here on.
  for (const Found& found : found_)
    if (found.bytes() == 0 && !found.held_back && !found.stale && !complete_ && !to_be_told(found)) settle(found);
  waiting_ = true;
  node_.fetch_sessions.waits(*this);
  session_->on_news = [this](std::size_t bytes) { got_news(bytes); };
  wake_in_time();
  if ((changed_during_read_ && missing_bytes_ <= 0) || std::ranges::any_of(found_, &Found::stale)) got_news(0);
  if (short_of_memory_) wait_for_memory();
  forget_found();  // it is read again: meanwhile it is in nobody's way
}

void FetchRun::wake_in_time() {
  timer_.expires_at(std::min(deadline(), node_.clock.now() + std::chrono::milliseconds(kFetchClientLookMs)));
  timer_.on_expiry([self = shared_from_this()] {
    self->scheduler_.run(self->account_, [self] {
      if (!self->waiting_) return;
      if (self->node_.clock.now() >= self->deadline() || self->promise_.is_pointless()) return self->end_waiting();
      self->wake_in_time();
    });
  });
}

void FetchRun::wait_for_memory() {
  if (waits_for_memory_) return;
  waits_for_memory_ = queue_for_fetch_memory(node_, [weak = weak_from_this()](ByteShare granted) {
    const auto self = weak.lock();
    if (!self) return;
    self->scheduler_.run(self->account_, [self, share = std::move(granted)]() mutable {
      self->waits_for_memory_ = false;
      if (!self->waiting_) return;
      self->share_ = std::move(share);  // returning it would send this fetch to the back of the queue
      self->stop_waiting();
      self->look();
    });
  });
}

void FetchRun::got_news(std::size_t bytes) {
  missing_bytes_ -= static_cast<std::int64_t>(bytes);
  if ((bytes > 0 && missing_bytes_ > 0) || looks_soon_) return;
  looks_soon_ = true;  // once for all that changes in this turn
  post_to(node_.lane.loop(), [self = shared_from_this()] {
    self->scheduler_.run(self->account_, [self] {
      self->looks_soon_ = false;
      if (!self->waiting_) return;
      self->stop_waiting();
      self->look();
    });
  });
}

void FetchRun::stop_waiting() {
  waiting_ = false;
  WaitingFetch::unlink();
  session_->on_news = nullptr;
  timer_.cancel();
}

void FetchRun::end_waiting() {
  if (!waiting_) return;
  stop_waiting();
  must_answer_ = true;
  look();
}

bool FetchRun::to_be_told(const Found& found) const {
  return complete_ || found.bytes() > 0 || found.ends_waiting() ||
         found.high_watermark != found.of->told_high_watermark || found.start != found.of->told_start;
}

protocol::FetchResponsePartitionData FetchRun::told(const Found& found) const {
  protocol::FetchResponsePartitionData data;
  data.partition_index = found.of->key().partition;
  data.error_code = found.error;
  if (found.error == ErrorCode::kKafkaStorageError && head_.version < kStorageErrorFrom)
    data.error_code = ErrorCode::kNotLeaderOrFollower;
  const bool good = found.error == ErrorCode::kNone;
  data.high_watermark = good ? found.high_watermark : -1;
  data.last_stable_offset = good ? found.last_stable : -1;
  data.aborted_transactions = found.aborted;
  data.log_start_offset = good ? found.start : -1;
  data.diverging_epoch = found.diverging;
  data.preferred_read_replica.value = found.preferred_replica;
  const bool is_there = found.of->partition() != nullptr;  // of what is not, Kafka tells an empty list
  if (is_there && !(good && limits_.isolation == Isolation::kReadCommitted)) data.aborted_transactions = std::nullopt;
  data.records = found.batches.field();
  return data;
}

/// Whether the partition changed while a worker was reading.
bool FetchRun::is_outdated(const Found& found) const {
  if (!changed_during_read_) return false;
  const Partition* const partition = found.of->partition();
  return partition == nullptr || !partition->is_leader() || partition->high_watermark().value != found.high_watermark ||
         partition->log_start().value != found.start;
}

void FetchRun::settle(const Found& found) {
  FetchedPartition& of = *found.of;
  of.told_high_watermark = found.high_watermark;
  of.told_start = found.start;
  if (found.bytes() > 0 || found.ends_waiting()) {
    session_->to_the_end(of);
  } else if (!found.held_back && !found.stale && !is_outdated(found)) {
    session_->no_news(of);
  }
}

void FetchRun::count(const Found& found) const {
  const auto add = [&](TopicCounters& counters) {
    ++counters.fetch_requests;
    counters.bytes_out += found.bytes();
    if (found.error != ErrorCode::kNone) ++counters.failed_fetch_requests;
  };
  add(node_.registry.counters());
  if (Partition* const partition = found.of->partition()) add(partition->counters());
}

void FetchRun::answer() {
  if (std::exchange(answered_, true)) return;
  FetchResponse response;
  response.session_id = session_->id();
  RecycledVector<protocol::FetchResponsePartitionData> partitions;
  RecycledVector<FetchResponse::FetchableTopicResponse> topics;
  RecycledVector<std::size_t> firsts;
  partitions.reserve(found_.size());
  LeaderHints<FetchResponse> hints(node_, address_.listener);
  for (const Found& found : found_) {
    if (!to_be_told(found)) continue;
    const FetchKey& key = found.of->key();
    if (topics.empty() || topics.back().topic_id != key.topic || topics.back().topic != key.name) {
      topics.push_back({key.name, key.topic, {}});
      firsts.push_back(partitions.size());
    }
    partitions.push_back(told(found));
    const bool has_moved =
        found.error == ErrorCode::kFencedLeaderEpoch || found.error == ErrorCode::kNotLeaderOrFollower;
    if (has_moved && head_.version >= kLeaderHintsFrom)
      partitions.back().current_leader = hints.add(key.topic, key.name, key.partition);
  }
  for (std::size_t i = 0; i < topics.size(); ++i) {
    const std::size_t end = i + 1 < topics.size() ? firsts[i + 1] : partitions.size();
    topics[i].partitions = std::span(partitions).subspan(firsts[i], end - firsts[i]);
  }
  response.responses = topics;
  response.node_endpoints = hints.endpoints();
  response.throttle_time_ms = quota_.record(static_cast<double>(reader_.read_bytes()));
  Reply reply = make_reply(head_, response);
  reply.throttle_ms = response.throttle_time_ms;
  for (const Found& found : found_) {
    count(found);
    settle(found);
  }
  if (reader_.mapped_bytes() >= kFetchPrefetchAfterBytes && reply.throttle_ms == 0) prefetch_next();
  attach_batches(node_, reply, found_);
  reply.share = std::move(share_);
  found_.clear();
  session_->busy = false;
  promise_.complete(std::move(reply));
}

// Without a session nobody takes the result, but the next fetch finds its batches loaded and verified. The
// fetch that adopts the batches lists their aborted transactions itself.
void FetchRun::prefetch_next() {
  const auto continues = [](const Found& found) {
    return found.read && found.held_back && !found.ends_waiting() && !found.of->view_settings &&
           found.of->partition() != nullptr && can_prefetch(*found.of->partition(), found.next_offset());
  };
  ByteBudget& budget = node_.fetch_bytes;
  const bool has_memory = budget.used_bytes() + granted_bytes_ <= budget.limit_bytes() - budget.limit_bytes() / 4;
  if (!has_memory || std::ranges::none_of(found_, continues) || !budget.try_take(granted_bytes_)) return;
  const auto prefetch =
      std::make_shared<FetchPrefetch>(node_.registry, node_.mapped_reads, ByteShare(budget, granted_bytes_));
  for (const bool was_served : {false, true}) {  // the order that settle() has given the session
    for (const Found& found : found_)
      if (continues(found) && (found.bytes() > 0) == was_served)
        prefetch->reader().add(*found.of->partition(), request_of(found, found.next_offset()),
                               Isolation::kReadUncommitted);
  }
  if (session_->id() != 0) {
    prefetch->reader().shrink(
        std::min(static_cast<std::size_t>(limits_.bytes_max), prefetch->reader().requested_bytes()), limits_.bytes_min);
    session_->prefetch = prefetch;
  }
  prefetch->start();
}

}  // namespace braid::broker
