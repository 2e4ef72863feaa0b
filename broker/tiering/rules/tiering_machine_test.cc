// The decisions of tiered storage, and its tasks on a bucket. The cluster simulation interleaves them with faults.
#include "broker/tiering/rules/tiering_machine.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/replication/protocol/recovery_rules.h"
#include "broker/testing/memory_object_store.h"
#include "broker/tiering/rules/bucket_tasks.h"
#include "broker/tiering/rules/limits.h"

namespace braid::broker::tiering_machine_test {
namespace {

using storage::LeaderEpoch;
using storage::Offset;
using Task = TieringMachine::Task;

TieringMachine new_machine() {
  return TieringMachine({std::chrono::milliseconds(100), std::chrono::milliseconds(400)});
}
std::vector<storage::Span> no_spans() { return {}; }

TEST(TieringMachine, AnUploadIsDueByBytesTimeLocalRetentionOrAFullDisk) {
  struct Case {
    const char* name;
    TieringSettings settings;
    std::int64_t bytes;
    std::int64_t waited_ms;
    bool is_due;
    bool disk_is_nearly_full = false;
  };
  const std::vector<Case> cases = {
      {"too little and too new", {.upload_bytes = 100, .upload_ms = 50}, 99, 49, false},
      {"enough bytes", {.upload_bytes = 100, .upload_ms = 50}, 100, 0, true},
      {"old enough", {.upload_bytes = 100, .upload_ms = 50}, 1, 50, true},
      {"postponed", {.copy_lag_ms = 80, .copy_lag_bytes = 500, .upload_bytes = 100, .upload_ms = 50}, 499, 79, false},
      {"lag in time", {.copy_lag_ms = 80, .copy_lag_bytes = 500, .upload_bytes = 100, .upload_ms = 50}, 1, 80, true},
      {"lag in bytes", {.copy_lag_ms = 80, .copy_lag_bytes = 500, .upload_bytes = 100, .upload_ms = 50}, 500, 0, true},
      {"local time", {.local_retention_ms = 9, .upload_bytes = 100, .upload_ms = 50}, 1, 9, true},
      {"local bytes", {.local_retention_bytes = 9, .upload_bytes = 100, .upload_ms = 50}, 9, 0, true},
      {"full disk", {.copy_lag_ms = 80, .upload_bytes = 100, .upload_ms = 50}, kEarlyUploadBytesMin, 0, true, true},
      {"too little to free space", {.copy_lag_ms = 80, .upload_bytes = 100, .upload_ms = 50}, 60'000, 0, false, true},
      {"disabled", {.upload_bytes = 1, .copy_disabled = true}, 500, 500, false, true}};
  const RemotePartition remote;
  for (const Case& each : cases) {
    TieringMachine machine = new_machine();
    TieringFacts facts{remote, each.settings, {}, {}, {}, {}, 0, each.disk_is_nearly_full};
    EXPECT_EQ(machine.observe(facts, no_spans), Task::kNone) << each.name;
    facts.stable_end = facts.end = Offset{1};
    facts.appended_bytes = each.bytes;
    machine.observe(facts, no_spans);
    facts.now_ms = each.waited_ms;
    EXPECT_EQ(machine.observe(facts, no_spans), each.is_due ? Task::kUpdate : Task::kNone) << each.name;
  }
}

TEST(TieringMachine, AFailedTaskIsRepeatedAfterAGrowingPause) {  // fault 9
  const RemotePartition remote;
  const TieringSettings settings{.upload_bytes = 1};
  TieringMachine machine = new_machine();
  TieringFacts facts{remote, settings, {}, {}, Offset{1}, Offset{1}};
  for (const std::int64_t pause_ms : {100, 200, 400, 400}) {
    ASSERT_EQ(machine.observe(facts, no_spans), Task::kUpdate);
    machine.begin_update(facts);
    EXPECT_EQ(machine.observe(facts, no_spans), Task::kNone);
    machine.failed(facts.now_ms);
    facts.now_ms += pause_ms - 1;
    EXPECT_EQ(machine.observe(facts, no_spans), Task::kNone);
    ++facts.now_ms;
  }
}

TEST(TieringMachine, ANewLeaderDoesNotCountUploadedLocalRecordsAgain) {  // fault 2
  const RemotePartition remote{.end = Offset{10}, .manifest = {1}, .totals = {10, 1000, -1, 100}};
  const TieringSettings settings{.upload_bytes = INT64_MAX, .upload_ms = INT64_MAX};
  // The ten records above the remote end may have 10 bytes, although the estimate is 505.
  const auto spans = [] { return std::vector<storage::Span>{{.end = Offset{20}, .bytes = 1010}}; };
  TieringMachine machine = new_machine();
  TieringFacts facts{remote, settings, {{.bytes = 1000}}, {}, Offset{20}, Offset{20}};
  EXPECT_EQ(machine.observe(facts, spans), Task::kNone);
  EXPECT_EQ(machine.backlog().bytes(0), 505);
  facts.appended_bytes = 100;
  EXPECT_EQ(machine.observe(facts, spans), Task::kUpdate);
}

TEST(TieringMachine, TheLagOfABusyPartitionIsExactAfterItsFirstCompleteUpload) {  // fault 11
  RemotePartition remote{.end = Offset{10}, .manifest = {1}};
  const TieringSettings settings{.upload_bytes = 1};
  const auto spans = [] { return std::vector<storage::Span>{{.end = Offset{20}, .bytes = 1010}}; };
  TieringMachine machine = new_machine();
  const TieringFacts facts{remote, settings, {}, {}, Offset{20}, Offset{20}};
  ASSERT_EQ(machine.observe(facts, spans), Task::kUpdate);
  machine.begin_update(facts);
  remote = {.end = Offset{20}, .manifest = {2}};
  machine.updated({.next = remote, .uploaded_objects = 1, .uploaded_bytes = 10}, nullptr);
  machine.commit_finished(remote);
  EXPECT_EQ(machine.backlog().bytes(7), 7);
  EXPECT_EQ(machine.backlog().bytes_min(7), 7);
}

TEST(TieringRules, ALogContradictsTheRemoteRangeIfItIsShortOrHasAnotherEpoch) {
  const auto contradicts = [](std::int64_t start, std::int64_t end, const std::vector<storage::EpochStart>& epochs) {
    return contradicts_remote_log({.start = Offset{start},
                                   .end = Offset{end},
                                   .epochs = epochs,
                                   .remote_end = Offset{10},
                                   .remote_epoch = LeaderEpoch{4}});
  };
  const auto from = [](std::int32_t epoch, std::int64_t start) {
    return storage::EpochStart{LeaderEpoch{epoch}, Offset{start}};
  };
  EXPECT_FALSE(contradicts(0, 10, {from(4, 0)}));
  EXPECT_FALSE(contradicts(0, 20, {from(4, 0), from(5, 10)}));
  EXPECT_FALSE(contradicts(10, 20, {from(6, 10)}));
  EXPECT_FALSE(contradicts(0, 20, {from(5, 10)}));  // a trim that is not visible yet
  EXPECT_TRUE(contradicts(0, 9, {from(4, 0)}));
  EXPECT_TRUE(contradicts(0, 0, {}));
  EXPECT_TRUE(contradicts(0, 20, {from(3, 0)}));
  EXPECT_TRUE(contradicts(0, 20, {from(4, 0), from(5, 9)}));
  EXPECT_TRUE(contradicts(10, 20, {from(3, 10)}));
}

TEST(TieringRules, AManifestIsSuspectIfThisClusterCannotHaveWrittenIt) {
  RemoteWriters writers;
  writers.put(std::make_shared<const RemoteWriter>(RemoteWriter{.id = 10, .retired_ms = 500}));
  writers.put(std::make_shared<const RemoteWriter>(RemoteWriter{.id = 11, .trust = RemoteWriter::Trust::kAdopted}));
  const UploadId committed{.sequence = 5, .writer = 99};
  const std::vector<UploadId> suspect = {{.sequence = 3, .writer = 12}, {.sequence = 7, .writer = 10}};
  const std::vector<UploadId> explained = {committed,
                                           {.sequence = 6, .writer = 10, .time_ms = 500},
                                           {.sequence = 4, .writer = 10, .time_ms = 60'500},  // its clock was ahead
                                           {.sequence = 50, .writer = 11},
                                           {.sequence = 1, .writer = kRestoreWriter}};
  EXPECT_EQ(find_suspects(suspect, committed, writers), suspect);
  EXPECT_TRUE(find_suspects(explained, committed, writers).empty());
}

class TieringTasks : public testing::Test {
 protected:
  /// Uploads [begin, end) as one object.
  RemoteUpdate upload(const RemotePartition& before, std::int64_t begin, std::int64_t end) {
    const ObjectUploader upload_object = [&](Offset from, const auto&,
                                             const auto& key_of) -> ObjectResult<StoredObject> {
      const ObjectSummary summary{from, Offset{end}, 100, 80, 0, 0, LeaderEpoch{0}};
      store.bucket().set(key_of(summary), {});
      return StoredObject{summary, {}};
    };
    const UpdatePlan plan{.before = before, .begin = Offset{begin}, .end = Offset{end}};
    const UploadId id{.sequence = before.manifest.sequence + 1, .writer = kRestoreWriter, .random = ++attempts};
    return run_update(place, plan, id, upload_object, [] { return true; })->update;
  }

  MemoryObjectStore store;
  const BucketPlace place{store, "f/", {}};
  std::uint64_t attempts = 0;
};

TEST_F(TieringTasks, OfTwoLeadersOverlappingUploadsOneIsCommittedAndTheOtherDeleted) {  // fault 3
  RemotePartition state = *with_update({}, upload({}, 0, 10));
  const RemoteUpdate loser = upload(state, 10, 25);
  const RemoteUpdate winner = upload(state, 10, 20);
  EXPECT_EQ(run_sweep(place, state)->deleted_objects, 0U);  // either could still be committed
  state = *with_update(state, winner);
  EXPECT_FALSE(with_update(state, loser));
  EXPECT_FALSE(with_update(state, winner));
  state = *with_update(state, upload(state, 20, 30));
  ASSERT_TRUE(run_sweep(place, state).has_value());
  EXPECT_EQ(store.bucket().keys().size(), 4U);
  EXPECT_EQ(state.totals.objects, 3);
}

TEST_F(TieringTasks, AnUploadIsCommittedAlthoughTheStartHasPassedIt) {  // fault 9
  const RemotePartition first = *with_update({}, upload({}, 0, 10));
  const RemoteUpdate update = upload(first, 10, 20);
  for (const std::int64_t start : {5, 15, 20, 30}) {
    const RemotePartition state = *with_update(with_start(first, Offset{start}), update);
    EXPECT_EQ(state.start.value, start);
    EXPECT_EQ(state.end.value, std::max<std::int64_t>(start, 20));
  }
}

TEST_F(TieringTasks, AGapDoesNotStopUploadsButStopsDeletionsUntilTheStartPassesIt) {
  RemotePartition state = *with_update({}, upload({}, 0, 10));
  state = *with_update(state, upload(state, 15, 20));
  EXPECT_TRUE(has_gap(state));
  const TieringSettings settings{.upload_bytes = 1};
  const auto task = [&] {
    return new_machine().observe({state, settings, {{.bytes = 0}}, Offset{20}, Offset{20}, Offset{20}}, no_spans);
  };
  EXPECT_EQ(task(), Task::kNone);
  state = with_start(state, Offset{15});
  EXPECT_FALSE(has_gap(state));
  EXPECT_EQ(task(), Task::kUpdate);
}

TEST_F(TieringTasks, AnEarlierProcessThatContinuesThisLeadersCommitsIsAnotherCluster) {
  RemoteWriters writers;
  writers.put(std::make_shared<const RemoteWriter>(RemoteWriter{.id = 10, .broker = 1, .retired_ms = 500}));
  writers.put(std::make_shared<const RemoteWriter>(RemoteWriter{.id = 11, .broker = 1}));
  const BucketPlace copy{store, "f/", writers, {}, {.sequence = 3, .writer = 11}};
  const RemotePartition state{.manifest = {.sequence = 9, .writer = 11}};
  for (const std::int64_t sequence : {3, 4}) {
    store.bucket().set(manifest_key("f/", {.sequence = sequence, .writer = 10}), {});
    EXPECT_EQ(run_sweep(copy, state)->suspects.empty(), sequence == 3);
  }
}

TEST_F(TieringTasks, RecoveryPrefersTheLaterOfOverlappingUploads) {
  RemotePartition state = *with_update({}, upload({}, 0, 10));
  upload(state, 10, 25);
  state = *with_update(state, upload(state, 10, 20));
  upload(state, 20, 30);
  const auto found = find_objects(store, "f/", [](const ObjectName&) { return true; });
  std::string ends;
  for (const FoundObject& each : *found) ends += std::to_string(each.name.end.value) + " ";
  EXPECT_EQ(ends, "10 20 30 ");
}

}  // namespace
}  // namespace braid::broker::tiering_machine_test
