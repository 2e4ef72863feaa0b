// Drives the policy with modelled disks and workloads, whose times vary at random.
#include "storage/commitlog/maintenance/zeroing_policy.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>

#include "storage/env/split_mix.h"
#include "storage/testing/random_seed.h"

namespace braid::storage::zeroing_policy_test {
namespace {

using Seconds = ZeroingPolicy::Seconds;
constexpr std::int64_t kKiB = 1024;
constexpr std::int64_t kMiB = 1024 * kKiB;

/// Times are in seconds.
struct Disk {
  double round_trip = 0;
  double metadata = 0;  // added to a commit that has to sync a change of metadata
  double mib_per_second = 0;
  double burst = 0;               // for how long unused bandwidth is kept
  bool is_copy_on_write = false;  // every commit changes metadata
};
constexpr Disk kSlowWithJournal{.round_trip = 2.8e-3, .metadata = 5.8e-3, .mib_per_second = 125, .burst = 0.05};
constexpr Disk kSlowWithoutBurst{.round_trip = 2.8e-3, .metadata = 5.8e-3, .mib_per_second = 125};
constexpr Disk kFastWithoutJournal{.round_trip = 150e-6, .metadata = 100e-6, .mib_per_second = 250};
constexpr Disk kCopyOnWrite{.round_trip = 1e-3, .metadata = 4e-3, .mib_per_second = 500, .is_copy_on_write = true};

/// Either records arrive at a rate, or one producer sends the next when the last is acknowledged.
struct Workload {
  std::int64_t record_bytes = kKiB;
  double mib_per_second = 0;
  bool is_awaited = true;
};
constexpr Workload kSite{.mib_per_second = 9};

struct Outcome {
  double log_bytes = 0;
  double zeroed_bytes = 0;
  double commits = 0;
  double slow_commits = 0;  // those that synced metadata
  double commit_seconds = 0;

  double zeroed_share() const { return zeroed_bytes / log_bytes; }
  double slow_share() const { return slow_commits / commits; }
  double mean_commit() const { return commit_seconds / commits; }
};

/// A log on a disk with one first-come queue.
class ModelledLog {
 public:
  explicit ModelledLog(std::uint64_t seed, bool may_zero = true) : random_(seed), may_zero_(may_zero) {}

  Outcome run(const Disk& disk, const Workload& workload, double seconds) {
    disk_ = disk;
    outcome_ = {};
    arrived_until_ = now_;
    for (const double until = now_ + seconds; now_ < until;) {
      const std::int64_t bytes = gather(workload);
      if (may_zero_) zero_ahead();
      commit(bytes, workload.is_awaited);
      load_.bytes += bytes;
      load_.commits += workload.is_awaited ? 1 : 0;
      load_.elapsed = Seconds(now_ - window_began_);
      if (load_.elapsed < kLoadWindow) continue;
      policy_.note_load(load_);
      load_ = {};
      window_began_ = now_;
    }
    return outcome_;
  }

 private:
  struct Zeroed {
    std::int64_t begin = 0;
    std::int64_t end = 0;
    double began_at = 0;
    double done_at = 0;
  };

  std::int64_t gather(const Workload& workload) {
    if (workload.mib_per_second == 0) return workload.record_bytes;
    const double interval = static_cast<double>(workload.record_bytes) / (workload.mib_per_second * kMiB);
    const auto records = std::max<std::int64_t>(static_cast<std::int64_t>((now_ - arrived_until_) / interval), 1);
    arrived_until_ += static_cast<double>(records) * interval;
    now_ = std::max(now_, arrived_until_);
    return records * workload.record_bytes;
  }

  /// Up to a fifth more, and one time in 500 a stall.
  double vary(double seconds) {
    return seconds * (1 + static_cast<double>(random_.below(200)) / 1000) * (random_.chance(1, 500) ? 20 : 1);
  }

