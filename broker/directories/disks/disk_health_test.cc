#include "broker/directories/disks/disk_health.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/directories/limits.h"

namespace braid::broker::disk_health_test {

using namespace std::chrono_literals;
using Space = DiskHealth::Space;

struct Disk {
  DiskHealth health{3s};
  DiskHealth::Sample sample;

  /// Returns the worst state within this time. `each` runs before every sample.
  DiskState pass(std::chrono::milliseconds time, const std::function<void()>& each = [] {}) {
    DiskState worst = DiskState::kHealthy;
    for (; time > 0ms; time -= kDiskSampleInterval) {
      each();
      health.observe(sample, kDiskSampleInterval);
      worst = std::max(worst, health.state());
    }
    return worst;
  }
  void begin_write(std::int64_t bytes) {
    sample.appended.value += bytes;
    sample.activity.oldest_call = static_cast<std::uint64_t>(sample.appended.value);
    sample.activity.writing_bytes = bytes;
  }
  void finish_write() {
    sample.progress.written = sample.progress.synced = sample.appended;
    sample.activity.oldest_call = 0;
    sample.activity.writing_bytes = 0;
  }
  std::chrono::milliseconds time_until(DiskState state) {
    std::chrono::milliseconds time{0};
    for (; health.state() != state && time < 1h; time += kDiskSampleInterval) pass(kDiskSampleInterval);
    return time;
  }
};

TEST(DiskHealth, ReportsAHungReadAfterTwiceTheTimeoutAndLaterOnASlowDisk) {
  for (const auto& [sync_time, timeout] : {std::pair(0s, 6s), std::pair(1s, 10s), std::pair(10s, 30s)}) {
    Disk disk;
    disk.sample.activity.sync_time = sync_time;
    EXPECT_EQ(disk.pass(timeout - 250ms, [&] { disk.sample.read_stall += kDiskSampleInterval; }), DiskState::kHealthy);
    disk.sample.read_stall += kDiskSampleInterval;
    EXPECT_EQ(disk.pass(250ms), DiskState::kHung);
  }
}

TEST(DiskHealth, ReportsAHungWriteAfterTheTimeoutEvenIfAppendsContinue) {
  Disk disk;
  disk.begin_write(100);
  EXPECT_EQ(disk.pass(3s, [&] { disk.sample.appended.value += 10 << 20; }), DiskState::kHealthy);
  EXPECT_EQ(disk.pass(250ms), DiskState::kHung);
  disk.finish_write();
  EXPECT_EQ(disk.time_until(DiskState::kHealthy), kDiskAlarmHoldMin);
}

TEST(DiskHealth, ReportsAHungAllocationThatKeepsProducersWaiting) {
  Disk disk;
  disk.sample.activity.oldest_call = 1;
  EXPECT_EQ(disk.pass(1min), DiskState::kHealthy) << "the log does not wait for this call";
  disk.sample.for_records = Space::kBusy;
  EXPECT_EQ(disk.time_until(DiskState::kHung), 3s);
}

TEST(DiskHealth, ToleratesALargeWriteToASlowDisk) {
  Disk disk;
  disk.begin_write(40'000'000);
  EXPECT_EQ(disk.pass(23s), DiskState::kHealthy);
  EXPECT_EQ(disk.pass(1s), DiskState::kHung);
}

TEST(DiskHealth, ToleratesFsyncsThatAreAlwaysSlow) {
  Disk disk;
  disk.sample.activity.sync_time = 2s;
  disk.begin_write(100);
  EXPECT_EQ(disk.pass(10s), DiskState::kHealthy);
}

TEST(DiskHealth, ToleratesALongGroupOfShortCalls) {
  Disk disk;
  disk.begin_write(100);
  EXPECT_EQ(disk.pass(10min, [&] { ++disk.sample.activity.oldest_call; }), DiskState::kHealthy);
}

TEST(DiskHealth, ToleratesALongCallWhileTheLogAdvances) {
  Disk disk;
  disk.begin_write(1 << 20);
  EXPECT_EQ(disk.pass(10min, [&] { ++disk.sample.progress.written.value; }), DiskState::kHealthy);
}

TEST(DiskHealth, WaitsTenTimeoutsWhileOtherFsyncsComplete) {
  Disk disk;
  disk.begin_write(100);
  const auto sync = [&] { ++disk.sample.activity.sync_count; };
  EXPECT_EQ(disk.pass(30s, sync), DiskState::kHealthy);
  EXPECT_EQ(disk.pass(250ms, sync), DiskState::kHung);
}

TEST(DiskHealth, DoesNotBlameTheDiskForAPausedProcessOrAWriterWithoutCpu) {
  Disk disk;
  disk.begin_write(100);
  disk.pass(250ms);
  disk.health.observe(disk.sample, 1h);
  EXPECT_EQ(disk.health.state(), DiskState::kHealthy);
  disk.sample.activity.oldest_call = 0;
  EXPECT_EQ(disk.pass(10min), DiskState::kHealthy);
}

TEST(DiskHealth, IgnoresAShortRefusalAndAFullWriteBuffer) {
  Disk disk;
  for (const Space next : {Space::kGranted, Space::kBusy}) {
    disk.sample.for_records = Space::kRefused;
    EXPECT_EQ(disk.pass(750ms), DiskState::kHealthy);
    disk.sample.for_records = next;
    EXPECT_EQ(disk.pass(1min), DiskState::kHealthy);
  }
}

TEST(DiskHealth, TellsAFullDiskFromAnUnwritableOne) {
  Disk disk;
  disk.sample.for_records = Space::kRefused;
  EXPECT_EQ(disk.pass(1min), DiskState::kFull);
  disk.sample.for_metadata = Space::kRefused;
  EXPECT_EQ(disk.time_until(DiskState::kUnwritable), kDiskFullDelay);
}

TEST(DiskHealth, WaitsLongerAfterEachRepeatedFaultAndForgetsThemLater) {
  Disk disk;
  const auto recovery_time = [&] {
    disk.sample.for_records = Space::kRefused;
    disk.time_until(DiskState::kFull);
    disk.sample.for_records = Space::kGranted;
    return disk.time_until(DiskState::kHealthy);
  };
  for (const auto expected : {1s, 2s, 4s, 8s, 16s, 32s, 60s, 60s}) EXPECT_EQ(recovery_time(), expected);
  disk.pass(kDiskAlarmMemory);
  EXPECT_EQ(recovery_time(), 1s);
}

}  // namespace braid::broker::disk_health_test
