#include "broker/partition/read/visible_reader.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <span>
#include <utility>

#include "broker/partition/hosted_store.h"
#include "broker/partition/limits.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/read/disk_reads.h"
#include "broker/partition/read/mapped_reads.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/partition/read/remote_round.h"
#include "broker/partition/remote/remote_state.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/wake.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

std::size_t estimate_bytes(const Partition& partition, const storage::ReadRequest& request) {
  return std::min(request.bytes_max,
                  average_record_bytes(partition) * static_cast<std::size_t>(request.end.value - request.from.value));
}

}  // namespace

std::size_t average_record_bytes(const Partition& partition) {
  const storage::PartitionView view = partition.view();
  const RemotePartition* const remote = view.start == view.end ? partition.remote() : nullptr;
  if (remote != nullptr && remote->has_records())
    return static_cast<std::size_t>(1 + remote->totals.bytes / (remote->end.value - remote->start.value));
  return static_cast<std::size_t>(1 + view.size_bytes / std::max<std::int64_t>(1, view.end.value - view.start.value));
}

/// Packing can move all bytes of a read, so it is done by the thread that has read them.
struct VisibleReader::Packed {
  Packed() = default;
  explicit Packed(storage::ReadBatches found)
      : is_limited(found.limited), batches(FetchedBatches::pack(std::move(found))) {}

  bool is_limited = false;
  FetchedBatches batches;
};

VisibleReader::Read& VisibleReader::append(const Partition& partition, storage::ReadRequest request,
                                           Isolation isolation) {
  request.end = std::min(request.end, std::max(request.from, visible_end(partition, isolation)));
  reads_.push_back({partition.topic().id, partition.place().index, request, isolation, LogVersion::of(partition)});
  totals_.requested_bytes += request.bytes_max;
  totals_.partition_bytes_max = std::max(totals_.partition_bytes_max, request.bytes_max);
  return reads_.back();
}

std::size_t VisibleReader::add(const Partition& partition, storage::ReadRequest request, Isolation isolation) {
  const Read& added = append(partition, request, isolation);
  if (totals_.large_reads < kFetchResponseBytesPreferred / kFetchPortionBytesMin) {
    const std::size_t expected = estimate_bytes(partition, added.request);
    totals_.expected_bytes += expected;
    if (expected > kFetchPortionBytesMin) ++totals_.large_reads;
  }
  return reads_.size() - 1;
}

std::size_t VisibleReader::add_window(const Partition& partition, storage::ReadRequest request, Isolation isolation,
                                      std::size_t expected_bytes) {
  Read& added = append(partition, request, isolation);
  added.window_bytes = std::max<std::size_t>(std::min(expected_bytes, request.bytes_max), 1);
  totals_.expected_bytes += added.window_bytes;
  return reads_.size() - 1;
}

void VisibleReader::begin_with(std::size_t index) {
  if (index == reads_.size()) return;
  std::ranges::rotate(reads_, std::next(reads_.begin(), static_cast<std::ptrdiff_t>(index)));
  first_ = index;
}

// Equal portions keep the partitions at about the same place in a shared log, so that it is read sequentially.
std::size_t VisibleReader::shrink(std::size_t requested, std::int64_t bytes_min) {
  if (std::cmp_greater(bytes_min, kFetchResponseBytesPreferred / 2)) return requested;
  const std::size_t preferred = std::max(kFetchResponseBytesPreferred, totals_.partition_bytes_max);
  if (requested <= preferred) return requested;
  const bool has_equal_limits = totals_.requested_bytes == reads_.size() * totals_.partition_bytes_max;
  if (has_equal_limits && totals_.expected_bytes > preferred && totals_.large_reads > 0) {
    totals_.portion_bytes = preferred / totals_.large_reads;
    totals_.first_batch_bytes_max = totals_.partition_bytes_max;
  }
  return preferred;
}

std::size_t VisibleReader::memory_bytes() const {
  return totals_.read_bytes - totals_.mapped_bytes + totals_.mapped_bytes / kMappedBytesPerMemoryByte;
}

bool VisibleReader::begins_like(const VisibleReader& other) const {
  if (empty() || other.empty()) return false;
  const Read& mine = reads_.front();
  const Read& theirs = other.reads_.front();
  return mine.topic == theirs.topic && mine.partition == theirs.partition && mine.request.from == theirs.request.from;
}