  /// Returns when a write that starts now completes.
  double write(std::int64_t bytes) {
    busy_until_ =
        std::max(busy_until_, now_ - disk_.burst) + static_cast<double>(bytes) / (disk_.mib_per_second * kMiB);
    return std::max(now_, busy_until_) + vary(disk_.round_trip);
  }

  void zero_ahead() {
    if (running_ && running_->done_at <= now_) {
      policy_.note_zeroed(running_->end - running_->begin, Seconds(running_->done_at - running_->began_at));
      zeroed_.push_back(*running_);
      running_.reset();
      has_changed_metadata_ = true;
    }
    if (running_ || !policy_.wants_piece() || zeroed_end_ - end_ >= kZeroedLeadBytesMax) return;
    const ZeroingPolicy::Piece piece = policy_.next_piece();
    policy_.start_piece();
    const std::int64_t begin = std::max(zeroed_end_, end_ + kMiB) + piece.gap_bytes;
    zeroed_end_ = begin + piece.bytes;
    running_ = Zeroed{begin, zeroed_end_, now_, write(piece.bytes)};
    outcome_.zeroed_bytes += static_cast<double>(piece.bytes);
  }

  void commit(std::int64_t bytes, bool is_awaited) {
    while (!zeroed_.empty() && zeroed_.front().end <= end_) zeroed_.pop_front();
    std::int64_t written_end = end_;
    for (const Zeroed& each : zeroed_) written_end = each.begin <= written_end ? each.end : written_end;
    end_ += bytes;
    const bool is_written = written_end >= end_;
    const bool is_slow = !is_written || has_changed_metadata_ || disk_.is_copy_on_write;
    has_changed_metadata_ = false;
    const double duration = write(bytes) - now_ + (is_slow && is_awaited ? vary(disk_.metadata) : 0);
    now_ += duration;
    if (is_awaited) {
      policy_.note_commit(is_written ? ZeroingPolicy::Blocks::kWritten : ZeroingPolicy::Blocks::kUnwritten,
                          Seconds(duration));
    }
    outcome_.log_bytes += static_cast<double>(bytes);
    outcome_.commits += 1;
    outcome_.slow_commits += is_slow ? 1 : 0;
    outcome_.commit_seconds += duration;
  }

  ZeroingPolicy policy_;
  SplitMix random_;
  const bool may_zero_;
  Disk disk_;
  Outcome outcome_;
  ZeroingPolicy::Load load_;
  double now_ = 0;
  double arrived_until_ = 0;
  double window_began_ = 0;
  double busy_until_ = 0;
  std::int64_t end_ = 0;
  std::int64_t zeroed_end_ = 0;
  std::deque<Zeroed> zeroed_;
  std::optional<Zeroed> running_;
  bool has_changed_metadata_ = false;
};

class Zeroing : public testing::Test {
 protected:
  Outcome run(const Disk& disk, const Workload& workload, double seconds = 60) const {
    return ModelledLog(seed_).run(disk, workload, seconds);
  }
  Outcome run_without_zeroing(const Disk& disk, const Workload& workload, double seconds = 60) const {
    return ModelledLog(seed_, false).run(disk, workload, seconds);
  }

