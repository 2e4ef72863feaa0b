#include <gtest/gtest.h>
#include <random>
#include "broker/directories/expiry_approvals.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/read/remote_reader.h"
#include "broker/testing/remote_jobs.h"
#include "broker/testing/tiered_node.h"
#include "broker/tiering/service/offset_checkpoints.h"
#include "broker/tiering/service/tiering.h"
#include "broker/tiering/service/tiering_status.h"

namespace braid::broker::bucket_faults_test {
namespace {

using storage::Offset;
using Action = RemoteRequest::Action;

/// A broker whose topic t has each of the offsets [0, 5) in an object of its own, and in its log.
class BucketFaults : public testing::Test {
 protected:
  void SetUp() override {
    tiered.create();
    upload_separately(5);
    ASSERT_TRUE(tiered.saves_topics());
  }
  void upload_separately(int count) {
    for (int each = 0; each < count; ++each) {
      tiered.append(1);
      ASSERT_TRUE(tiered.uploads_all());
    }
  }
  void expire_locally() { ASSERT_TRUE(tiered.alter({{"local.retention.bytes", "0"}}).ok()); }
  void expect_all_remote_and_intact() {
    ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().view().start == tiered.partition().view().end; }));
    ASSERT_TRUE(tiered.saves_topics());
    EXPECT_EQ(tiered.partition().log_start(), Offset{0});
    EXPECT_EQ(run_job(tiered, {Action::kVerify}).report.problems, std::vector<std::string>());
  }
  void fail_calls(ObjectCall failing, const std::string& part) {
    tiered.bucket().set_fault_plan([failing, part](ObjectCall call, const std::string& key) {
      return call == failing && key.find(part) != std::string::npos ? ObjectFault::kUnavailable : ObjectFault::kNone;
    });
  }
  std::int64_t stored_objects() {
    return std::ranges::count_if(tiered.bucket().keys(), [](const auto& key) { return key.ends_with(".records"); });
  }
  TieringStatus status() { return tiered.node().node().tiering.status(); }

  TieredNode tiered;
};

TEST_F(BucketFaults, AnEmptiedBucketKeepsTheLocalRecordsAndGetsThemAgainAfterAdoption) {
  tiered.restart(std::make_shared<MemoryBucket>());
  expire_locally();
  for (int each = 0; each < 3; ++each) tiered.idle();
  EXPECT_EQ(tiered.partition().view().start, Offset{0});
  EXPECT_EQ(run_job(tiered, {Action::kAdopt}).report.problems, std::vector<std::string>());
  expect_all_remote_and_intact();
}

TEST_F(BucketFaults, APartitionWhoseRecordsHaveExpiredGetsItsLostManifestAgain) {
  ASSERT_TRUE(tiered.alter({{"retention.ms", "1"}}).ok());
  ASSERT_TRUE(tiered.eventually([&] { return stored_objects() == 0; }));
  tiered.idle();
  for (const std::string& key : tiered.bucket().keys(tiered.folder())) tiered.bucket().erase(key);
  EXPECT_FALSE(run_job(tiered, {Action::kVerify}).report.problems.empty());
  run_job(tiered, {Action::kAdopt});
  const auto has_manifest = [&] {
    return tiered.bucket().find(manifest_key(tiered.folder(), tiered.remote().manifest)).has_value();
  };
  ASSERT_TRUE(tiered.eventually(has_manifest));
  EXPECT_EQ(tiered.remote().end, Offset{5});
  EXPECT_EQ(run_job(tiered, {Action::kVerify}).report.problems, std::vector<std::string>());
}

TEST_F(BucketFaults, AdoptionUploadsLostRecordsAgainBeforeTheirLocalRetentionEnds) {
  tiered.bucket().erase(key_in_folder(tiered.folder(), tiered.objects()[2].name()));
  run_job(tiered, {Action::kAdopt});
  EXPECT_TRUE(tiered.eventually([&] { return stored_objects() == 5; }));
}

