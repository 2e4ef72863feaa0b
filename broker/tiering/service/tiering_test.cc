// The write side of tiered storage on a single broker. "Fault N" names a fault that other brokers have had; they are
// listed in docs/internals/decisions/tiered_storage.md.
#include "broker/tiering/service/tiering.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>

#include "broker/metadata/tiering_records.h"
#include "broker/partition/hosted_store.h"
#include "broker/testing/tiered_node.h"
#include "broker/tiering/format/object_reader.h"
#include "broker/tiering/rules/limits.h"
#include "broker/tiering/service/tiering_status.h"
#include "broker/tiering/service/upload_throttle.h"
#include "protocol/messages/21_delete_records.h"
#include "protocol/records/control_batch.h"

namespace braid::broker::tiering_test {
namespace {

using protocol::ErrorCode;
using storage::Offset;

TieringStatus status_of(TieredNode& tiered) { return tiered.node().node().tiering.status(); }

bool has_problem(TieredNode& tiered, const std::string& activity, const std::string& cause) {
  return std::ranges::any_of(status_of(tiered).problems, [&](const TieringStatus::Problem& each) {
    return each.activity == activity && each.cause == cause;
  });
}

std::int64_t count_keys(TieredNode& tiered, std::string_view suffix) {
  return std::ranges::count_if(tiered.bucket().keys(), [&](const std::string& key) { return key.ends_with(suffix); });
}

/// Returns the low watermark, or -1 after an error.
std::int64_t delete_below(TieredNode& tiered, std::int64_t offset) {
  using Request = protocol::DeleteRecordsRequest;
  const std::array<Request::DeleteRecordsPartition, 1> partitions{{{0, offset}}};
  const std::array<Request::DeleteRecordsTopic, 1> topics{{{"t", partitions}}};
  const Request request{topics, 30'000};
  return tiered.node().ask<protocol::DeleteRecordsResponse>(request, 2).topics[0].partitions[0].low_watermark;
}

/// The committed objects are intact, and cover the log from its start to the remote end.
void expect_whole_remote_log(TieredNode& tiered) {
  MemoryObjectStore store(std::shared_ptr<MemoryBucket>(std::shared_ptr<void>(), &tiered.bucket()));
  Offset next = tiered.remote().start;
  for (const ManifestEntry& entry : tiered.objects()) {
    EXPECT_LE(entry.begin, next);
    EXPECT_TRUE(verify_object(store, key_in_folder(tiered.folder(), entry.name()), entry.summary()).has_value());
    next = entry.end;
  }
  EXPECT_EQ(next, tiered.remote().end);
}

void append_directly(TieredNode& tiered, const protocol::Bytes& batch) {
  Partition& partition = tiered.partition();
  ASSERT_TRUE(partition.store().append_internal(partition, batch, {0}, storage::Purpose::kEssential).has_value());
  ASSERT_TRUE(tiered.eventually([&] { return partition.high_watermark() == partition.view().end; }));
}

protocol::Bytes transactional_batch(std::int64_t producer) {
  return batch_of_values({"x"},
                         {.producer_id = producer, .producer_epoch = 3, .base_sequence = 0, .transactional = true});
}

class TieringOnEachLayout : public testing::TestWithParam<const char*> {
 protected:
  TieredNode tiered{{{"storage.layout", GetParam()}}};
};
INSTANTIATE_TEST_SUITE_P(Layouts, TieringOnEachLayout, testing::Values("commitlog", "partition"));

TEST_P(TieringOnEachLayout, UploadsAnOpenSegmentAndDropsItLocally) {  // fault 14
  tiered.create({{"local.retention.bytes", "0"}, {"remote.upload.bytes", "1"}});
  tiered.append(40);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().view().start == Offset{40}; }));
  EXPECT_EQ(tiered.partition().log_start(), Offset{0});
  expect_whole_remote_log(tiered);

