#include "broker/api/data/fetch_pass.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "broker/api/data/fetch_memory.h"
#include "broker/api/data/fetch_validator.h"
#include "broker/api/error_map.h"
#include "broker/indexing/view_read.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/limits.h"
#include "broker/runtime/wake.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

/// A step takes about a millisecond of the lane.
constexpr std::size_t kPartitionsPerPlanStep = 512;
/// With fewer reads, a pass validates all partitions that have news, so that the client learns of every change at once.
constexpr std::size_t kPlannedReadsMin = 4096;
/// Encoding a response is one step, which takes about 10 ms for this many partitions. Smaller responses would slow
/// down the clients, which visit all their partitions for each request.
constexpr std::size_t kWindowsMax = 4096;
/// A smaller session gets a portion of each partition, wherever in the log they are.
constexpr std::size_t kBacklogSessionPartitionsMin = 32;

}  // namespace

FetchPass::FetchPass(Node& node, const FetchParams& params, const FetchContext& context)
    : node_(node),
      params_(params),
      session_(*context.session),
      scheduler_(ClientScheduler::of(node.lane.loop())),
      account_(WorkScope::current_account()),
      is_full_fetch_(context.is_full),
      may_shorten_(params.min_bytes <= params.max_bytes / 2),
      reader_(node.registry) {
  reader_.allow_mappings(node.mapped_reads);
  if (params.defers_empty_batches) reader_.skip_empty_batches();
  if (params.connection_loop != nullptr) reader_.copy_on(*params.connection_loop);
}

void FetchPass::begin(ByteShare granted) {
  protocol::check(results_.empty(), "the previous pass of a fetch has ended");
  memory_ = std::move(granted);
  number_ = session_.begin_pass();
  if (!may_shorten_) dissolve_backlog();
  next_news_ = session_.news().begin();
  leaves_news_ = begins_with_backlog_ = has_remote_reads_ = is_shrunk_ = is_read_ = ends_with_segment_ = false;
  windows_.reset();
  next_window_ = 0;
  if (is_full_fetch_) results_.reserve(session_.size());
  changes_ = {};
  session_.on_news = [this](std::size_t appended_bytes) {
    changes_.appended_bytes += appended_bytes;
    if (appended_bytes == 0) changes_.has_other = true;
  };
}

// Between steps, other work only appends to the news, so the iterator stays valid.
bool FetchPass::plan_step() {
  const FetchValidator validator(node_, params_, session_);
  std::size_t left = kPartitionsPerPlanStep;
  for (; !windows_ && next_news_ != session_.news().end() && !leaves_news_; --left) {
    if (left == 0) return false;
    plan_news(validator, *next_news_++);
    leaves_news_ = has_planned_enough();
  }
  if (!windows_) select_windows();
  for (; next_window_ < windows_->size(); --left) {
    if (left == 0) return false;
    plan_window(validator, (*windows_)[next_window_++]);
  }
  // Whichever is read first may take the whole response, or exceed it with one large batch. So they take turns. Without
  // a session, the client rotates its partitions.
  if (session_.id() != 0 ? number_ % 2 == 1 : begins_with_backlog_) reader_.begin_with(first_window_read_);
  return true;
}

/// An incremental response need not list every partition, and those that are left come first in the next one.
bool FetchPass::has_planned_enough() const {
  return may_shorten_ && !is_full_fetch_ && !has_remote_reads_ && reader_.size() >= kPlannedReadsMin &&
         reader_.expected_bytes() >=
             std::min(params_.max_bytes, std::max(kFetchResponseBytesPreferred, params_.min_bytes));
}

void FetchPass::plan_news(const FetchValidator& validator, FetchedPartition& entry) {
  if (entry.validated_in == number_) return;  // it has left the backlog during this pass
  if (is_continued(entry) && defer_if_sparse(entry)) return;
  entry.validated_in = number_;
  entry.result_index = results_.size();
  FetchResult& result = results_.emplace_back(validator.validate(entry));
  if (!wants_records(result)) return;
  result.has_more = true;
  if (!defer_if_sparse(entry)) plan_read(result);
}

