#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/system/error_code.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/partition/lane_services.h"
#include "broker/partition/partition_registry.h"
#include "broker/partition/read/fetched_batches.h"
#include "broker/partition/read/visibility.h"
#include "broker/runtime/spawn.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

class MappedReads;
struct RemoteRound;

/// The stored size of a partition's average record, at least 1, for estimating the size of a read.
std::size_t average_record_bytes(const Partition& partition);

/// Reads what a client may see: the batches below visible_end(), of a topic or a view, with their aborted transactions.
/// Partitions go to the store together, so that it can merge their I/O.
///
/// Sizes are not known in advance. A round plans as many partitions as are expected to fill the response, and another
/// round follows only if they did not. A partition whose offset is remote has a round of its own, which takes what the
/// RemoteReader has cached and never waits for the object store. Belongs to the lane.
class VisibleReader {
 public:
  struct Outcome {
    boost::system::error_code error = {};
    FetchedBatches batches = {};                            // mapped only after allow_mappings()
    std::vector<storage::AbortedTransaction> aborted = {};  // those that overlap the batches, for read_committed
    bool has_more = true;                                   // visible records were left unread
    bool stale = false;                                     // the partition changed during the read: read again
    bool trimmed = false;  // stale, because the records are being deleted; the partition will announce its new start
    bool pending = false;  // remote records are being loaded; the partition will announce when to read again
    bool ends_with_segment = false;  // a relocated one, so it has more although its limit may have room
    RemoteAborts remote = {};
  };

  /// Reads a partition of a view, and later passes the outcome to its last argument on the lane.
  using FilteredRead =
      std::function<void(const storage::ReadRequest&, storage::ReadBudget, std::function<void(Outcome)>)>;

  /// The registry must outlive this object.
  explicit VisibleReader(PartitionRegistry& registry) : registry_(registry) {}

  /// Lets reads from files leave their batches in the page cache. `mapped` must outlive this object.
  void allow_mappings(MappedReads& mapped) { mapped_reads_ = &mapped; }
  /// Moves copies from memory off the lane, to the loop that will send them.
  void copy_on(boost::asio::io_context& loop) { copying_loop_ = &loop; }
  /// For a read that nobody has requested yet: it runs on reader threads only, and does not report errors.
  void make_speculative() { is_speculative_ = true; }
  /// Lets the first batch of every partition exceed that partition's limit, if it fits into the limit of read().
  void allow_large_first_batches() { totals_.first_batch_bytes_max = SIZE_MAX; }
  /// Keeps any batches without records, and not only gap batches, from taking the place of the first batch.
  void skip_empty_batches() { skips_empty_batches_ = true; }
  /// Continues the reads that end with a segment until all together have this much. The batches are then copied.
  void join_segments(std::size_t bytes_min) {
    joined_bytes_min_ = bytes_min;
    mapped_reads_ = nullptr;
  }
  bool joins_segments() const { return joined_bytes_min_ > 0; }

  /// Adds a read that begins at or above the log start, and ends at visible_end() at the latest. Returns its index for
  /// outcome().
  std::size_t add(const Partition& partition, storage::ReadRequest request, Isolation isolation);
  /// The same for a read that has a position_end, and is expected to return this much.
  std::size_t add_window(const Partition& partition, storage::ReadRequest request, Isolation isolation,
                         std::size_t expected_bytes);
  /// Lets the reads from this index on take their part of the limit first. Called at most once, after the last add().
  void begin_with(std::size_t index);
  /// Replaces the read with this index, which then has a round of its own.
  void filter(std::size_t index, FilteredRead filtered) { reads_[index].filtered = std::move(filtered); }
  bool empty() const { return reads_.empty(); }
  std::size_t size() const { return reads_.size(); }
  void reserve(std::size_t reads) { reads_.reserve(reads); }
  /// The sum of the partitions' limits.
  std::size_t requested_bytes() const { return totals_.requested_bytes; }
  /// An estimate of what the reads will return. It stops growing once it is large.
  std::size_t expected_bytes() const { return totals_.expected_bytes; }
  /// Reduces a response of `requested` bytes to the preferred size, and returns that. Called after the last add().
  std::size_t shrink(std::size_t requested, std::int64_t bytes_min);

  /// Whether the first reads of both are at the same place. `other` may be running.
  bool begins_like(const VisibleReader& other) const;
  /// Takes over the leading outcomes of a finished reader, as far as they answer the same reads and are still valid.
  /// Called before read(), with the same `bytes_max`.
  void adopt(VisibleReader& earlier, std::size_t bytes_max);

  /// Reads up to `bytes_max` in all, then calls `done` on the lane, possibly before returning. `done` must keep this
  /// object alive, and no other function may be called in between.
  template <class Done>
  void read(std::size_t bytes_max, Done done);
  /// The same as a coroutine.
  boost::asio::awaitable<void> read(std::size_t bytes_max);

