#include "storage/space/admission.h"

#include <gtest/gtest.h>

#include <optional>
#include <vector>

namespace braid::storage::admission_test {
namespace {

using enum Purpose;
using Refusal = std::optional<StorageErrc>;

constexpr std::int64_t kKiB = 1024;
constexpr std::int64_t kMiB = 1024 * kKiB;
constexpr Refusal kGranted;
constexpr Refusal kWaits = StorageErrc::not_yet;
constexpr Refusal kFull = StorageErrc::disk_full;

/// The reserve has 8 MiB when it is whole.
constexpr ReserveState kWhole{.left_bytes = 8 * kMiB, .floor_bytes = 6 * kMiB, .can_free_more = true};
constexpr ReserveState released(std::int64_t left_bytes) {
  return {.is_released = true, .left_bytes = left_bytes, .floor_bytes = 6 * kMiB};
}

/// A shared log that keeps back a margin of 1 MiB, and 10 MiB for a snapshot.
SpaceAccount shared_log(std::int64_t free_bytes, const ReserveState& reserve = kWhole, bool is_full = true) {
  return {.is_preallocated = true,
          .is_full = is_full,
          .free_bytes = free_bytes,
          .kept_bytes = 11 * kMiB,
          .margin_bytes = kMiB,
          .reserve = reserve};
}

/// A log per partition whose records leave 16 MiB free.
SpaceAccount partition_logs(std::int64_t free_bytes, std::int64_t reserve_file_bytes = 8 * kMiB) {
  ReserveState reserve = released(free_bytes + reserve_file_bytes);
  reserve.is_released = reserve_file_bytes < 8 * kMiB;
  return {.is_full = true,
          .free_bytes = free_bytes,
          .kept_bytes = 16 * kMiB,
          .margin_bytes = 16 * kMiB,
          .reserve = reserve};
}

TEST(Admission, EachPurposeLeavesSpaceForTheLaterOnes) {
  struct Case {
    const char* name;
    SpaceAccount account;
    std::optional<Purpose> first_granted;  // the earlier ones get `refusal`
    Refusal refusal = kFull;
  };
  constexpr std::int64_t kSnapshot = 10 * kMiB;
  for (const auto& [name, account, first_granted, refusal] : std::vector<Case>{
           {"blocks for records", shared_log(11 * kMiB + kKiB), kProduce},
           {"a byte less", shared_log(11 * kMiB + kKiB - 1), kCommit},
           {"blocks that will be allocated", shared_log(11 * kMiB, kWhole, false), kCommit, kWaits},
           {"no blocks yet", shared_log(0, kWhole, false), std::nullopt, kWaits},
           {"a quarter of the margin is gone", shared_log(kSnapshot + 768 * kKiB), kProducerState},
           {"half of the margin is gone", shared_log(kSnapshot + 512 * kKiB), kConfig},
           {"three quarters are gone", shared_log(kSnapshot + 256 * kKiB, released(0)), kEssential},
           {"only the snapshot's blocks are left", shared_log(kSnapshot, released(0)), kEssential},
           {"no block is left", shared_log(0, released(0)), std::nullopt},
           {"blocks from a released reserve", shared_log(20 * kMiB, released(7 * kMiB)), kCommit},
           {"the reserve is at its floor", shared_log(20 * kMiB, released(6 * kMiB)), kProducerState},
           {"free space for records", partition_logs(16 * kMiB + kKiB), kProduce},
           {"only the headroom is free", partition_logs(16 * kMiB), kCommit},
           {"the reserve has not been restored", partition_logs(100 * kMiB, 0), kCommit},
           {"another program has taken the headroom", partition_logs(0), kCommit},
           {"the reserve file is at its floor", partition_logs(0, 6 * kMiB), kProducerState},
           {"a quarter of the reserve file is left", partition_logs(0, 2 * kMiB), kConfig},
           {"the writer will have to wait", partition_logs(0, 0), kConfig},
       }) {
    for (std::size_t index = 0; index < kPurposeCount; ++index) {
      const auto purpose = static_cast<Purpose>(index);
      const Refusal expected = first_granted && purpose >= *first_granted ? kGranted : refusal;
      EXPECT_EQ(admit_write(account, {}, purpose, kKiB).refusal, expected) << name << ", purpose " << index;
    }
  }
}

TEST(Admission, LimitsTheSumOfSmallWritesUntilThereIsOrdinarySpaceAgain) {
  struct Case {
    const char* name;
    SpaceAccount account;
    Purpose purpose;
    std::int64_t admitted_bytes;
  };
  constexpr std::int64_t kTriedBytes = 4 * kMiB;
  const SpaceAccount refilled = shared_log(11 * kMiB, released(8 * kMiB));
  for (const auto& [name, account, purpose, admitted_bytes] : std::vector<Case>{
           {"producer state in the shared log", refilled, kProducerState, 256 * kKiB},
           {"metadata in the shared log", refilled, kMetadata, 256 * kKiB},
           {"metadata beside a whole reserve", shared_log(11 * kMiB - 1), kMetadata, 256 * kKiB},
           {"metadata in the log per partition", partition_logs(15 * kMiB), kMetadata, 256 * kKiB},
           {"metadata while records fit", partition_logs(100 * kMiB), kMetadata, kTriedBytes},
           {"configuration in the shared log", refilled, kConfig, 2 * kMiB},
           {"configuration in the log per partition", partition_logs(0), kConfig, 2 * kMiB},
           {"commits within their part of the headroom", partition_logs(13 * kMiB), kCommit, kTriedBytes},
           {"commits beyond it", partition_logs(11 * kMiB), kCommit, 2 * kMiB},
           {"upkeep", refilled, kUpkeep, kTriedBytes},
           {"deletions", refilled, kEssential, kTriedBytes},
       }) {
    AllowanceUse used;
    std::int64_t sum = 0;
    for (; sum < kTriedBytes; sum += kKiB) {
      used.renew(account);
      if (admit_write(account, used, purpose, kKiB).refusal) break;
      used.charge(purpose, kKiB);
    }
    EXPECT_EQ(sum, admitted_bytes) << name;
    used.renew(partition_logs(100 * kMiB));
    EXPECT_EQ(admit_write(account, used, purpose, kKiB).refusal, kGranted) << name;
  }
}

TEST(Admission, OnlyCommitsAreChargedForOtherPurposes) {
  AllowanceUse used;
  used.charge(kProducerState, 2 * kMiB);
  EXPECT_EQ(admit_write(partition_logs(11 * kMiB), used, kCommit, kKiB).refusal, kFull);
  EXPECT_EQ(admit_write(partition_logs(11 * kMiB), used, kMetadata, kKiB).refusal, kGranted);
}

TEST(Admission, DeletionsAndConfigurationChangesWaitForSpaceThatMaintenanceCanFree) {
  const SpaceAccount account = shared_log(0);
  EXPECT_EQ(admit_write(account, {}, kUpkeep, kKiB).refusal, kFull);
  EXPECT_EQ(admit_write(account, {}, kConfig, kKiB).refusal, kWaits);
  EXPECT_EQ(admit_write(account, {}, kEssential, kKiB).refusal, kWaits);
}

TEST(Admission, AWriteBeyondItsAllowanceAsksOnlyForOrdinarySpace) {
  const SpaceAccount account = shared_log(10 * kMiB, kWhole, false);
  EXPECT_EQ(admit_write(account, {}, kMetadata, kKiB).supply_for, kMetadata);
  EXPECT_EQ(admit_write(account, {}, kMetadata, kMiB).supply_for, kProduce);
  EXPECT_EQ(admit_write(account, {}, kMetadata, kMiB).refusal, kWaits);
  EXPECT_EQ(admit_write(account, {}, kEssential, kMiB).supply_for, std::nullopt);
}

TEST(Admission, EachPurposeHasItsShareOfTheWriteBuffer) {
  struct Case {
    std::int64_t buffered_bytes;
    Purpose purpose;
    std::int64_t bytes;
    Refusal refusal;
  };
  for (const auto& [buffered_bytes, purpose, bytes, refusal] : std::vector<Case>{
           {0, kProduce, 5000, kGranted},
           {900, kProduce, 100, kGranted},
           {901, kProduce, 100, kWaits},
           {1400, kReplicate, 100, kGranted},
           {1401, kReplicate, 100, kWaits},
           {1900, kCommit, 100, kGranted},
           {1901, kEssential, 100, kWaits},
       }) {
    SpaceAccount account = partition_logs(100 * kMiB);
    account.buffered_bytes = buffered_bytes;
    account.buffer_bytes = account.buffer_excess_bytes = 1000;
    EXPECT_EQ(admit_write(account, {}, purpose, bytes).refusal, refusal) << buffered_bytes;
  }
}

}  // namespace
}  // namespace braid::storage::admission_test