  tiered.restart();
  EXPECT_EQ(tiered.partition().log_start(), Offset{0});
  tiered.append(3);
  ASSERT_TRUE(tiered.uploads_all());
  expect_whole_remote_log(tiered);
  EXPECT_EQ(tiered.remote().end, Offset{43});
}

TEST_P(TieringOnEachLayout, AnOutageLosesNothingAndShowsInTheStatus) {  // faults 1, 9 and 11
  tiered.create({{"local.retention.bytes", "0"}, {"retention.bytes", "8000"}});
  tiered.append(5);
  ASSERT_TRUE(tiered.uploads_all());
  std::set<std::string> tried;
  tiered.bucket().set_fault_plan([&](ObjectCall call, const std::string& key) {
    if (call == ObjectCall::kPut && !key.ends_with(".catalog")) tried.insert(key);  // saved beside the uploads
    return ObjectFault::kLostResponse;
  });
  tiered.append(20);
  ASSERT_TRUE(tiered.eventually([&] { return status_of(tiered).counts.copy_errors > 5; }));
  tiered.idle();
  EXPECT_TRUE(has_problem(tiered, "upload", "unavailable"));
  EXPECT_GT(status_of(tiered).topics["t"].lag_bytes, 20'000);
  EXPECT_GT(status_of(tiered).topics["t"].lag_ms, 0);
  EXPECT_EQ(tiered.partition().log_start(), Offset{0});
  EXPECT_LE(tiered.partition().view().start, Offset{5});

  tiered.bucket().set_fault_plan({});
  EXPECT_EQ(tried.size(), 1U);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().view().start == Offset{25}; }));
  ASSERT_TRUE(tiered.eventually([&] { return status_of(tiered).topics["t"].lag_bytes == 0; }));
  EXPECT_TRUE(status_of(tiered).problems.empty());
  EXPECT_EQ(tiered.bucket().counts().conflicting_puts, 0U);
}

TEST_P(TieringOnEachLayout, RetentionCountsRecordsInBothTiersOnce) {  // faults 2 and 4
  tiered.create({{"retention.bytes", "15000"}});
  for (int each = 0; each < 10; ++each) {
    tiered.append(1);
    ASSERT_TRUE(tiered.uploads_all());
  }
  tiered.restart();
  tiered.idle();
  EXPECT_EQ(tiered.partition().log_start(), Offset{0});
  const RemoteTotals totals = tiered.remote().totals;
  ASSERT_TRUE(tiered.alter({{"retention.bytes", std::to_string(totals.bytes - totals.oldest_bytes)}}).ok());
  tiered.idle();
  EXPECT_EQ(tiered.partition().log_start(), Offset{0}) << "the oldest object has expired, but no step is due";

  tiered.bucket().set_fault_plan([](ObjectCall call, const std::string& key) {
    return call == ObjectCall::kRemove && key.find("probe") == std::string::npos ? ObjectFault::kUnavailable
                                                                                 : ObjectFault::kNone;
  });
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "4000"}}).ok());
  ASSERT_TRUE(tiered.eventually([&] { return has_problem(tiered, "delete", "unavailable"); }));
  EXPECT_EQ(tiered.partition().log_start(), Offset{6});
  EXPECT_EQ(status_of(tiered).topics["t"].undeleted_objects, 6);

  tiered.restart();  // the duty to delete is in the metadata
  tiered.bucket().set_fault_plan({});
  ASSERT_TRUE(tiered.eventually([&] { return tiered.remote().unswept_objects == 0; }));
  EXPECT_EQ(count_keys(tiered, ".records"), 4);
  EXPECT_EQ(count_keys(tiered, ".manifest"), 1);
  expect_whole_remote_log(tiered);
}