  Outcome& outcome(std::size_t index) {
    return reads_[index >= first_ ? index - first_ : index + reads_.size() - first_].outcome;
  }
  std::size_t read_bytes() const { return totals_.read_bytes; }
  std::size_t mapped_bytes() const { return totals_.mapped_bytes; }
  /// What the outcomes count against fetch.memory.bytes.
  std::size_t memory_bytes() const;
  /// What counts towards min_bytes. Kafka sends partial batches, so a partition that has more counts with its limit.
  std::size_t available_bytes() const { return totals_.available_bytes; }
  /// Whether to respond regardless of min_bytes: the response is full, the consumer is a segment behind, or a read
  /// could not continue into the next segment.
  bool must_respond() const { return totals_.full || totals_.lagging || totals_.cannot_continue; }
  /// Whether any outcome is pending.
  bool awaits_remote() const { return totals_.awaits_remote; }
  void clear();

 private:
  struct Read {
    storage::TopicId topic;  // not a pointer: the partition may be deleted between rounds
    std::int32_t partition = 0;
    storage::ReadRequest request;
    Isolation isolation = Isolation::kReadUncommitted;
    LogVersion version;            // when it was added
    std::uint64_t generation = 0;  // of its plan
    Outcome outcome = {};
    FilteredRead filtered = {};
    std::size_t window_bytes = 0;                         // expected of a read with a position_end
    storage::Offset segment_end = {};                     // of its plan
    std::optional<std::size_t> continued = std::nullopt;  // the index in reads_ of the read that this one continues
  };
  struct Totals {
    std::size_t requested_bytes = 0;
    std::size_t portion_bytes = SIZE_MAX;  // no partition gets more
    std::size_t first_batch_bytes_max = 0;
    std::size_t read_bytes = 0;
    std::size_t mapped_bytes = 0;
    std::size_t available_bytes = 0;
    std::size_t partition_bytes_max = 0;
    std::size_t large_reads = 0;  // expected to fill a portion
    std::size_t expected_bytes = 0;
    bool full = false;
    bool lagging = false;
    bool cannot_continue = false;  // the next fetch reads those records again
    bool awaits_remote = false;
  };
  enum class Round : std::uint8_t { kNone, kOnLane, kOnLoop, kOnDisks, kFiltered };
  struct Packed;

  Read& append(const Partition& partition, storage::ReadRequest request, Isolation isolation);
  /// After the last round: joins the finished continuations to their reads. Returns whether it has added new ones.
  bool continue_reads();
  Round plan_round(std::size_t bytes_max);
  /// Returns nothing if the read has passed over all remote offsets, and continues in the local log.
  std::optional<Round> plan_remote_round(Read& remote, const Partition& partition);
  Round place_round(std::size_t expected_bytes);
  bool can_adopt(const Read& wanted, const Read& earlier) const;
  /// Calls `next` on the lane after a round on the copying loop.
  void read_round_on_loop(std::function<void()> next);
  /// The same for a round on the reader threads of the stores.
  void read_round_on_disks(std::function<void()> next);
  /// Reads from memory, on any thread.
  void read_round();
  template <class Results>
  void store_round(Results results);
  void finish_round(std::size_t bytes_max);
  bool must_read_on(const Read& finished) const;
  void attach_aborted();
  void handle_error(Read& failed);
  bool is_a_segment_behind(const Read& finished) const;

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  MappedReads* mapped_reads_ = nullptr;
  boost::asio::io_context* copying_loop_ = &lane_.loop();
  bool is_speculative_ = false;
  bool skips_empty_batches_ = false;
  std::size_t joined_bytes_min_ = 0;
  protocol::RecycledVector<Read> reads_;
  std::size_t first_ = 0;  // the index that add() returned for reads_[0]
  Totals totals_;

  // The current round: one plan for each read in [round_begin_, round_end_) that has no error.
  std::size_t round_begin_ = 0;
  std::size_t round_end_ = 0;
  protocol::RecycledVector<storage::ReadPlan> plans_;
  std::shared_ptr<RemoteRound> remote_round_;  // instead of plans
  storage::ReadBudget budget_;
  bool uses_mappings_ = false;
  std::function<void()> after_loop_round_;
};

template <class Done>
void VisibleReader::read(std::size_t bytes_max, Done done) {
  Round round = plan_round(bytes_max);
  for (; round == Round::kOnLane; round = plan_round(bytes_max)) {
    read_round();
    finish_round(bytes_max);
  }
  if (round == Round::kNone) {
    attach_aborted();
    return done();
  }
  if (round == Round::kFiltered) {
    Read& next = reads_[round_begin_];
    return next.filtered(next.request, budget_,
                         [this, &next, bytes_max, later = std::move(done)](Outcome result) mutable {
                           next.outcome = std::move(result);
                           finish_round(bytes_max);
                           read(bytes_max, std::move(later));
                         });
  }
  std::function<void()> resume = [this, bytes_max, later = std::move(done)] mutable {
    finish_round(bytes_max);
    read(bytes_max, std::move(later));
  };
  if (round == Round::kOnLoop) return read_round_on_loop(std::move(resume));
  read_round_on_disks(std::move(resume));
}

}  // namespace braid::broker