void VisibleReader::adopt(VisibleReader& earlier, std::size_t bytes_max) {
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (; count < std::min(reads_.size(), earlier.round_end_); ++count) {
    Read& found = earlier.reads_[count];
    const std::size_t with_it = bytes + found.outcome.batches.bytes();
    if (with_it == 0 || with_it > bytes_max || !can_adopt(reads_[count], found)) break;
    reads_[count].outcome = std::move(found.outcome);
    bytes = with_it;
  }
  round_end_ = count;
  finish_round(bytes_max);
  if (mapped_reads_ != nullptr) mapped_reads_->count_prefetched(bytes);
}

bool VisibleReader::can_adopt(const Read& wanted, const Read& earlier) const {
  const storage::ReadRequest& request = wanted.request;
  const bool covers =
      earlier.outcome.has_more ? earlier.request.end <= request.end : earlier.request.end == request.end;
  if (wanted.filtered || wanted.topic != earlier.topic || wanted.partition != earlier.partition ||
      request.from != earlier.request.from || request.bytes_max != earlier.request.bytes_max || !covers ||
      earlier.outcome.error || earlier.outcome.stale)
    return false;
  const Partition* const partition = registry_.find(wanted.topic, wanted.partition);
  if (partition == nullptr) return false;
  const auto plan = partition->store().plan_read(*partition, {request.from, request.end, 0});
  return plan.has_value() && earlier.generation == plan->generation && earlier.version == LogVersion::of(*partition);
}

void VisibleReader::clear() {
  reads_.clear();
  totals_ = {};
  first_ = round_begin_ = round_end_ = 0;
}

boost::asio::awaitable<void> VisibleReader::read(std::size_t bytes_max) {
  Wake done(lane_.loop());
  read(bytes_max, [&done] { done.now(); });
  co_await done.wait();
}

bool VisibleReader::continue_reads() {
  for (; !reads_.empty() && reads_.back().continued; reads_.pop_back()) {
    const Outcome& next = reads_.back().outcome;
    Outcome& joined = reads_[*reads_.back().continued].outcome;
    joined.ends_with_segment = next.ends_with_segment;
    totals_.cannot_continue = totals_.cannot_continue || next.error || next.stale;
    if (next.batches.bytes() == 0) continue;
    totals_.read_bytes -= joined.batches.bytes() + next.batches.bytes();
    joined.batches.append(next.batches);
    totals_.read_bytes += joined.batches.bytes();
    joined.has_more = next.has_more;
  }
  const std::size_t count = reads_.size();
  round_end_ = std::min(round_end_, count);
  if (totals_.full) return false;
  // Joining copies on the lane, so only as many reads continue as the minimum is expected to need.
  std::size_t expected_bytes = totals_.read_bytes;
  for (std::size_t index = 0; index < count && expected_bytes < joined_bytes_min_; ++index) {
    const Read& cut = reads_[index];
    const FetchedBatches& batches = cut.outcome.batches;
    if (!cut.outcome.ends_with_segment || batches.copied.empty()) continue;
    const Partition* const partition = registry_.find(cut.topic, cut.partition);
    if (partition == nullptr || cut.version != LogVersion::of(*partition)) {
      totals_.cannot_continue = true;
      continue;
    }
    const std::size_t bytes_left = cut.request.bytes_max - std::min(cut.request.bytes_max, batches.bytes());
    Read next{cut.topic, cut.partition, {batches.end, cut.request.end, bytes_left}, cut.isolation, cut.version};
    next.continued = index;
    expected_bytes += estimate_bytes(*partition, next.request);
    reads_.push_back(std::move(next));
  }
  return reads_.size() > count;
}