/// Whether the previous response has brought the client up to date, so that validation can wait for the next read.
bool FetchPass::is_continued(const FetchedPartition& entry) const {
  const Partition* const partition = entry.partition();
  return !is_full_fetch_ && entry.validated_in + 1 == number_ && entry.told_high_watermark >= 0 &&
         !session_.backlog().empty() && partition != nullptr && partition->is_leader() &&
         partition->check_leader_epoch(std::max(entry.position.leader_epoch, -1)).has_value();
}

bool FetchPass::defer_if_sparse(FetchedPartition& entry) {
  if (!may_shorten_ || session_.size() < kBacklogSessionPartitionsMin || entry.view_settings) return false;
  const Partition& partition = *entry.partition();
  const auto placement = partition.store().estimate_placement(partition, entry.position.from);
  if (!placement || !FetchBacklog::is_sparse(*placement)) return false;
  session_.defer(entry, *placement);
  begins_with_backlog_ = begins_with_backlog_ || reader_.empty();
  return true;
}

// Without a session each request lists all partitions again, so a response should serve many of them.
void FetchPass::select_windows() {
  first_window_read_ = reader_.size();
  windows_.emplace();
  if (session_.backlog().empty()) return;
  const bool has_session = session_.id() != 0;
  const std::size_t bytes_min = 2 * params_.min_bytes;  // the sizes of windows are estimates
  const std::size_t preferred = std::max(kFetchResponseBytesPreferred, bytes_min);
  const std::size_t bytes = has_session ? std::min(params_.max_bytes, preferred) : params_.max_bytes;
  const std::size_t others_bytes = std::min(reader_.expected_bytes(), bytes / 2);
  windows_ = session_.backlog().select({.bytes = bytes - others_bytes,
                                        .partitions = has_session ? kWindowsMax : session_.size(),
                                        .bytes_min = bytes_min - std::min(bytes_min, others_bytes)});
  if (!is_full_fetch_) results_.reserve(results_.size() + windows_->size());
  reader_.reserve(reader_.size() + windows_->size());
}

/// Lets the next pass read the partitions of the backlog like any others.
void FetchPass::dissolve_backlog() {
  while (!session_.backlog().empty()) {
    for (const FetchBacklog::Window& window : session_.backlog().select({kFetchResponseBytesPreferred, kWindowsMax}))
      session_.add_news(static_cast<FetchedPartition&>(*window.entry));
  }
}

void FetchPass::plan_window(const FetchValidator& validator, const FetchBacklog::Window& window) {
  auto& entry = static_cast<FetchedPartition&>(*window.entry);
  if (std::exchange(entry.validated_in, number_) != number_) {
    entry.result_index = results_.size();
    results_.emplace_back();
  }
  // An earlier result is replaced, because a read must be planned in the step that has validated it.
  FetchResult& result = results_[entry.result_index] = validator.validate(entry);
  if (!wants_records(result)) return;
  result.has_more = true;
  result.is_windowed = true;
  storage::ReadRequest request = read_request(result);
  request.position_end = window.end;
  result.read_index = reader_.add_window(*entry.partition(), request, params_.isolation, window.expected_bytes);
}

bool FetchPass::wants_records(const FetchResult& result) const {
  return !result.is_urgent() && !result.has_more &&
         result.next_offset() < visible_end(*result.entry->partition(), params_.isolation);
}

void FetchPass::plan_read(FetchResult& result) {
  Partition& partition = *result.entry->partition();
  has_remote_reads_ = has_remote_reads_ || !can_prefetch(partition, result.next_offset());
  result.read_index = reader_.add(partition, read_request(result), params_.isolation);
  if (const auto& settings = result.entry->view_settings)
    reader_.filter(*result.read_index, view_read(node_.indexer, *settings->view, partition, params_.isolation));
}

