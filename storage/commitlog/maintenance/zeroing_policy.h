#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "storage/commitlog/maintenance/limits.h"

namespace braid::storage {

/// Decides whether blocks are zeroed ahead of the log, and in which pieces. A commit, which is a write and the fsync
/// that a producer waits for, costs more in unwritten blocks, because the file system must record that they now hold
/// data. Zeroing runs while it saves the commits at least twice its own time, and the disk has that time to spare.
///
/// It has no clock, no lock and no disk. See docs/internals/decisions/preallocation.md.
class ZeroingPolicy {
 public:
  using Seconds = std::chrono::duration<double>;
  enum class Blocks : std::uint8_t { kWritten, kUnwritten };

  /// What the log did in some interval.
  struct Load {
    std::int64_t bytes = 0;
    std::int64_t commits = 0;
    Seconds elapsed{0};
  };
  /// The caller leaves `gap_bytes` unwritten, and zeroes at most `bytes` after them.
  struct Piece {
    std::int64_t gap_bytes = 0;
    std::int64_t bytes = 0;
  };

  /// Reports a window of about kLoadWindow, and decides anew. An idle window changes nothing.
  void note_load(const Load& load);
  /// Reports the duration of a commit. It need not be called for every commit.
  void note_commit(Blocks blocks, Seconds duration);
  /// Reports the duration of a piece, including its wait for the disk.
  void note_zeroed(std::int64_t bytes, Seconds duration);

  /// Whether the blocks ahead should be kept zeroed. True at first, so that a new broker's first commits are fast.
  bool is_zeroing() const { return is_zeroing_; }
  /// Also true when a trial piece is due.
  bool wants_piece() const;
  Piece next_piece() const;
  /// The caller has started the piece from next_piece().
  void start_piece();
  /// About what the log has lately grown by in one window.
  std::int64_t window_bytes() const { return static_cast<std::int64_t>(recent_bytes_ / 2); }

 private:
  /// The median of the last `Count` samples, which a single stall does not move.
  template <std::size_t Count>
  class RecentMedian {
   public:
    void add(Seconds sample) { samples_[added_++ % Count] = sample; }
    std::optional<Seconds> value() const {
      if (added_ == 0) return std::nullopt;
      std::array<Seconds, Count> sorted = samples_;
      std::ranges::sort(sorted);  // the unused places are zero, and come first
      const std::size_t used = std::min(added_, Count);
      return sorted[Count - used + (used - 1) / 2];
    }

   private:
    std::array<Seconds, Count> samples_{};
    std::size_t added_ = 0;
  };

  Seconds written_cost() const;
  Seconds saving_per_commit() const;
  bool zeroing_pays() const;
  bool is_gap_due() const { return is_zeroing_ && commits_until_gap_ <= 0; }

  RecentMedian<kGapCommits - 1> written_commit_;
  RecentMedian<kGapCommits - 1> unwritten_commit_;
  RecentMedian<3> zeroing_per_byte_;
  // Sums in which each window counts half as much as the next one.
  double recent_bytes_ = 0;
  double recent_commits_ = 0;
  Seconds recent_elapsed_{0};

  bool is_zeroing_ = true;
  std::int64_t piece_bytes_ = 4 * kZeroWriteBytesMin;
  std::int64_t commits_until_gap_ = kCommitsBeforeFirstGap;
  std::int64_t commits_between_trials_ = kCommitsBetweenTrialsMin;
  std::int64_t commits_while_zeroing_ = 0;  // without an interruption
  std::int64_t commits_since_piece_ = 0;
  std::int64_t bytes_since_piece_ = 0;
};

}  // namespace braid::storage
