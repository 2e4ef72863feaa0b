#include "storage/commitlog/maintenance/zeroing_policy.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "protocol/base/check.h"
#include "storage/commitlog/format/log_geometry.h"

namespace braid::storage {
namespace {

/// Until both costs are known, unwritten blocks are assumed to add a journal commit, which takes two round trips.
constexpr double kAssumedJournalRoundTrips = 2;
constexpr std::chrono::milliseconds kAssumedRoundTrip{1};
/// A greater difference is taken to come from commits of different sizes, which zeroing does not speed up.
constexpr double kJournalRoundTripsMax = 4;
/// A smaller difference is taken for noise.
constexpr double kJournalRoundTripsMin = 0.25;
/// The margin covers the device's wear, and what the zeros cost other users of the disk.
constexpr double kSavingPerCostMin = 2;

}  // namespace

void ZeroingPolicy::note_load(const Load& load) {
  protocol::check(load.bytes >= 0 && load.commits >= 0, "the log only grows");
  if (load.bytes == 0 && load.commits == 0) return;
  recent_bytes_ = recent_bytes_ / 2 + static_cast<double>(load.bytes);
  recent_commits_ = recent_commits_ / 2 + static_cast<double>(load.commits);
  recent_elapsed_ = recent_elapsed_ / 2 + load.elapsed;
  commits_since_piece_ += load.commits;
  bytes_since_piece_ += load.bytes;

  const bool pays = zeroing_pays();
  if (is_zeroing_) {
    commits_until_gap_ -= load.commits;
    commits_while_zeroing_ += load.commits;
    if (commits_while_zeroing_ >= kCommitsBetweenTrialsMax) commits_between_trials_ = kCommitsBetweenTrialsMin;
    // Burst credit makes a trial look cheap on a disk that cannot sustain it, so each failure delays the next trial.
    if (!pays) commits_between_trials_ = std::min(2 * commits_between_trials_, kCommitsBetweenTrialsMax);
  }
  if (!pays) commits_while_zeroing_ = 0;
  is_zeroing_ = pays;
}

void ZeroingPolicy::note_commit(Blocks blocks, Seconds duration) {
  (blocks == Blocks::kWritten ? written_commit_ : unwritten_commit_).add(duration);
}

/// Each piece makes one commit wait for the journal, so pieces should be large. A commit may also queue behind a piece,
/// so a piece should take about as long as the commit would have taken in unwritten blocks.
void ZeroingPolicy::note_zeroed(std::int64_t bytes, Seconds duration) {
  if (bytes < kZeroWriteBytesMin) return;  // its duration is the disk's latency, and says nothing about bandwidth
  zeroing_per_byte_.add(duration / static_cast<double>(bytes));
  const Seconds unwritten_cost = written_cost() + saving_per_commit();
  if (duration > 2 * unwritten_cost) {
    piece_bytes_ = std::max(piece_bytes_ / 2, kZeroWriteBytesMin);
  } else if (duration <= unwritten_cost && bytes >= piece_bytes_) {
    piece_bytes_ = std::min(2 * piece_bytes_, kZeroWriteBytesMax);
  }
}

bool ZeroingPolicy::wants_piece() const {
  if (is_zeroing_ || commits_since_piece_ >= kCommitsBetweenTrialsMax) return true;
  return commits_since_piece_ >= commits_between_trials_ && bytes_since_piece_ >= kLogBytesPerTrialByte * piece_bytes_;
}

ZeroingPolicy::Piece ZeroingPolicy::next_piece() const {
  if (!is_gap_due()) return {0, piece_bytes_};
  const auto commit_bytes = static_cast<std::int64_t>(recent_bytes_ / std::max(recent_commits_, 1.0));
  return {std::min(kGapCommits * round_up(commit_bytes + 1, kBlockBytes), kZeroWriteBytesMax), piece_bytes_};
}

void ZeroingPolicy::start_piece() {
  if (is_gap_due()) commits_until_gap_ = kCommitsBetweenGaps;
  commits_since_piece_ = 0;
  bytes_since_piece_ = 0;
}

ZeroingPolicy::Seconds ZeroingPolicy::written_cost() const {
  if (const std::optional<Seconds> measured = written_commit_.value()) return *measured;
  const std::optional<Seconds> unwritten = unwritten_commit_.value();
  return unwritten ? *unwritten / (1 + kAssumedJournalRoundTrips) : Seconds(kAssumedRoundTrip);
}

ZeroingPolicy::Seconds ZeroingPolicy::saving_per_commit() const {
  const Seconds written = written_cost();
  const std::optional<Seconds> unwritten = unwritten_commit_.value();
  if (!unwritten) return kAssumedJournalRoundTrips * written;
  const Seconds saving = *unwritten - written;
  return saving < kJournalRoundTripsMin * written ? Seconds(0) : std::min(saving, kJournalRoundTripsMax * written);
}

bool ZeroingPolicy::zeroing_pays() const {
  const Seconds writing = recent_bytes_ * zeroing_per_byte_.value().value_or(Seconds(0));
  if (writing > kZeroingTimeShareMax * recent_elapsed_) return false;
  // A commit that stays within the block of the previous one changes no metadata anyway.
  const double helped_commits = std::min(recent_commits_, recent_bytes_ / static_cast<double>(kBlockBytes));
  const double pieces = recent_bytes_ / static_cast<double>(piece_bytes_);
  const Seconds saving = saving_per_commit();
  return helped_commits * saving > kSavingPerCostMin * (writing + pieces * saving);
}

}  // namespace braid::storage