/// Returns the read that follows the records which the result already has.
storage::ReadRequest FetchPass::read_request(const FetchResult& result) const {
  return {result.next_offset(), visible_end(*result.entry->partition(), params_.isolation),
          static_cast<std::size_t>(std::max(0, result.entry->position.bytes_max))};
}

RemoteTurns FetchPass::overdue_remote_reads() const {
  RemoteTurns turns(node_.registry);
  for (const FetchResult& result : results_)
    if (result.read_index && !result.is_windowed && result.entry->partition() != nullptr)
      turns.consider(*result.entry->partition(), read_request(result));
  return turns;
}

boost::asio::awaitable<void> FetchPass::read() {
  Wake done(node_.lane.loop());
  read([&done] { done.now(); });
  co_await done.wait();
}

bool FetchPass::reserve_memory() {
  std::size_t wanted = std::min(params_.max_bytes, reader_.requested_bytes());
  // Smaller responses are faster, but without a session each further request would list all partitions again.
  if (session_.id() != 0 && may_shorten_) {
    const std::size_t shrunk = reader_.shrink(wanted, static_cast<std::int64_t>(params_.min_bytes));
    is_shrunk_ = std::exchange(wanted, shrunk) > shrunk;
  }
  const bool has_memory = take_fetch_memory(node_.fetch_bytes, wanted, reader_.expected_bytes(), memory_);
  reserved_bytes_ = memory_.bytes();
  return has_memory;
}

std::size_t FetchPass::read_limit() const { return std::min(reserved_bytes_, params_.max_bytes); }

void FetchPass::collect_outcomes() {
  is_read_ = !lacks_memory_;
  for (FetchResult& result : results_) {
    if (!result.read_index) continue;
    VisibleReader::Outcome& outcome = reader_.outcome(*result.read_index);
    result.error = to_kafka(outcome.error);
    result.batches = std::move(outcome.batches);
    result.has_more = outcome.has_more;
    ends_with_segment_ = ends_with_segment_ || outcome.ends_with_segment;
    result.is_stale = outcome.stale;
    result.aborted_transactions = outcome.aborted;
  }
  memory_.become(reader_.memory_bytes());
}

bool FetchPass::has_deferred_batches() const {
  return params_.defers_empty_batches && results_.size() == 1 && results_.front().batches.is_only_headers;
}

void FetchPass::drop_deferred_batches() {
  if (!has_deferred_batches()) return;
  FetchResult& result = results_.front();
  result.batches = {};
  result.aborted_transactions.clear();
  result.has_more = true;
}

/// Whether the broker's own choice may have kept the response below min_bytes. The pass is then repeated in full.
bool FetchPass::falls_short() const {
  if (!is_read_ || read_bytes() >= params_.min_bytes) return false;
  const auto is_cut = [](const FetchResult& result) { return result.has_records() && result.has_more; };
  return leaves_news_ || !windows_->empty() || (is_shrunk_ && std::ranges::any_of(results_, is_cut)) ||
         (ends_with_segment_ && !reader_.joins_segments());
}

bool FetchPass::is_satisfied() const {
  if (has_deferred_batches()) return false;
  const bool has_enough = reader_.must_respond() || reader_.available_bytes() >= params_.min_bytes;
  return (has_enough && !lacks_memory_ && !falls_short()) || session_.empty() ||
         std::ranges::any_of(results_, &FetchResult::is_urgent);
}

std::size_t FetchPass::missing_bytes() const {
  if (changes_.has_other || falls_short() || std::ranges::any_of(results_, &FetchResult::is_stale)) return 0;
  // A wait for remote records may outlast max_wait_ms, but only until the first local record arrives.
  const bool wants_any = awaits_remote() || reader_.available_bytes() >= params_.min_bytes;
  const std::size_t wanted = wants_any ? 1 : params_.min_bytes - reader_.available_bytes();
  return wanted - std::min(wanted, changes_.appended_bytes);
}

void FetchPass::commit(Reply& reply) {
  session_.on_news = nullptr;
  for (const FetchResult& result : results_) {
    update_metrics(result);
    update_session(result);
  }
  if (reader_.mapped_bytes() >= kFetchPrefetchAfterBytes && reply.throttle_ms == 0) prefetch_next_response();
  attach_batches(node_, reply, results_);
  reply.share = std::move(memory_);
  results_.clear();
}