  const std::uint64_t seed_ = test_seed();
};

TEST_F(Zeroing, SparesSmallAndMediumCommitsTheJournalOfASlowDisk) {
  for (const Workload& workload : {Workload{.record_bytes = 16 * kKiB}, kSite, Workload{.mib_per_second = 15}}) {
    const Outcome outcome = run(kSlowWithJournal, workload);
    EXPECT_LT(outcome.slow_share(), 0.05) << workload.mib_per_second;
    EXPECT_LT(outcome.mean_commit(), 0.45 * run_without_zeroing(kSlowWithJournal, workload).mean_commit());
  }
}

TEST_F(Zeroing, PaysOnASlowDiskWithoutBurstCredit) {
  EXPECT_LT(run(kSlowWithoutBurst, kSite).mean_commit(),
            0.6 * run_without_zeroing(kSlowWithoutBurst, kSite).mean_commit());
}

TEST_F(Zeroing, ServesOnlySmallCommitsOnAFastDiskWithoutAJournal) {
  EXPECT_LT(run(kFastWithoutJournal, {.record_bytes = 4 * kKiB}, 10).slow_share(), 0.1);
  EXPECT_LT(run(kFastWithoutJournal, {.record_bytes = 64 * kKiB}, 10).zeroed_share(), 0.05);
}

TEST_F(Zeroing, DoesNotWriteEverythingTwiceOnADiskNearItsLimit) {
  for (const Disk& disk : {kSlowWithJournal, kSlowWithoutBurst})
    for (const double mib_per_second : {70, 90, 115})
      EXPECT_LT(run(disk, {.mib_per_second = mib_per_second}).zeroed_share(), 0.1) << mib_per_second;
}

TEST_F(Zeroing, KeepsTheThroughputOfBulkWrites) {
  for (const Disk& disk : {kSlowWithJournal, kSlowWithoutBurst, kFastWithoutJournal}) {
    for (const std::int64_t bytes : {256 * kKiB, kMiB, 8 * kMiB}) {
      const Workload bulk{.record_bytes = bytes};
      EXPECT_GT(run(disk, bulk).log_bytes, 0.97 * run_without_zeroing(disk, bulk).log_bytes) << bytes;
    }
  }
}

TEST_F(Zeroing, StopsWhenNoProducerWaitsForAnFsync) {
  EXPECT_LE(run(kSlowWithJournal, {.mib_per_second = 9, .is_awaited = false}).zeroed_bytes, 2 * kZeroedLeadBytesMax);
}

TEST_F(Zeroing, StopsWhereZeroedBlocksAreNoFaster) { EXPECT_LT(run(kCopyOnWrite, kSite, 120).zeroed_share(), 0.15); }

TEST_F(Zeroing, FollowsChangesOfTheWorkloadAndTheDisk) {
  struct Phase {
    const char* name;
    Disk disk;
    Workload workload;
    bool zeroes;
  };
  Disk throttled = kSlowWithJournal;
  throttled.mib_per_second = 12;
  const std::deque<Phase> phases = {{"site", kSlowWithJournal, kSite, true},
                                    {"single", kSlowWithJournal, {.record_bytes = 16 * kKiB}, true},
                                    {"bulk", kSlowWithJournal, {.record_bytes = 4 * kMiB}, false},
                                    {"async", kSlowWithJournal, {.mib_per_second = 9, .is_awaited = false}, false},
                                    {"throttled", throttled, kSite, false}};
  ModelledLog log(seed_);
  SplitMix random(seed_);
  for (int step = 0; step < 20; ++step) {
    const Phase& phase = phases[random.below(phases.size())];
    SCOPED_TRACE(testing::Message() << "step " << step << ": " << phase.name);
    log.run(phase.disk, phase.workload, 120);
    const Outcome settled = log.run(phase.disk, phase.workload, 30);
    EXPECT_LT(phase.zeroes ? settled.slow_share() : settled.zeroed_share(), 0.1);
  }
}

TEST_F(Zeroing, ResumesWithinSecondsAfterABulkLoad) {
  ModelledLog log(seed_);
  log.run(kSlowWithJournal, {.record_bytes = 4 * kMiB}, 60);
  log.run(kSlowWithJournal, kSite, 10);
  EXPECT_LT(log.run(kSlowWithJournal, kSite, 10).slow_share(), 0.05);
}

TEST(ZeroingPolicy, KeepsItsDecisionWhileTheLogIsIdle) {
  ZeroingPolicy policy;
  const ZeroingPolicy::Load idle{.elapsed = Seconds(1)};
  policy.note_load(idle);
  EXPECT_TRUE(policy.is_zeroing());
  policy.note_load({.bytes = kMiB, .elapsed = Seconds(1)});
  policy.note_load(idle);
  EXPECT_FALSE(policy.wants_piece());
}

}  // namespace
}  // namespace braid::storage::zeroing_policy_test