TEST(Tiering, RetentionByTimeEmptiesBothTiers) {
  TieredNode tiered;
  tiered.create();
  tiered.append(3);
  ASSERT_TRUE(tiered.uploads_all());
  ASSERT_TRUE(tiered.alter({{"retention.ms", "60000"}}).ok());
  ASSERT_TRUE(tiered.eventually([&] { return count_keys(tiered, ".records") == 0; }));
  EXPECT_EQ(tiered.partition().log_start(), Offset{3});
  EXPECT_TRUE(tiered.eventually([&] { return tiered.partition().view().start == Offset{3}; }));
}

TEST(Tiering, DeleteRecordsNeedsNoBucketAndUploadsGoOnAfterIt) {  // fault 9
  TieredNode tiered;
  tiered.create({{"local.retention.bytes", "0"}});
  tiered.append(10);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().view().start == Offset{10}; }));
  tiered.bucket().begin_outage();
  EXPECT_EQ(delete_below(tiered, 4), 4);
  EXPECT_EQ(delete_below(tiered, 2), 4);
  tiered.append(10);
  ASSERT_TRUE(tiered.eventually([&] { return has_problem(tiered, "upload", "unavailable"); }));
  EXPECT_EQ(delete_below(tiered, 21), -1);
  EXPECT_EQ(delete_below(tiered, 15), 15);
  EXPECT_EQ(tiered.remote().end, Offset{15});

  tiered.bucket().end_outage();
  ASSERT_TRUE(tiered.uploads_all());
  EXPECT_EQ(tiered.partition().log_start(), Offset{15});
  expect_whole_remote_log(tiered);
  EXPECT_EQ(delete_below(tiered, -1), 20);
  EXPECT_TRUE(tiered.eventually([&] { return count_keys(tiered, ".records") == 0; }));
}

TEST(Tiering, AnExistingTopicIsUploadedFromItsLogStart) {
  TieredNode tiered;
  create_topic(tiered.node(), "t", 1, {{"retention.ms", "-1"}});
  tiered.append(10);
  ASSERT_EQ(delete_below(tiered, 3), 3);
  ASSERT_TRUE(tiered.alter({{"remote.storage.enable", "true"}, {"remote.upload.ms", "0"}}).ok());
  ASSERT_TRUE(tiered.uploads_all());
  EXPECT_EQ(tiered.partition().log_start(), Offset{3});
  expect_whole_remote_log(tiered);
}

TEST(Tiering, SwitchingItOffOrDeletingTheTopicEmptiesTheBucket) {
  TieredNode tiered;
  tiered.create({{"local.retention.bytes", "0"}});
  tiered.append(5);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().view().start == Offset{5}; }));
  const std::string first_folder = tiered.folder();
  ASSERT_TRUE(tiered.alter({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}}).ok());
  EXPECT_EQ(tiered.partition().log_start(), Offset{5});
  ASSERT_TRUE(tiered.eventually([&] { return tiered.bucket().keys().empty(); }));

  ASSERT_TRUE(tiered.alter({{"remote.storage.enable", "true"}}).ok());
  tiered.append(2);
  ASSERT_TRUE(tiered.uploads_all());
  EXPECT_NE(tiered.folder(), first_folder);
  EXPECT_EQ(tiered.partition().log_start(), Offset{5});

  tiered.bucket().begin_outage();
  ASSERT_EQ(delete_topic(tiered.node(), "t"), ErrorCode::kNone);
  tiered.restart();
  tiered.bucket().end_outage();
  EXPECT_TRUE(
      tiered.eventually([&] { return tiered.bucket().keys().empty() && status_of(tiered).ended_generations == 0; }));
}

TEST(Tiering, WithoutCopyingTheRemoteRecordsStayUntilTheyExpire) {
  TieredNode tiered;
  tiered.create();
  tiered.append(4);
  ASSERT_TRUE(tiered.uploads_all());
  ASSERT_TRUE(tiered.alter({{"remote.log.copy.disable", "true"}}).ok());
  tiered.append(10);
  tiered.idle();
  EXPECT_EQ(tiered.remote().end, Offset{4});
  EXPECT_EQ(tiered.partition().log_start(), Offset{0});
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "3000"}}).ok());
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().log_start() == Offset{11}; }));

  ASSERT_TRUE(tiered.alter({{"remote.log.copy.disable", "false"}}).ok());
  ASSERT_TRUE(tiered.uploads_all());
  EXPECT_EQ(tiered.remote().start, Offset{11});
  EXPECT_EQ(status_of(tiered).topics["t"].blocked_partitions, 0);
}