void FetchPass::discard() {
  session_.on_news = nullptr;
  if (falls_short()) {
    may_shorten_ = false;
    if (ends_with_segment_) reader_.join_segments(params_.min_bytes);
  }
  // Later passes skip the partitions on which the client is up to date, so thousands of idle ones cost nothing.
  for (const FetchResult& result : results_) {
    // The response must list what this pass has found, also for the partitions in the backlog.
    if (is_full_fetch_) {
      session_.to_the_end(*result.entry);  // in the order of the request
    } else if (result.has_update()) {
      session_.add_news(*result.entry);
    } else {
      update_session(result);
    }
  }
  results_.clear();
  reader_.clear();
  memory_.reset();
}

/// Returns whether the partition has changed since it was validated.
bool FetchPass::is_outdated(const FetchResult& result) const {
  if (changes_.appended_bytes == 0 && !changes_.has_other) return false;
  const Partition* const partition = result.entry->partition();
  return partition == nullptr || !partition->is_leader() ||
         partition->high_watermark().value != result.high_watermark ||
         partition->log_start().value != result.log_start_offset;
}

void FetchPass::update_session(const FetchResult& result) {
  FetchedPartition& entry = *result.entry;
  entry.told_high_watermark = result.high_watermark;
  entry.told_start = result.log_start_offset;
  if (result.has_records() || result.is_urgent()) {
    session_.to_the_end(entry);  // The other partitions come first in the next response, so that none starves.
  } else if (!result.has_more && !result.is_stale && !is_outdated(result)) {
    session_.no_news(entry);
  } else if (result.is_windowed && (!result.has_more || result.is_stale)) {
    session_.add_news(entry);  // Its place in the backlog no longer holds.
  }
}

void FetchPass::update_metrics(const FetchResult& result) const {
  const auto add_to = [&](TopicCounters& counters) {
    ++counters.fetch_requests;
    counters.bytes_out += result.batches.bytes();
    if (result.error != protocol::ErrorCode::kNone) ++counters.failed_fetch_requests;
  };
  add_to(node_.registry.counters());
  if (Partition* const partition = result.entry->partition()) add_to(partition->counters());
}

// Without a session, no fetch adopts the prefetched batches, but the next one finds them loaded and verified.
void FetchPass::prefetch_next_response() {
  const auto is_lagging = [](const FetchResult& result) {
    const Partition* const partition = result.entry->partition();
    return result.read_index && !result.is_windowed && result.has_more && !result.is_urgent() &&
           !result.entry->view_settings && partition != nullptr && can_prefetch(*partition, result.next_offset());
  };
  // A quarter of the fetch memory is left for records that clients have asked for.
  ByteBudget& budget = node_.fetch_bytes;
  const std::size_t bytes = read_limit();
  const bool has_memory = budget.used_bytes() + bytes <= budget.limit_bytes() - budget.limit_bytes() / 4;
  if (!has_memory || std::ranges::none_of(results_, is_lagging) || !budget.try_take(bytes)) return;

  const auto prefetch = std::make_shared<FetchPrefetch>(node_.registry, node_.mapped_reads, ByteShare(budget, bytes));
  VisibleReader& reader = prefetch->reader();
  // The reads are in the order that update_session() has given the partitions. The fetch that adopts the batches lists
  // their aborted transactions itself.
  for (const bool was_served : {false, true}) {
    for (const FetchResult& result : results_)
      if (is_lagging(result) && result.has_records() == was_served)
        reader.add(*result.entry->partition(), read_request(result), Isolation::kReadUncommitted);
  }
  if (session_.id() != 0) {
    reader.shrink(std::min(params_.max_bytes, reader.requested_bytes()), static_cast<std::int64_t>(params_.min_bytes));
    session_.prefetch = prefetch;
  }
  prefetch->start();
}

}  // namespace braid::broker