VisibleReader::Round VisibleReader::plan_round(std::size_t bytes_max) {
  if ((round_end_ == reads_.size() || totals_.full) && !continue_reads()) return Round::kNone;
  budget_ = {bytes_max - std::min(bytes_max, totals_.read_bytes), totals_.read_bytes == 0,
             totals_.first_batch_bytes_max};
  budget_.ends_together = totals_.first_batch_bytes_max > 0;
  round_begin_ = round_end_;
  if (reads_[round_begin_].filtered) {
    ++round_end_;
    return Round::kFiltered;
  }
  std::size_t expected_bytes = 0;
  while (round_end_ < reads_.size() && !reads_[round_end_].filtered &&
         expected_bytes < budget_.bytes_left + kFetchRoundSlackBytes) {
    Read& next = reads_[round_end_++];
    const Partition* const partition = registry_.find(next.topic, next.partition);
    if (partition == nullptr) {
      next.outcome.error = make_error_code(storage::StorageErrc::unknown_partition);
      continue;
    }
    if (is_remote(*partition, next.request.from)) {
      if (round_end_ > round_begin_ + 1) {
        --round_end_;
        break;
      }
      if (const std::optional<Round> round = plan_remote_round(next, *partition)) return *round;
    }
    storage::ReadRequest request = next.request;
    request.bytes_max = std::min({request.bytes_max, totals_.portion_bytes, budget_.bytes_left});
    auto plan = partition->store().plan_read(*partition, request);
    if (plan.has_error()) {
      next.outcome.error = plan.error();
      continue;
    }
    expected_bytes += next.window_bytes > 0 ? next.window_bytes
                                            : std::min(totals_.portion_bytes, estimate_bytes(*partition, next.request));
    next.generation = plan->generation;
    next.segment_end = plan->segment_end;
    if (mapped_reads_ != nullptr && !plan->from_memory) plan->mappings = mapped_reads_->mappings(partition->store());
    uses_mappings_ = uses_mappings_ || plan->mappings != nullptr;
    plans_.push_back(*std::move(plan));
  }
  return place_round(std::min(expected_bytes, budget_.bytes_left));
}

std::optional<VisibleReader::Round> VisibleReader::plan_remote_round(Read& remote, const Partition& partition) {
  storage::ReadRequest request = remote.request;
  request.bytes_max = std::min(request.bytes_max, totals_.portion_bytes);
  RemoteRound round = RemoteRound::collect(*registry_.remote_reader(), partition, request, budget_);
  if (round.bytes == 0 && round.next < request.end && !is_remote(partition, round.next)) {
    remote.request.from = round.next;
    return std::nullopt;
  }
  remote.outcome.error = round.error;
  remote.outcome.has_more = round.next < request.end;
  remote.outcome.remote = std::move(round.aborts);
  remote_round_ = std::make_shared<RemoteRound>(std::move(round));
  totals_.lagging = totals_.lagging || remote_round_->bytes > 0;
  // Even if the copying loop is the lane, other work gets a turn between the copies of many partitions.
  return remote_round_->bytes <= kFetchOnLaneBytesMax ? Round::kOnLane : Round::kOnLoop;
}

// A copy from memory avoids the reader threads if it can, because they may all be waiting for the disk.
VisibleReader::Round VisibleReader::place_round(std::size_t expected_bytes) {
  if (is_speculative_ || expected_bytes > kFetchOnLoopBytesMax ||
      !std::ranges::all_of(plans_, &storage::ReadPlan::from_memory))
    return Round::kOnDisks;
  if (copying_loop_ == &lane_.loop() || expected_bytes <= kFetchOnLaneBytesMax) return Round::kOnLane;
  for (storage::ReadPlan& plan : plans_) plan.avoids_disk = true;  // the lane may reuse the tail meanwhile
  return Round::kOnLoop;
}

// `next` owns this object and stays here, so that a loop that stops never destroys what belongs to the lane.
void VisibleReader::read_round_on_loop(std::function<void()> next) {
  after_loop_round_ = std::move(next);
  post_for_client(*copying_loop_, [this] {
    read_round();
    post_for_client(lane_.loop(), [resume = std::exchange(after_loop_round_, nullptr)] { resume(); });
  });
}

template <class Results>
void VisibleReader::store_round(Results results) {
  auto result = results.begin();
  for (Read& each : std::span(reads_).subspan(round_begin_, round_end_ - round_begin_)) {
    if (each.outcome.error) continue;
    if (result->has_error()) {
      each.outcome.error = result->error();
    } else {
      Packed packed(std::move(**result));
      each.outcome.has_more =
          packed.is_limited || (packed.batches.bytes() > 0 && packed.batches.end < each.request.end);
      each.outcome.ends_with_segment =
          each.outcome.has_more && !packed.is_limited && packed.batches.end >= each.segment_end;
      each.outcome.batches = std::move(packed.batches);
    }
    ++result;
  }
}