TEST(Tiering, AnIdleBrokerMakesNoRequestAndAnUploadTakesAtMostThree) {
  TieredNode tiered;
  tiered.create();
  tiered.append(1);
  ASSERT_TRUE(tiered.uploads_all());
  ASSERT_TRUE(tiered.eventually([&] { return tiered.bucket().counts().removes > 0; }));  // the probe is over
  ASSERT_TRUE(tiered.saves_topics());
  const std::uint64_t before = tiered.bucket().counts().requests();
  tiered.idle();
  EXPECT_EQ(tiered.bucket().counts().requests(), before);
  constexpr std::uint64_t kUploads = 40;
  for (std::uint64_t each = 0; each < kUploads; ++each) {
    tiered.append(1);
    ASSERT_TRUE(tiered.uploads_all());
  }
  EXPECT_LE(tiered.bucket().counts().requests() - before, 3 * kUploads);
  EXPECT_TRUE(tiered.eventually([&] { return count_keys(tiered, ".manifest") <= kManifestsPerSweep; }));
  expect_whole_remote_log(tiered);
}

TEST(Tiering, AStalledBucketDelaysNeitherWritesNorShutdown) {  // fault 13
  TieredNode tiered;
  tiered.create();
  tiered.append(1);
  ASSERT_TRUE(tiered.uploads_all());
  tiered.bucket().set_stalled(true);
  tiered.append(1);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.bucket().stalled_calls() > 0; }));
  tiered.append(1);
  tiered.restart();
  tiered.bucket().set_stalled(false);
  ASSERT_TRUE(tiered.uploads_all());
  expect_whole_remote_log(tiered);
}

TEST(Tiering, AnUploadStopsAtAnOpenTransactionAndRecordsTheOutcomeOfOneThatItSplits) {
  TieredNode tiered;
  tiered.create();
  append_directly(tiered, transactional_batch(7));
  append_directly(tiered, transactional_batch(8));
  tiered.idle();
  EXPECT_EQ(tiered.remote().end, Offset{0});
  append_directly(tiered, protocol::build_end_txn_batch({protocol::ControlType::kAbort, 7, 3}, {0}));
  ASSERT_TRUE(tiered.eventually([&] { return tiered.remote().end == Offset{1}; }));
  EXPECT_EQ(tiered.remote().spanning, (std::vector<SpanningTransaction>{{7, 3, Offset{0}, false}}));
  append_directly(tiered, protocol::build_end_txn_batch({protocol::ControlType::kAbort, 8, 3}, {0}));
  tiered.restart();
  tiered.idle();
  EXPECT_EQ(tiered.partition().view().end, Offset{4});  // the log has the marker, so no second one is written
}

/// The local log has producer 7's transaction open at offset 0, and the remote log knows that it was committed.
void lose_commit_marker(TieredNode& tiered) {
  tiered.create();
  append_directly(tiered, transactional_batch(7));
  tiered.idle();
  const std::array<RemotePartition, 1> states{{{.end = Offset{1}, .spanning = {{7, 3, Offset{0}, true}}}}};
  std::vector<MetadataRecord> records;
  append_remote_records(tiered.partition().topic().id, protocol::uuid_from_halves(4, 3), 0, states, records);
  tiered.commit(records);
}

class TieringWithALostMarker : public testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(Restart, TieringWithALostMarker, testing::Bool());

