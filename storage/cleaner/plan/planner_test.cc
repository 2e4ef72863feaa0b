// The schedule, the planner and the deadlines over simulated months of random traffic, retention and disk sizes.
#include "storage/cleaner/plan/planner.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "storage/cleaner/deadlines/log_deadlines.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/cleaner_schedule.h"
#include "storage/env/split_mix.h"
#include "storage/testing/random_seed.h"
#include "storage/testing/simulated_log.h"
#include "storage/testing/simulated_segments.h"

namespace braid::storage {
namespace {
namespace planner_test {

using Partition = SimulatedLog::Partition;

constexpr std::int64_t kMiB = 1 << 20;
constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kDayMs = 24 * kHourMs;
constexpr std::int64_t kCheckMs = 3 * kHourMs;  // records also arrive at this interval
constexpr std::int64_t kFileBytes = 256 * kMiB;
constexpr std::int64_t kCopiedBytesPerMs = 20'000;
constexpr std::int64_t kMovedPartitionMs = 4;
constexpr std::int64_t kQuietBatchBytes = 300;
constexpr std::int64_t kLargeDiskBytes = std::int64_t{1} << 40;

struct Workload {
  std::int64_t disk_bytes = kLargeDiskBytes;
  std::optional<CleaningPolicy> uniform = {};  // otherwise each topic has its own, and records are also deleted
  std::int64_t partitions = 6;                 // that share the directory's segments; only six are simulated
  std::int64_t steady_bytes = 0;               // if set, the traffic varies by a tenth only, and nothing crashes
  std::int64_t quiet_partitions =
      0;  // further ones, with a small record every few hours; the file system then has holes
  CleaningPolicy quiet_policy = {};
};

/// The most that the directory has held.
struct Peaks {
  std::int64_t files = 0;
  std::int64_t inodes = 0;
  std::int64_t bytes = 0;
};

class Simulation {
 public:
  Simulation(std::uint64_t seed, const Workload& workload) : random_(seed), workload_(workload) {
    for (int i = 0; i < 6; ++i) create_topic();
    for (std::int64_t i = 0; i < workload.quiet_partitions; ++i)
      log_.partitions.push_back({++topics_, workload.quiet_policy, kQuietBatchBytes});
    start_cleaner();
  }

  void run(int days) {
    peaks = {};
    for (const std::int64_t end_ms = now_ms_ + days * kDayMs; now_ms_ < end_ms && !testing::Test::HasFailure();) {
      if (now_ms_ >= traffic_ms_) act_as_clients();
      const CleanerSchedule::Observation seen = observe();
      has_refused_ = false;
      if (const auto checks = schedule_.begin_round(seen, plan_)) run_round(seen, *checks);
      // The ticks at which nothing is due are skipped.
      const std::int64_t idle_ms = std::min(traffic_ms_ - now_ms_, schedule_.idle_ms(observe(), plan_));
      now_ms_ += std::max(schedule_.tick_interval_ms(), idle_ms);
      expect_erased_in_time();
    }
  }

  std::int64_t appended_bytes() const { return appended_.all; }
  std::int64_t recopied_bytes() const {
    std::int64_t sum = 0;
    for (const auto& [number, bytes] : segments_.recopied_bytes) sum += bytes;
    return sum;
  }
  std::int64_t moved_bytes = 0;
  std::int64_t refusals = 0;
  std::int64_t segments_max = 0;  // of one partition
  std::int64_t punched_files = 0;
  Peaks peaks;  // of the last run()

 private:
  std::int64_t below(std::int64_t bound) {
    return static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(bound)));
  }
  std::int64_t any_of(std::initializer_list<std::int64_t> values) { return values.begin()[below(std::ssize(values))]; }

