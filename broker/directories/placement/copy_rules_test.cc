#include "broker/directories/placement/copy_rules.h"

#include <gtest/gtest.h>
#include <cstdint>

#include "broker/directories/limits.h"

namespace braid::broker::copy_rules_test {
namespace {

using enum SpareFate;
using enum SpareState;

CopyExtent copy(std::int64_t start, std::int64_t end, std::int64_t compacted_end = 0, std::int32_t epoch = 0) {
  return {storage::Offset{start}, storage::Offset{end}, storage::Offset{compacted_end}, storage::LeaderEpoch{epoch}};
}

TEST(CopyRules, EachKindOfSpareCopyHasItsFate) {
  const CopyExtent shorter = copy(0, 5);
  const CopyExtent longer = copy(0, 9);
  const CopyExtent anew = copy(0, 0, 0, kEpochAfterLossMin);
  const struct {
    const char* name;
    SpareFacts facts;
    SpareFate fate;
  } cases[] = {
      {"created after the backup", {.spare = shorter, .is_assigned = false}, kKeepUnknown},
      {"unknown and empty", {.spare = copy(5, 5), .is_assigned = false}, kDelete},
      {"deleted during an outage", {.spare = shorter, .is_assigned = false, .is_in_ledger = true}, kDelete},
      {"deleted in a cluster", {.spare = shorter, .is_assigned = false, .metadata_is_current = true}, kDelete},
      {"moved after the backup", {.spare = longer, .recorded_is_gone = true}, kAdopt},
      {"beside an offline copy", {.spare = shorter, .state = kLeftByMove}, kKeep},
      {"longer at startup", {.spare = longer, .recorded = shorter}, kContest},
      {"longer and mounted late", {.spare = longer, .is_served = true, .recorded = shorter}, kContest},
      {"longer and expired", {.spare = copy(9, 9), .recorded = shorter}, kContest},
      {"continuing the recorded one", {.spare = longer, .state = kPreferred, .recorded = shorter}, kAdopt},
      {"diverged", {.spare = longer, .state = kRejected, .is_served = true, .recorded = shorter}, kSetAside},
      {"shorter", {.spare = shorter, .is_served = true, .recorded = longer}, kSetAside},
      {"added again", {.spare = longer, .is_served = true, .recorded = anew}, kSetAside},
      {"saved", {.spare = longer, .state = kSaved, .is_served = true, .recorded = shorter}, kDelete},
      {"just moved", {.spare = shorter, .state = kLeftByMove, .is_served = true, .recorded = shorter}, kDelete},
      {"replicated", {.spare = longer, .has_other_replicas = true, .is_served = true, .recorded = shorter}, kDelete},
      {"replicated and offline", {.spare = longer, .has_other_replicas = true, .recorded_is_gone = true}, kKeep},
  };
  for (const auto& each : cases) EXPECT_EQ(judge_spare(each.facts), each.fate) << each.name;
}

TEST(CopyRules, RecordsOfAPartitionWithoutOtherReplicasAreNeverDeletedUnseen) {
  for (const SpareState state : {kUnexamined, kRejected, kPreferred}) {
    for (unsigned bits = 0; bits < 128; ++bits) {
      const auto bit = [bits](unsigned index) { return (bits >> index & 1U) != 0; };
      SpareFacts facts{.spare = copy(2, 7),
                       .state = state,
                       .metadata_is_current = bit(0),
                       .is_in_ledger = bit(1),
                       .is_served = bit(2),
                       .recorded_is_gone = bit(3)};
      if (bit(4)) facts.recorded = copy(0, bit(5) ? 5 : 9, 0, bit(6) ? kEpochAfterLossMin : 0);
      EXPECT_NE(judge_spare(facts), kDelete) << bits;
    }
  }
}

TEST(CopyRules, AnEpochFromACrashDoesNotMakeACopyNew) {
  EXPECT_FALSE(was_created_anew(copy(0, 5, 0, 3), copy(0, 9, 0, 2)));
  EXPECT_FALSE(was_created_anew(copy(0, 5, 0, kEpochAfterLossMin), copy(0, 9, 0, kEpochAfterLossMin)));
  EXPECT_TRUE(was_created_anew(copy(0, 5, 0, kEpochAfterLossMin), copy(0, 9, 0, 2)));
}

TEST(CopyRules, OnlyAnUnfinishedCopyBelowTheLogStartExpires) {
  CopyExtent spare = copy(2, 7);
  EXPECT_FALSE(has_expired(spare, copy(7, 12), storage::Offset{7}));
  spare.is_unfinished = true;
  EXPECT_TRUE(has_expired(spare, copy(7, 12), storage::Offset{7}));
  EXPECT_FALSE(has_expired(spare, copy(6, 12), storage::Offset{6}));
  EXPECT_FALSE(has_expired(spare, copy(0, 12, 9), storage::Offset{0})) << "compacted";
  EXPECT_FALSE(has_expired(spare, copy(9, 12), storage::Offset{0})) << "tiered";
  EXPECT_FALSE(has_expired(spare, copy(7, 12, 0, kEpochAfterLossMin), storage::Offset{7}));
}

TEST(CopyRules, ComparisonsLeaveOutWhatRetentionAndCompactionHaveChanged) {
  EXPECT_EQ(comparison_start(copy(0, 9), copy(3, 7)).value, 3);
  EXPECT_EQ(comparison_start(copy(0, 9, 5), copy(3, 7)).value, 5);
  EXPECT_EQ(comparison_start(copy(0, 9, 9), copy(3, 7)).value, 3);
  EXPECT_EQ(contest_start(copy(0, 5000), copy(10, 9000)), storage::Offset{5000 - kContestOffsets});
  EXPECT_EQ(contest_start(copy(0, 5), copy(2, 9)), storage::Offset{2});
  EXPECT_FALSE(contest_start(copy(0, 5), copy(5, 9)));
  EXPECT_FALSE(contest_start(copy(0, 5), copy(0, 9, 6)));
  EXPECT_FALSE(contest_start(copy(5, 5), copy(0, 9)));
}

}  // namespace
}  // namespace braid::broker::copy_rules_test