TEST_P(TieringWithALostMarker, TheTransactionIsCommittedAndNotAbortedAsHanging) {
  TieredNode tiered;
  lose_commit_marker(tiered);
  if (GetParam()) tiered.restart();
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().last_stable_offset() == Offset{2}; }));
  EXPECT_TRUE(tiered.partition().producers().find_aborted(Offset{0}, Offset{2}).empty());
}

TEST(Tiering, AProducerCannotExtendATransactionWhoseMarkerIsLost) {
  TieredNode tiered(TestNode::Settings{{"remote.log.manager.task.interval.ms", "1000"}});
  lose_commit_marker(tiered);
  const protocol::Bytes next =
      batch_of_values({"y"}, {.producer_id = 7, .producer_epoch = 3, .base_sequence = 1, .transactional = true});
  EXPECT_NE(produce(tiered.node(), next, {.transactional_id = "id"}).error, ErrorCode::kNone);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().last_stable_offset() > Offset{0}; }));
  EXPECT_EQ(tiered.partition().view().end, Offset{2});
}

TEST(Tiering, ALogThatEndsBelowTheRemoteEndRestartsThereAndGetsItsMarkers) {
  TieredNode tiered;
  const protocol::Uuid id = protocol::uuid_from_halves(4, 2);
  std::vector<MetadataRecord> records =
      records_of_topic(id, "t", 1, {{"remote.storage.enable", "true"}, {"retention.ms", "-1"}});
  const std::array<RemotePartition, 1> states{{{.end = Offset{100},
                                                .last_epoch = storage::LeaderEpoch{9},
                                                .spanning = {{7, 3, Offset{90}, true}, {8, 0, Offset{95}, false}}}}};
  append_remote_records(id, protocol::uuid_from_halves(4, 3), 0, states, records);
  tiered.commit(records);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().last_stable_offset() == Offset{102}; }));
  EXPECT_EQ(tiered.partition().view().start, Offset{100});
  EXPECT_EQ(tiered.partition().log_start(), Offset{0});
  EXPECT_EQ(tiered.partition().leader_epoch().value, 10);
  tiered.restart();
  tiered.idle();
  EXPECT_EQ(tiered.partition().view().end, Offset{102});
}

TEST(Tiering, AnotherClustersManifestStopsUploadsAndDeletionsUntilAdoption) {
  TieredNode tiered;
  tiered.create();
  tiered.append(2);
  ASSERT_TRUE(tiered.uploads_all());
  const std::string foreign = manifest_key(tiered.folder(), {.sequence = 1, .writer = 77});
  tiered.bucket().set(foreign, {});
  ASSERT_EQ(delete_below(tiered, 2), 2);
  ASSERT_TRUE(tiered.eventually([&] { return status_of(tiered).foreign_writers == 1; }));
  tiered.restart();
  tiered.append(1);
  tiered.idle();
  EXPECT_GT(count_keys(tiered, ".records"), 0);
  EXPECT_EQ(tiered.remote().end, Offset{2});

  std::vector<MetadataRecord> adoption;
  append_store_records(
      {tiered.node().node().metadata.image()->tiering->store, {{.id = 77, .trust = RemoteWriter::Trust::kAdopted}}},
      adoption);
  tiered.commit(adoption);
  ASSERT_TRUE(tiered.uploads_all());
  EXPECT_TRUE(tiered.eventually([&] { return !tiered.bucket().find(foreign); }));
}

TEST(Tiering, ABrokerWithAnotherStoreOrWrongCredentialsSaysSoAndKeepsItsRecords) {
  TieredNode tiered;
  tiered.create({{"local.retention.bytes", "0"}});
  tiered.append(2);
  ASSERT_TRUE(tiered.uploads_all());
  const auto other = std::make_shared<MemoryBucket>();
  other->begin_outage(ObjectErrorCause::kCredentials);
  tiered.restart(other);
  tiered.append(2);
  ASSERT_TRUE(tiered.eventually([&] { return has_problem(tiered, "probe", "credentials"); }));
  other->end_outage();
  ASSERT_TRUE(tiered.eventually([&] { return has_problem(tiered, "identity", "not_found"); }));
  tiered.idle();
  EXPECT_EQ(count_keys(tiered, ".records"), 0);
  EXPECT_LE(tiered.partition().view().start, Offset{2});
}

