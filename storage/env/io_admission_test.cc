#include "storage/env/io_admission.h"
#include <gtest/gtest.h>
#include <algorithm>
#include <map>
#include <vector>
#include "storage/env/split_mix.h"

namespace braid::storage::io_admission_test {
namespace {

using namespace std::chrono_literals;
using protocol::Instant;
using std::chrono::nanoseconds;

/// Readers that never stop, and one durable writer, on a disk with a single first-come queue.
class DiskSimulation {
 public:
  struct Totals {
    std::map<IoClass, double> mib_per_second;
    nanoseconds write_p99{0};
    nanoseconds wait_max{0};
  };

  DiskSimulation(std::uint64_t seed, const std::vector<IoClass>& classes) : random_(seed) {
    for (const IoClass io_class : classes) readers_.push_back({io_class});
  }

  Totals run(double disk_mib_per_second, std::chrono::seconds duration) {
    bytes_per_second_ = disk_mib_per_second * (1 << 20);
    totals_ = {};
    std::vector<nanoseconds> writes;
    for (const Instant end = now_ + duration; now_ < end; now_ += 100us) {
      for (Reader& reader : readers_) advance(reader);
      if (now_ < write_done_at_) continue;
      admission_.note_durable_write(write_began_at_, now_);
      writes.push_back(now_ - std::exchange(write_began_at_, now_));
      write_done_at_ = submit(8192);
    }
    std::ranges::sort(writes);
    totals_.write_p99 = writes[writes.size() * 99 / 100];
    for (auto& [io_class, mib] : totals_.mib_per_second) mib /= static_cast<double>(duration.count());
    return totals_;
  }

  /// Only before run(). The readers are idle, and each write takes this long.
  void write_alone(nanoseconds each, int count) {
    for (int i = 0; i < count; ++i, now_ += each) admission_.note_durable_write(now_, now_ + each);
    write_began_at_ = now_;
  }

 private:
  struct Reader {
    IoClass io_class;
    std::optional<IoAdmission::Request> request = {};
    std::optional<Instant> done_at = {};
  };

  Instant submit(std::int64_t bytes) {
    const std::chrono::duration<double> transfer(static_cast<double>(bytes) / bytes_per_second_);
    free_at_ = std::max(free_at_, now_) + std::chrono::round<nanoseconds>(transfer);
    return free_at_ + std::chrono::microseconds(300 + random_.below(400));
  }

  void advance(Reader& reader) {
    if (!reader.request) {
      reader.request = admission_.enqueue(reader.io_class, static_cast<std::int64_t>(random_.below(8 << 20)), now_);
    } else if (!reader.done_at && !admission_.try_admit(*reader.request, now_)) {
      reader.done_at = submit(reader.request->bytes);
      totals_.wait_max = std::max(totals_.wait_max, now_ - reader.request->queued_at);
      EXPECT_LE(admission_.in_flight_bytes(), std::max(admission_.limit_bytes(), reader.request->bytes));
    } else if (reader.done_at && now_ >= *reader.done_at) {
      admission_.release(*reader.request, now_);
      totals_.mib_per_second[reader.io_class] += static_cast<double>(reader.request->bytes) / (1 << 20);
      reader = {reader.io_class};
    }
  }

  SplitMix random_;
  IoAdmission admission_;
  std::vector<Reader> readers_;
  double bytes_per_second_ = 0;
  Totals totals_;
  Instant now_;
  Instant free_at_;
  Instant write_began_at_;
  Instant write_done_at_;
};

TEST(IoAdmission, KeepsWritesFastAndTheDiskBusyWithAnyNumberOfReaders) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    auto totals = DiskSimulation(seed, std::vector(seed * 2, IoClass::kForeground)).run(125, 2s);
    EXPECT_LT(totals.write_p99, 8ms) << seed;
    EXPECT_GT(totals.mib_per_second[IoClass::kForeground], 85) << seed;
    EXPECT_LT(totals.wait_max, 100ms) << seed;
  }
}