TEST_F(BucketFaults, LocalRecordsStayWhileTheirObjectsCannotBeRead) {
  fail_calls(ObjectCall::kGet, ".records");
  expire_locally();
  ASSERT_TRUE(tiered.eventually([&] { return status().counts.delete_errors > 0; }));
  tiered.idle();
  EXPECT_EQ(tiered.partition().view().start, Offset{0});
  tiered.bucket().set_fault_plan({});
  expect_all_remote_and_intact();
}

TEST_F(BucketFaults, AnObjectThatAlwaysFailsIsUploadedAgain) {
  for (const ManifestEntry& object : tiered.objects())
    if (object.begin == Offset{2}) fail_calls(ObjectCall::kGet, key_in_folder(tiered.folder(), object.name()));
  expire_locally();
  expect_all_remote_and_intact();
}

TEST_F(BucketFaults, ReadersThatHaveCachedTheKeyOfARepairedObjectGetItsReplacement) {
  const auto read_remotely = [&](std::int64_t offset) {
    RemoteBatches found;
    EXPECT_TRUE(tiered.eventually([&] {
      storage::ReadBudget budget{1 << 20, true};
      const RemoteReadRequest request{{Offset{offset}, Offset{5}, 1 << 20}, Offset{5}};
      found = tiered.node().node().registry.remote_reader()->read(tiered.partition(), request, budget);
      return found.error != make_error_code(PartitionErrc::remote_pending);
    }));
    return found.error;
  };
  const std::vector<ManifestEntry> objects = tiered.objects();
  ASSERT_FALSE(read_remotely(0));  // caches the list of all objects
  tiered.bucket().erase(key_in_folder(tiered.folder(), objects[1].name()));
  tiered.bucket().damage(key_in_folder(tiered.folder(), objects[3].name()), 100);
  ASSERT_EQ(read_remotely(3), make_error_code(PartitionErrc::remote_damaged));  // caches the object's index
  expire_locally();
  expect_all_remote_and_intact();
  for (const std::int64_t offset : {3, 0, 1, 2, 3, 4}) EXPECT_FALSE(read_remotely(offset)) << offset;
}

TEST_F(BucketFaults, ABucketThatIsEmptiedUnderARunningBrokerGetsItsCatalogAndMarkerBack) {
  for (const std::string& key : tiered.bucket().keys()) tiered.bucket().erase(key);
  expire_locally();
  expect_all_remote_and_intact();
  tiered.restart();
  upload_separately(1);
}

TEST_F(BucketFaults, RandomLossesOfWhatIsStillLocalAreRepaired) {
  for (std::uint32_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937 random(seed);
    ASSERT_TRUE(tiered.alter({{"local.retention.bytes", "-2"}}).ok());
    upload_separately(4);
    for (const std::string& key : tiered.bucket().keys(tiered.folder())) {
      const ObjectName name = *parse_object_name(key);
      auto content = tiered.bucket().find(key);
      const bool has_local_copy =
          name.kind == ObjectName::Kind::kManifest || name.begin >= tiered.partition().view().start;
      if (!content || !has_local_copy || random() % 3 == 0) continue;
      (*content)[random() % content->size()] ^= std::byte{1};
      if (random() % 4 == 0) content->resize(content->size() / 2);
      tiered.bucket().set(key, *std::move(content));
      if (random() % 2 == 0) tiered.bucket().erase(key);
    }
    if (random() % 2 == 0) tiered.restart();
    if (random() % 2 == 0) tiered.append(1);
    expire_locally();
    ASSERT_NO_FATAL_FAILURE(expect_all_remote_and_intact());
  }
  EXPECT_EQ(tiered.bucket().counts().conflicting_puts, 0U);
}

