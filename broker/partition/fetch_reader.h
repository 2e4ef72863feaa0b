#pragma once

#include <boost/asio/post.hpp>
#include <boost/system/error_code.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "broker/partition/partition_registry.h"
#include "broker/runtime/workers.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

/// Reads the records of one Fetch request. Partitions go to the store together, so that it can merge their I/O.
///
/// Sizes are not known in advance. A round plans as many partitions as are expected to fill the response, and another
/// round follows only if they did not. Belongs to the lane.
class FetchReader {
 public:
  struct Outcome {
    boost::system::error_code error = {};
    protocol::RecycledBytes records = {};  // whole batches, back to back
    bool has_more = true;                  // visible records were left unread
    bool stale = false;                    // the partition was truncated during the read: read again
  };

  /// Reads a partition of a view, and later passes the outcome to its last argument on the lane.
  using FilteredRead =
      std::function<void(const storage::ReadRequest&, storage::ReadBudget, std::function<void(Outcome)>)>;

  /// The registry and the workers must outlive this object.
  FetchReader(PartitionRegistry& registry, Workers& workers) : registry_(registry), workers_(workers) {}

  /// Adds a read of offsets within [log start, high watermark). Returns its index for outcome().
  std::size_t add(const Partition& partition, const storage::ReadRequest& request);
  /// Replaces the read with this index, which then has a round of its own.
  void filter(std::size_t index, FilteredRead filtered) { reads_[index].filtered = std::move(filtered); }
  bool empty() const { return reads_.empty(); }
  /// The sum of the partitions' limits.
  std::size_t requested_bytes() const { return totals_.requested_bytes; }
  /// Reduces a response of `requested` bytes to the preferred size, and returns that. Called after the last add().
  std::size_t shrink(std::size_t requested, std::int64_t bytes_min);

  /// Reads up to `bytes_max` in all, then calls `done` on the lane, possibly before returning. `done` must keep this
  /// object alive, and no other function may be called in between.
  template <class Done>
  void read(std::size_t bytes_max, Done done);

  Outcome& outcome(std::size_t index) { return reads_[index].outcome; }
  std::size_t read_bytes() const { return totals_.read_bytes; }
  /// What counts towards min_bytes. Kafka sends partial batches, so a partition that has more counts with its limit.
  std::size_t available_bytes() const { return totals_.available_bytes; }
  /// Whether to respond regardless of min_bytes: the response is full, or the consumer is a segment behind.
  bool must_respond() const { return totals_.full || totals_.lagging; }
  void clear();

 private:
  struct Read {
    storage::TopicId topic;  // not a pointer: the partition may be deleted between rounds
    std::int32_t partition = 0;
    storage::ReadRequest request;
    Outcome outcome;
    FilteredRead filtered = {};
  };
  struct Totals {
    std::size_t requested_bytes = 0;
    std::size_t slice_bytes = SIZE_MAX;  // no partition gets more
    std::size_t read_bytes = 0;
    std::size_t available_bytes = 0;
    std::size_t partition_bytes_max = 0;
    std::size_t large_reads = 0;  // expected to fill a slice
    std::size_t expected_bytes = 0;
    bool full = false;
    bool lagging = false;
  };
  enum class Round : std::uint8_t { kNone, kOnLane, kOnWorker, kFiltered };

  Round plan_round(std::size_t bytes_max);
  /// Runs on any thread.
  void read_round();
  void finish_round(std::size_t bytes_max);
  void handle_error(Read& failed);
  bool is_a_segment_behind(const Read& finished) const;

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  Workers& workers_;
  protocol::RecycledVector<Read> reads_;
  Totals totals_;

  // The current round: one plan for each read in [round_begin_, round_end_) that has no error.
  std::size_t round_begin_ = 0;
  std::size_t round_end_ = 0;
  protocol::RecycledVector<storage::ReadPlan> plans_;
  storage::ReadBudget budget_;
};

template <class Done>
void FetchReader::read(std::size_t bytes_max, Done done) {
  Round round = plan_round(bytes_max);
  for (; round == Round::kOnLane; round = plan_round(bytes_max)) {
    read_round();
    finish_round(bytes_max);
  }
  if (round == Round::kNone) return done();
  if (round == Round::kFiltered) {
    Read& next = reads_[round_begin_];
    return next.filtered(next.request, budget_,
                         [this, &next, bytes_max, later = std::move(done)](Outcome result) mutable {
                           next.outcome = std::move(result);
                           finish_round(bytes_max);
                           read(bytes_max, std::move(later));
                         });
  }
  workers_.run([this, bytes_max, on_worker = std::move(done)]() mutable {
    read_round();
    boost::asio::post(lane_.loop(), [this, bytes_max, on_lane = std::move(on_worker)]() mutable {
      finish_round(bytes_max);
      read(bytes_max, std::move(on_lane));
    });
  });
}

}  // namespace braid::broker