TEST(IoAdmission, FollowsADiskThatLosesAndRegainsItsSpeed) {
  DiskSimulation disk(1, {IoClass::kForeground});
  for (int round = 0; round < 2; ++round) {
    EXPECT_GT(disk.run(3000, 2s).mib_per_second[IoClass::kForeground], 1200);
    disk.run(125, 1s);
    EXPECT_LT(disk.run(125, 1s).write_p99, 8ms);
  }
}

TEST(IoAdmission, GivesBackgroundWorkASmallShareBesideAConsumerAndAllOfAnIdleDisk) {
  auto shared = DiskSimulation(1, {IoClass::kForeground, IoClass::kBackground}).run(125, 2s).mib_per_second;
  EXPECT_GT(shared[IoClass::kBackground], 10);
  EXPECT_GT(shared[IoClass::kForeground], 3 * shared[IoClass::kBackground]);
  EXPECT_GT(DiskSimulation(1, {IoClass::kBackground}).run(125, 2s).mib_per_second[IoClass::kBackground], 80);
}

TEST(IoAdmission, AdmitsAHigherClassFirstAndEverythingAfterABoundedWait) {
  IoAdmission admission;
  const Instant start;
  const auto consumer = admission.enqueue(IoClass::kForeground, kIoPieceBytes, start);
  const auto urgent = admission.enqueue(IoClass::kHigh, kIoPieceBytes, start + 1ms);
  ASSERT_TRUE(admission.try_admit(consumer, start + 1ms));
  EXPECT_FALSE(admission.try_admit(urgent, start + 1ms));
  ASSERT_EQ(admission.try_admit(consumer, start + 2ms), start + kIoWaitMax);
  EXPECT_FALSE(admission.try_admit(consumer, start + kIoWaitMax)) << "the urgent request hangs";
}

TEST(IoAdmission, AStalledCallDelaysOtherRequestsOnlyOnce) {
  IoAdmission admission;
  const auto stalled = admission.enqueue(IoClass::kBackground, kIoPieceBytes, Instant{});
  ASSERT_FALSE(admission.try_admit(stalled, Instant{}));
  const Instant now = Instant{} + kIoWaitMax;
  const auto next = admission.enqueue(IoClass::kHigh, kIoPieceBytes, now);
  ASSERT_FALSE(admission.try_admit(next, now));
  admission.release(stalled, now);
  EXPECT_EQ(admission.in_flight_bytes(), kIoPieceBytes);
}

TEST(IoAdmission, DoesNotTakeWritesThatAnotherProgramSlowedDownAsTheNorm) {
  DiskSimulation disk(1, std::vector(4, IoClass::kForeground));
  disk.write_alone(100ms, 200);
  EXPECT_LT(disk.run(125, 3s).write_p99, 20ms);
}

TEST(IoAdmission, ShortBurstsOnTheDisksCreditDoNotAddUpToALargeLimit) {
  IoAdmission admission;
  Instant now;
  for (int write = 0; write < 20'000; ++write, now += 1ms) {
    if (write % 1000 < 20) {
      const auto request = admission.enqueue(IoClass::kForeground, kIoLimitBytesMax, now);
      ASSERT_FALSE(admission.try_admit(request, now));
      admission.release(request, now + 500us);
    }
    admission.note_durable_write(now, now + 1ms);
  }
  EXPECT_LT(admission.limit_bytes(), 2 * kIoPieceBytes);
}

TEST(IoAdmission, DoesNotRaiseALimitThatIsNotUsed) {
  IoAdmission admission;
  for (Instant now; now < Instant{} + 1s; now += 1ms) {
    const auto request = admission.enqueue(IoClass::kForeground, 1, now);
    ASSERT_FALSE(admission.try_admit(request, now));
    ASSERT_EQ(admission.in_flight_bytes(), kIoOperationBytes);
    admission.note_durable_write(now, now + 1ms);
    admission.release(request, now + 1ms);
  }
  EXPECT_EQ(admission.limit_bytes(), kIoPieceBytes);
}

}  // namespace
}  // namespace braid::storage::io_admission_test