TEST_F(BucketFaults, RetentionFreesABucketThatTakesNoWrites) {
  fail_calls(ObjectCall::kPut, "");
  tiered.append(1);
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "3000"}}).ok());
  ASSERT_TRUE(tiered.eventually([&] { return stored_objects() == 2; }));
  EXPECT_EQ(tiered.partition().log_start(), Offset{3});
  tiered.restart();
  tiered.partition().request_start(Offset{4});
  ASSERT_TRUE(tiered.eventually([&] { return stored_objects() == 1; }));
  tiered.bucket().set_fault_plan({});
  ASSERT_TRUE(tiered.uploads_all());
  EXPECT_EQ(run_job(tiered, {Action::kVerify}).report.problems, std::vector<std::string>());
  EXPECT_TRUE(tiered.eventually([&] { return tiered.remote().unswept_objects == 0; }));
}

TEST_F(BucketFaults, FailedUploadsDoNotAccumulateObjects) {
  fail_calls(ObjectCall::kPut, ".manifest");
  tiered.append(1);
  ASSERT_TRUE(tiered.eventually([&] { return status().counts.copy_requests > 10; }));
  EXPECT_LE(stored_objects(), 6);
}

TEST_F(BucketFaults, RefusedPartitionsDoNotHoldTheUploadThreads) {
  tiered.create({}, "refused", 4);
  fail_calls(ObjectCall::kPut, protocol::to_text(tiered.partition("refused").topic().id));
  for (std::int32_t index = 0; index < 4; ++index) tiered.append(1, 10, "refused", index);
  ASSERT_TRUE(tiered.eventually([&] { return status().topics["refused"].blocked_partitions == 4; }));
  upload_separately(2);
}

TEST(ExpiryApprovals, AnApprovalServesOneDeletionAndOnlyWhileItIsRecent) {
  constexpr std::chrono::minutes kInterval{5};
  const ExpiryApprovals::Key key;
  const protocol::Instant start;
  ExpiryApprovals approvals;
  EXPECT_FALSE(approvals.admit(key, Offset{8}, start, kInterval));
  EXPECT_EQ(approvals.requested_end(key), Offset{8});
  approvals.approve(key, Offset{10}, start);
  EXPECT_FALSE(approvals.admit(key, Offset{11}, start, kInterval));
  EXPECT_FALSE(approvals.admit(key, Offset{9}, start + ExpiryApprovals::kLifetime, kInterval));
  EXPECT_TRUE(approvals.admit(key, Offset{9}, start, kInterval));
  EXPECT_FALSE(approvals.admit(key, Offset{10}, start, kInterval));
  EXPECT_EQ(approvals.requested_end(key), Offset{0});
  EXPECT_FALSE(approvals.admit(key, Offset{10}, start + kInterval, kInterval));
  EXPECT_EQ(approvals.requested_end(key), Offset{10});
}

// At each step a group commits, and the log grows by one record. Reading the log's end and storing fail at random.
TEST(OffsetCheckpoints, TheyNeverPassTheUploadsAndKeepUpUnderSteadyCommits) {
  for (std::uint32_t seed = 1; seed <= 50; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937 random(seed);
    OffsetCheckpoints checkpoints;
    std::int64_t stored = 0;
    for (std::int64_t step = 1; step <= 500; ++step) {
      checkpoints.add({.section = 0, .content = protocol::Bytes(static_cast<std::size_t>(step))});
      if (random() % 4 != 0) checkpoints.set_log_ends({{.end = Offset{step}}});
      const std::int64_t uploaded = step - seed;
      const auto due = checkpoints.take_due([uploaded](const LogEnd& each) { return each.end.value <= uploaded; });
      if (due.empty() || random() % 4 == 0) continue;
      ASSERT_GT(std::ssize(due.front().content), stored);
      stored = std::ssize(due.front().content);
      ASSERT_LE(stored, uploaded);
      checkpoints.stored();
    }
    EXPECT_GT(stored, 480 - 2 * std::int64_t{seed});
  }
}

}  // namespace
}  // namespace braid::broker::bucket_faults_test