void VisibleReader::read_round_on_disks(std::function<void()> next) {
  DiskReads<Packed>::start(registry_.stores(), std::exchange(plans_, {}), budget_,
                           [this, resume = std::move(next)](DiskReads<Packed>::Results results) {
                             store_round(std::move(results));
                             resume();
                           });
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the std::function frees its target

void VisibleReader::read_round() {
  if (remote_round_ == nullptr) return store_round(read_planned(plans_, budget_));
  reads_[round_begin_].outcome.batches = remote_round_->copy();
}

void VisibleReader::finish_round(std::size_t bytes_max) {
  if (std::exchange(uses_mappings_, false)) mapped_reads_->schedule_sweep();
  plans_.clear();
  remote_round_ = nullptr;
  for (Read& each : std::span(reads_).subspan(round_begin_, round_end_ - round_begin_)) {
    if (each.outcome.error) {
      if (!is_speculative_) handle_error(each);
      continue;
    }
    const std::size_t bytes = each.outcome.batches.bytes();
    if (must_read_on(each)) {  // the round is repeated from here
      each.request.from = each.outcome.batches.end;
      const auto index = static_cast<std::size_t>(&each - reads_.data());
      for (; round_end_ > index; --round_end_) reads_[round_end_ - 1].outcome = {};
      return;
    }
    const bool is_limited = each.outcome.has_more && !(joins_segments() && each.outcome.ends_with_segment);
    const std::size_t available = is_limited ? std::max(bytes, each.request.bytes_max) : bytes;
    // If all partition limits fit, only an oversized first batch exceeds bytes_max, and Kafka keeps waiting then.
    const bool is_capped = bytes_max < totals_.requested_bytes;
    totals_.full = totals_.full || (is_capped && is_limited && totals_.read_bytes + available > bytes_max);
    totals_.lagging = totals_.lagging || is_a_segment_behind(each);
    totals_.read_bytes += bytes;
    totals_.mapped_bytes += each.outcome.batches.mapped_bytes;
    totals_.available_bytes += available;
  }
}

// A gap batch must not take the place of the first batch, which may exceed the limits.
bool VisibleReader::must_read_on(const Read& finished) const {
  const FetchedBatches& batches = finished.outcome.batches;
  if (!batches.is_only_headers || totals_.read_bytes > 0 || batches.end >= finished.request.end || finished.filtered)
    return false;
  return skips_empty_batches_ || (batches.mapped.size() <= 1 && is_gap_batch(batches.field()));
}

void VisibleReader::attach_aborted() {
  for (Read& each : reads_) {
    if (each.isolation != Isolation::kReadCommitted || each.outcome.batches.bytes() == 0) continue;
    const Partition* const partition = registry_.find(each.topic, each.partition);
    auto aborted = partition == nullptr ? std::nullopt
                                        : list_aborted(*partition, each.version, each.request.from,
                                                       each.outcome.batches.end, each.outcome.remote);
    if (aborted) {
      each.outcome.aborted = *std::move(aborted);
    } else {
      each.outcome.batches = {};
      each.outcome.stale = true;
    }
  }
}

void VisibleReader::handle_error(Read& failed) {
  Outcome& outcome = failed.outcome;
  // The offset was in range, so records are being deleted. Clients learn of that only once it is durable.
  outcome.trimmed = outcome.error == make_error_code(storage::StorageErrc::offset_out_of_range);
  outcome.stale = outcome.trimmed || outcome.error == make_error_code(storage::StorageErrc::stale_read);
  outcome.pending = outcome.error == PartitionErrc::remote_pending;
  totals_.awaits_remote = totals_.awaits_remote || outcome.pending;
  const Partition* const partition = registry_.find(failed.topic, failed.partition);
  if (outcome.pending && partition != nullptr) registry_.remote_reader()->note_pending(*partition, failed.request.from);
  if (outcome.stale || outcome.pending) {
    outcome.error = {};
  } else if (outcome.error.category() == partition_errc_category()) {
    return;  // the RemoteReader has reported it
  } else if (partition != nullptr) {
    partition->store().report_read_error(*partition, failed.request.from, outcome.error);
  }
}

// Kafka never delays a fetch from a segment other than the active one.
bool VisibleReader::is_a_segment_behind(const Read& finished) const {
  const Partition* const partition = registry_.find(finished.topic, finished.partition);
  if (partition == nullptr) return false;
  const std::size_t backlog_bytes_max = finished.outcome.has_more
                                            ? static_cast<std::size_t>(partition->view().size_bytes)
                                            : finished.outcome.batches.bytes();
  return backlog_bytes_max > partition->settings().rules.segment_bytes_max;
}

}  // namespace braid::broker