  void create_topic() {
    const CleaningPolicy policy{.retention = {.ms = any_of({-1, kHourMs, kDayMs, 7 * kDayMs, 30 * kDayMs}),
                                              .bytes = any_of({-1, -1, -1, 300 * kMiB})},
                                .relocates_scattered = below(4) != 0,
                                .segment_ms = any_of({1, kHourMs, kDayMs, 7 * kDayMs, 7 * kDayMs, 90 * kDayMs})};
    log_.partitions.push_back({++topics_, workload_.uniform.value_or(policy),
                               workload_.steady_bytes > 0 ? 1300 : any_of({1300, 1300, 64'000})});
  }

  void act_as_clients() {
    traffic_ms_ = now_ms_ + kCheckMs;
    if (below(40) == 0) busy_bytes_ = any_of({0, 2000, kMiB, 30 * kMiB, 30 * kMiB});
    for (Partition& partition : log_.partitions) {
      if (partition.batch_bytes == kQuietBatchBytes) {
        if (below(2) == 0) log_.append(partition, kQuietBatchBytes, now_ms_);
        continue;
      }
      const std::int64_t steady_bytes = workload_.steady_bytes;
      const std::int64_t bytes = steady_bytes > 0
                                     ? steady_bytes - below(steady_bytes / 10)
                                     : busy_bytes_ >> (partition.number % 3 * 4 + static_cast<unsigned>(below(2)));
      if (bytes == 0) continue;
      if (log_.used_bytes() + bytes > workload_.disk_bytes - kReserveBytes) {
        has_refused_ = true;
        ++refusals;
        continue;
      }
      log_.append(partition, bytes, now_ms_);
      appended_ = {appended_.all + bytes, appended_.small + (partition.batch_bytes < kScatteredRunBytes ? bytes : 0)};
    }
    if (!workload_.uniform && below(12) == 0) delete_something();
    if (workload_.steady_bytes == 0 && below(30) == 0) crash();
  }

  void delete_something() {
    ++deletions_;
    const auto chosen = log_.partitions.begin() + below(std::ssize(log_.partitions));
    Partition& partition = *chosen;
    const std::int64_t kind = below(3);
    if (kind == 0) had_records_deleted_.insert(partition.number);
    if (kind == 0) return move_start(partition, partition.start + below(partition.end() - partition.start + 1));
    for (std::int64_t offset = partition.start; offset < partition.end(); ++offset) stop_serving(partition, offset);
    if (kind == 1) {  // a compaction that happens to leave the sizes as they are
      if (log_.used_bytes() + partition.bytes_of(partition.boundary, partition.end()) < workload_.disk_bytes / 2) {
        partition.boundary = partition.clean_end = partition.end();
        return;
      }
    }
    drops_[partition.topic()] = {SimulatedLog::files_with(partition, 0, INT64_MAX), erasure_ms(partition.policy), 1};
    log_.partitions.erase(chosen);
    create_topic();
    if (below(3) == 0) crash();
  }

  void crash() {
    drops_.clear();
    log_.spares.clear();
    deadlines_ = LogDeadlines::decode(stored_.bytes()).value();
    segments_.crash();
    start_cleaner();
  }

  void start_cleaner() {
    plan_ = {};
    schedule_ = {};
    started_ms_ = now_ms_;
    schedule_.configure({.initial_delay_ms = 30'000, .retention_interval_ms = kCheckMs, .backoff_ms = INT64_MAX});
  }

  CleanerSchedule::Observation observe() const {
    return {now_ms_ - started_ms_, now_ms_, {appended_, 16 * kMiB}, deletions_, disk(), has_refused_};
  }

  DiskPressure disk() const {
    const std::int64_t available_bytes = workload_.disk_bytes - log_.used_bytes();
    return {available_bytes < workload_.disk_bytes / 5, available_bytes, workload_.disk_bytes};
  }

  static std::int64_t expired_ms(const Partition& partition, std::int64_t offset) {
    return partition.policy.retention.ms < 0 ? INT64_MAX
                                             : partition.at(offset).timestamp + partition.policy.retention.ms;
  }

  /// The deadline counts from the record's expiry, if that came first.
  void stop_serving(const Partition& partition, std::int64_t offset) {
    // A check that finds a step just due has used up the rule's slack, and the work takes some rounds.
    constexpr std::int64_t kWorkMs = 5 * 60'000;
    const std::int64_t since_ms = std::min(now_ms_, expired_ms(partition, offset));
    log_.stop_serving(partition, offset, since_ms + partition.policy.segment_ms + kCheckMs + kWorkMs);
  }

  void move_start(Partition& partition, std::int64_t start) {
    for (; partition.start < start; ++partition.start) stop_serving(partition, partition.start);
    partition.boundary = std::max(partition.boundary, start);
  }

  bool is_oldest_beyond_limit(const Partition& partition, RetentionStep step) const {
    if (partition.start == partition.end()) return false;
    const std::int64_t limit = partition.policy.retention.bytes;
    return expired_ms(partition, partition.start) < now_ms_ - step.ms ||
           (limit >= 0 && partition.bytes_of(partition.start + 1, partition.end()) >= limit + step.bytes);
  }

  void apply_retention(const CleanerSchedule::Observation& seen) {
    for (Partition& partition : log_.partitions) {
      if (!is_oldest_beyond_limit(partition, step_at_check(segments_.survey_of(partition), seen, plan_))) continue;
      while (is_oldest_beyond_limit(partition, {})) move_start(partition, partition.start + 1);
    }
    segments_.update(now_ms_, true);
    for (const Partition& partition : log_.partitions) expect_no_needless_shrinking(partition);
  }

  /// The exceptions are those of docs/internals/decisions/cleaning.md.
  void expect_no_needless_shrinking(const Partition& partition) {
    const CleaningPolicy& policy = partition.policy;
    const std::int64_t share = std::clamp<std::int64_t>(32'768 / workload_.partitions, 8, 256);
    const bool exceeds_share = policy.retention.ms + kCheckMs >= share * std::max(policy.segment_ms, kCheckMs);
    const bool is_unpredictable =
        had_records_deleted_.contains(partition.number) || (policy.retention.bytes >= 0 && workload_.steady_bytes == 0);
    if (!exceeds_share && !is_unpredictable) {
      ASSERT_EQ(segments_.recopied_bytes[partition.number], 0)
          << "retention.ms=" << policy.retention.ms << ", segment.ms=" << policy.segment_ms;
    }
    segments_max = std::max<std::int64_t>(segments_max, std::ssize(segments_.of(partition)));
  }

  void update_deadlines(const Survey& survey) {
    for (const LogDeadlines::Loss& loss : deadlines_.take_losses(survey)) {
      const Partition& partition = log_.partitions[loss.partition];
      deadlines_.note_files(SimulatedLog::files_with(partition, loss.begin.value, loss.end.value),
                            erasure_ms(partition.policy), now_ms_);
    }
    deadlines_.note_drops(std::exchange(drops_, {}), {}, now_ms_);
    deadlines_.finish_round({survey, log_.positions(), log_.spares, {}, now_ms_, kCheckMs});
    if (deadlines_.is_changed()) stored_ = deadlines_.encode();
    deadlines_.note_stored();
  }

  void run_round(const CleanerSchedule::Observation& seen, const CleanerSchedule::Checks& checks) {
    if (checks.retention) apply_retention(seen);
    log_.free_dead_files();
    const Survey survey = log_.survey();
    update_deadlines(survey);
    std::vector<FileUse> files = measure_files(survey, log_.files);
    for (FileUse& use : files)
      if (punched_.contains(use.file.position)) use.punched = punched_[use.file.position];
    const std::int64_t available_bytes = workload_.disk_bytes - log_.used_bytes();
    if (available_bytes < workload_.disk_bytes / 5 + 4 * kFileBytes) short_at_ms_ = now_ms_;
    const DirectoryState state{.survey = survey,
                               .deadlines = deadlines_.by_file(),
                               .files = files,
                               .spares = log_.spares,
                               .active_since_ms = deadlines_.active_since_ms(),
                               .tail_bytes = seen.traffic.tail_bytes,
                               .appended = appended_,
                               .disk = disk(),
                               .resuming_bytes = kReserveBytes,
                               .has_refused = seen.has_refused,
                               .punches_holes = workload_.quiet_partitions > 0,
                               .now_ms = now_ms_,
                               .uptime_ms = seen.uptime_ms,
                               .retention_interval_ms = kCheckMs,
                               .retention_checked_ms = checks.retention_checked_ms};
    plan_ = plan_cleaning(state, std::move(plan_.memory));
    std::int64_t bytes = 0;
    for (const auto& [index, boundary] : plan_.boundaries) {
      Partition& partition = log_.partitions[index];
      bytes += partition.bytes_of(std::exchange(partition.boundary, boundary.value), boundary.value);
    }
    moved_bytes += bytes;
    now_ms_ += bytes / kCopiedBytesPerMs + std::ssize(plan_.boundaries) * kMovedPartitionMs;
    for (const FileUse& use : files) {
      if (!std::ranges::binary_search(plan_.punched_files, use.file.position)) continue;
      log_.punch(use);
      punched_[use.file.position] = {use.live_bytes()};
      ++punched_files;
      schedule_.request_round();
    }
    // The model's segments keep the entry headers, which real ones drop.
    EXPECT_LE(bytes - bytes / 10, std::max<std::int64_t>(available_bytes, 0)) << "a plan fits into the free space";
    if (plan_.kind == MoveKind::kOptional) {
      EXPECT_FALSE(state.has_refused || state.disk.eager) << "optional work stops first";
    }
    if (plan_.discards_spares) log_.discard_pool();
    if (plan_.rolls) log_.roll(now_ms_);
    segments_.update(now_ms_, false);
    log_.free_dead_files();
    if (bytes > 0) schedule_.request_round();
    if (bytes == 0 && !plan_.rolls && plan_.punched_files.empty()) expect_space_bound();
    if (checks.retention) note_peaks();
  }

  void note_peaks() {
    std::int64_t inodes = std::ssize(log_.files);
    for (const Partition& partition : log_.partitions) inodes += 1 + 3 * std::ssize(segments_.of(partition));
    peaks = {std::max(peaks.files, std::ssize(log_.files)), std::max(peaks.inodes, inodes),
             std::max(peaks.bytes, log_.used_bytes())};
  }

  /// Where space is short, erasure may be late, but the broker has to know.
  void expect_erased_in_time() {
    for (const auto& [file, due_ms] : log_.due_ms) {
      if (due_ms >= now_ms_ || !log_.is_on_disk(file)) continue;
      ASSERT_GT(short_at_ms_, now_ms_ - 2 * kCheckMs)
          << "file " << file.value << " is " << now_ms_ - due_ms << " ms late";
      ASSERT_TRUE(deadlines_.is_overdue(file, now_ms_ + kCheckMs)) << "file " << file.value;
    }
  }

  /// Live records and their second copies take at most one and a half times the live bytes, plus three files. Deleted
  /// records take at most as much as the live ones where the retention is uniform, and are otherwise bounded by time.
  void expect_space_bound() {
    std::int64_t live_bytes = 0;
    std::int64_t copied_bytes = 0;
    for (const Partition& partition : log_.partitions) {
      live_bytes += partition.bytes_of(partition.start, partition.end());
      for (const auto& [file, offsets] : partition.slices) {
        const std::int64_t from = std::max(offsets.first, partition.start);
        if (from < std::min(offsets.second, partition.boundary))
          copied_bytes += partition.bytes_of(from, std::min(offsets.second, partition.boundary));
      }
    }
    const std::int64_t bytes_max = live_bytes + live_bytes / 2 + 3 * kFileBytes;
    ASSERT_LE(workload_.uniform ? log_.used_bytes() : live_bytes + copied_bytes, bytes_max);
  }

  static constexpr std::int64_t kReserveBytes = 32 * kMiB;

  SplitMix random_;
  const Workload workload_;
  std::int64_t now_ms_ = 1'700'000'000'000;
  SimulatedLog log_{kFileBytes, now_ms_};
  SimulatedSegments segments_{log_, {kCheckMs, workload_.partitions}};
  std::set<std::uint32_t> had_records_deleted_;
  std::map<LogPosition, FileUse::Punched> punched_;
  LogDeadlines deadlines_;
  NumberList stored_;
  DroppedRecords drops_;
  CleanerSchedule schedule_;
  Plan plan_;
  AppendedBytes appended_;
  std::uint32_t topics_ = 0;
  std::int64_t busy_bytes_ = 30 * kMiB;
  std::int64_t traffic_ms_ = now_ms_ + 1;  // the first round precedes it
  std::uint64_t deletions_ = 0;
  std::int64_t started_ms_ = 0;
  std::int64_t short_at_ms_ = 0;
  bool has_refused_ = false;
};

TEST(PlannerSimulation, ErasesInTimeAndBoundsSecondCopiesWithMixedTopicsOnAnyDisk) {
  constexpr std::array kDisks{kLargeDiskBytes, 6 * kFileBytes, kLargeDiskBytes, 16 * kFileBytes};
  std::int64_t moved_bytes = 0;
  const std::uint64_t seed = test_seed();
  for (std::uint64_t run = 0; run < test_scale(8, 120) && !HasFailure(); ++run) {
    SCOPED_TRACE(run);
    Simulation simulation(seed + run,
                          {.disk_bytes = kDisks[run % kDisks.size()], .partitions = run % 3 == 0 ? 4000 : 6});
    simulation.run(120);
    EXPECT_LE(simulation.moved_bytes, simulation.appended_bytes());
    moved_bytes += simulation.moved_bytes;
  }
  EXPECT_GT(moved_bytes, 10 * kFileBytes);
}

TEST(PlannerSimulation, KeepsTheSpaceBoundWithOneRetentionAndCopiesOnlyScatteredRecords) {
  const std::uint64_t seed = test_seed();
  for (std::uint64_t run = 0; run < test_scale(6, 60) && !HasFailure(); ++run) {
    SCOPED_TRACE(run);
    const CleaningPolicy policy{.retention = {.ms = std::array{kDayMs, 7 * kDayMs, 30 * kDayMs}[run % 3]},
                                .relocates_scattered = run % 2 == 1,
                                .segment_ms = run % 4 == 0 ? kDayMs : 7 * kDayMs};
    Simulation simulation(seed + run, {.uniform = policy});
    simulation.run(120);
    if (!policy.relocates_scattered) {
      EXPECT_EQ(simulation.moved_bytes, 0) << "each file expires as a whole in time";
    }
    EXPECT_EQ(simulation.refusals, 0);
  }
}

TEST(PlannerSimulation, CopiesNothingWhenTrafficResumesAfterAllRecordsHaveExpired) {
  constexpr std::uint64_t kSeedWithAQuietWeek = 1'594'523'045;
  Simulation simulation(
      kSeedWithAQuietWeek,
      {.uniform = CleaningPolicy{.retention = {.ms = kDayMs}, .relocates_scattered = false, .segment_ms = 7 * kDayMs}});
  simulation.run(60);
  EXPECT_EQ(simulation.moved_bytes, 0);
}

TEST(PlannerSimulation, CopiesNoRecordTwiceInSteadyRetentionWithinTheShareOfSegments) {
  struct Case {
    const char* name;
    CleaningPolicy policy;
    std::int64_t partitions;
    std::int64_t steady_bytes;
  };
  const std::vector<Case> cases{
      {"defaults", {.retention = {.ms = 7 * kDayMs}, .segment_ms = 7 * kDayMs}, 4000, 20 * kMiB},
      {"the whole share", {.retention = {.ms = 7 * kDayMs}, .segment_ms = kDayMs}, 4000, 100'000},
      {"the whole share in bursts", {.retention = {.ms = 7 * kDayMs}, .segment_ms = kDayMs}, 4000, 0},
      {"a short segment.ms", {.retention = {.ms = 28 * kDayMs}, .segment_ms = kHourMs}, 100, 4 * kMiB},
      {"a size", {.retention = {.bytes = 100 * kMiB}, .segment_ms = 7 * kDayMs}, 4000, 4 * kMiB},
      {"a size and little traffic", {.retention = {.bytes = 2 * kMiB}, .segment_ms = kDayMs}, 100, 50'000},
  };
  for (const Case& each : cases) {
    SCOPED_TRACE(each.name);
    CleaningPolicy policy = each.policy;
    policy.relocates_scattered = true;
    Simulation simulation(test_seed(),
                          {.uniform = policy, .partitions = each.partitions, .steady_bytes = each.steady_bytes});
    simulation.run(120);
    EXPECT_TRUE(simulation.moved_bytes > 0 || each.steady_bytes == 0) << "the records get into segments";
    EXPECT_EQ(simulation.recopied_bytes(), 0);
  }
}

TEST(PlannerSimulation, ShrinksInsteadOfExceedingTheShareOfSegments) {
  const CleaningPolicy policy{.retention = {.ms = 28 * kDayMs}, .relocates_scattered = true, .segment_ms = kHourMs};
  Simulation simulation(test_seed(), {.uniform = policy, .partitions = 4000, .steady_bytes = 4 * kMiB});
  simulation.run(120);
  EXPECT_GT(simulation.recopied_bytes(), 0);
  EXPECT_LE(simulation.recopied_bytes(), 2 * simulation.moved_bytes);
  EXPECT_LE(simulation.segments_max, 64);
}

TEST(PlannerSimulation, FilesInodesAndSpaceLevelOffBesideQuietPartitions) {
  struct Case {
    const char* name;
    CleaningPolicy busy;
    bool has_holes;
  };
  const auto partitions = static_cast<std::int64_t>(test_scale(1000, 10'000));
  const auto quarter_days = static_cast<int>(test_scale(6, 91));
  const CleaningPolicy quiet{
      .retention = {.ms = quarter_days / 3 * kDayMs}, .relocates_scattered = true, .segment_ms = kHourMs};
  for (const Case& each :
       {Case{"erased within an hour", {.retention = {.ms = kDayMs}, .segment_ms = kHourMs}, false},
        Case{"erased within a week", {.retention = {.ms = kHourMs}, .segment_ms = 7 * kDayMs}, true}}) {
    SCOPED_TRACE(each.name);
    Simulation simulation(test_seed(), {.uniform = each.busy,
                                        .partitions = partitions,
                                        .steady_bytes = 4 * kMiB,
                                        .quiet_partitions = partitions,
                                        .quiet_policy = quiet});
    simulation.run(2 * quarter_days);
    const Peaks first = simulation.peaks;
    simulation.run(2 * quarter_days);
    const Peaks second = simulation.peaks;
    std::cout << "counted: " << each.name << ", the peaks of two halves: " << first.files << " and " << second.files
              << " files, " << first.inodes << " and " << second.inodes << " inodes, " << first.bytes / kMiB << " and "
              << second.bytes / kMiB << " MiB; " << simulation.punched_files << " punched files\n";
    EXPECT_LE(second.files, first.files + 2);
    EXPECT_LE(second.inodes, first.inodes + first.inodes / 10);
    EXPECT_LE(second.bytes, first.bytes + first.bytes / 10);
    EXPECT_LE(simulation.segments_max, 64);
    EXPECT_TRUE(simulation.punched_files > 0 || !each.has_holes);
  }
}

}  // namespace planner_test
}  // namespace
}  // namespace braid::storage