TEST(Tiering, ADamagedManifestWithLostRecordsBlocksOnlyItsPartition) {
  TieredNode tiered;
  tiered.create({{"local.retention.bytes", "0"}}, "t", 2);
  tiered.append(2);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().view().start == Offset{2}; }));
  tiered.bucket().erase(key_in_folder(tiered.folder(), tiered.objects().front().name()));
  tiered.bucket().damage(manifest_key(tiered.folder(), tiered.remote().manifest), 20);
  tiered.restart();
  tiered.append(1);
  tiered.append(1, 10, "t", 1);
  ASSERT_TRUE(tiered.uploads_all("t", 1));
  ASSERT_TRUE(tiered.eventually([&] { return status_of(tiered).topics["t"].blocked_partitions == 1; }));
  EXPECT_EQ(tiered.remote().end, Offset{2});
  ASSERT_EQ(delete_below(tiered, 2), 2);
  EXPECT_TRUE(tiered.uploads_all());
}

TEST(Tiering, ANearlyFullDiskUploadsAtOnceAndDropsWhatIsUploaded) {
  TieredNode tiered;
  tiered.create({{"remote.upload.ms", "9999999999999"}});
  tiered.append(5, kEarlyUploadBytesMin / 4);
  tiered.idle();
  EXPECT_EQ(tiered.remote().end, Offset{0});
  storage::MemoryFileSystem& disk = tiered.volumes().shard("/a");
  const storage::DiskSpace space = *disk.space();
  disk.set_capacity((space.total_bytes - space.available_bytes) / 100 * 120);
  EXPECT_TRUE(tiered.eventually([&] { return tiered.partition().view().start == Offset{5}; }));
  EXPECT_EQ(tiered.partition().log_start(), Offset{0});
}

TEST(Tiering, PartitionsInSeveralDirectoriesAreUploadedAndTrimmed) {
  TieredNode tiered(TestNode::Settings{{"log.dirs", "/a,/b"}});
  tiered.create({{"local.retention.bytes", "0"}}, "t", 2);
  ASSERT_NE(&tiered.partition("t", 0).store(), &tiered.partition("t", 1).store());
  for (const std::int32_t index : {0, 1}) tiered.append(3, 100, "t", index);
  for (const std::int32_t index : {0, 1}) {
    EXPECT_TRUE(tiered.eventually([&] { return tiered.partition("t", index).view().start == Offset{3}; }));
    EXPECT_EQ(tiered.partition("t", index).log_start(), Offset{0});
  }
}

TEST(Tiering, TheStartThatAMirrorRequestsIsCommitted) {
  TieredNode tiered;
  tiered.create();
  tiered.append(5);
  ASSERT_TRUE(tiered.uploads_all());
  tiered.partition().request_start(Offset{3});
  EXPECT_TRUE(tiered.eventually([&] { return tiered.partition().view().start == Offset{3}; }));
  EXPECT_EQ(tiered.remote().start, Offset{3});
}

TEST(UploadThrottle, AnObjectWaitsUntilTheEarlierOnesArePaidFor) {
  using std::chrono::milliseconds;
  UploadThrottle throttle;
  const protocol::Instant start{std::chrono::hours(1)};
  throttle.set_rate(1000);
  EXPECT_EQ(throttle.admit(2500, start), milliseconds(0));
  EXPECT_EQ(throttle.admit(10, start), milliseconds(1000));
  EXPECT_EQ(throttle.admit(10, start + milliseconds(2000)), milliseconds(500));
  throttle.set_rate(INT64_MAX);
  EXPECT_EQ(throttle.admit(10, start + milliseconds(2001)), milliseconds(0));
}

}  // namespace
}  // namespace braid::broker::tiering_test
