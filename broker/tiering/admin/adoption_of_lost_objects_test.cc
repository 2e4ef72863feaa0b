// `braid remote adopt` when objects are missing or damaged. The local log may then have the only copy of their records.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/partition/remote/commit_rules.h"
#include "broker/testing/backed_up_node.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/manifest/stored_partition.h"

namespace braid::broker::adoption_of_lost_objects_test {
namespace {

class AdoptionOfLostObjects : public BackedUpNodeTest {
 protected:
  /// Appends to the topic u, which keeps its local records, and uploads each record on its own.
  void upload_to_u(std::int64_t count) {
    for (std::int64_t each = 0; each < count; ++each) {
      tiered.append(1, 20, "u");
      ASSERT_TRUE(tiered.uploads_all("u"));
    }
  }
  void back_up_u(std::int64_t count) {
    tiered.create({}, "u");
    upload_to_u(count);
    ASSERT_TRUE(tiered.alter({{"retention.bytes", "999999"}}, "u").ok());  // waits until the metadata is durable
    ASSERT_TRUE(tiered.saves_topics());
    tiered.back_up();
  }
  std::string key_of_u(std::size_t number) {
    return key_in_folder(tiered.folder("u"), tiered.objects("u").at(number).name());
  }
  RemoteResponse dry_run(Discard discard = Discard::kNothing) {
    return run_job(tiered, {.action = Action::kAdopt, .is_dry_run = true, .discard = discard});
  }
};

INSTANTIATE_TEST_SUITE_P(Layouts, AdoptionOfLostObjects, testing::Values("commitlog", "partition"));

TEST_P(AdoptionOfLostObjects, WarnsOfTheFirstObjectsThatTheContinuedUploadsLack) {
  back_up_u(0);
  upload_to_u(3);
  const std::string first = key_of_u(0);
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  EXPECT_FALSE(mentions(dry_run(), "are missing"));
  tiered.bucket().erase(first);
  const RemoteResponse response = adopt();
  ASSERT_FALSE(response.report.warnings.empty());
  const std::string last = response.report.warnings.back();  // a report's limit cuts off the last lines
  EXPECT_TRUE(last.starts_with("u-0: the objects below offset 1 are missing")) << last;
  EXPECT_EQ(tiered.remote("u").start.value, 0) << "the object may come back";
  EXPECT_EQ(tiered.remote("u").end.value, 3);
}

TEST_P(AdoptionOfLostObjects, ALogIsNotRestartedWhileItHasTheOnlyCopyOfARecord) {
  back_up_u(3);
  upload_to_u(2);
  const std::vector<std::string> keys{key_of_u(0), key_of_u(1), key_of_u(2)};
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  for (std::size_t number = 0; number < keys.size(); ++number) {
    const protocol::Bytes content = tiered.bucket().find(keys[number]).value();
    const std::string reason = fmt::format("If the records below offset {} have expired", number + 1);
    tiered.bucket().erase(keys[number]);
    EXPECT_TRUE(mentions(dry_run(), reason));
    EXPECT_TRUE(mentions(adopt(), reason));
    protocol::Bytes damaged = content;
    damaged.front() = ~damaged.front();
    tiered.bucket().set(keys[number], damaged);
    EXPECT_TRUE(mentions(dry_run(), reason));
    EXPECT_TRUE(mentions(adopt(), reason));
    tiered.bucket().set(keys[number], content);
  }
  EXPECT_EQ(tiered.partition("u").view().start.value, 0);
  EXPECT_TRUE(mentions(adopt(), R"("start_offset":3,"end_offset":5,"action":"continue")"));
}

TEST_P(AdoptionOfLostObjects, AMissingOrDamagedLaterUploadStopsTheAdoption) {
  back_up_u(1);
  upload_to_u(3);
  const std::vector<std::string> keys{key_of_u(1), key_of_u(2), key_of_u(3)};
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  const auto expect_refusal = [&](const std::string& key) {
    for (const RemoteResponse& response : {dry_run(), adopt(), adopt(Discard::kConflicting)}) {
      EXPECT_TRUE(mentions(response, key));
      EXPECT_TRUE(mentions(response, "braid remote restore --from " + cluster_id() + " --skip-lost u`"));
    }
    EXPECT_EQ(tiered.remote("u").end.value, 1);
  };
  for (const std::string& key : keys) {
    const protocol::Bytes content = tiered.bucket().find(key).value();
    tiered.bucket().erase(key);
    expect_refusal(key);
    protocol::Bytes damaged = content;
    damaged.front() = ~damaged.front();
    tiered.bucket().set(key, damaged);
    expect_refusal(key);
    tiered.bucket().set(key, content);
  }
  EXPECT_TRUE(mentions(adopt(), R"("start_offset":1,"end_offset":4,"action":"continue")"));
}

TEST_P(AdoptionOfLostObjects, APartitionWhoseUploadsCannotBeDiscardedLeavesAllOthersUnchanged) {
  back_up_u(2);
  const std::string last = key_of_u(1);
  upload_to_u(3);
  upload_separately(2);
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  MemoryObjectStore store(std::shared_ptr<MemoryBucket>(std::shared_ptr<void>(), &tiered.bucket()));
  const std::vector<UploadId> of_u = *list_manifests(store, tiered.folder("u"));
  for (const UploadId& manifest : of_u) tiered.bucket().erase(manifest_key(tiered.folder("u"), manifest));
  tiered.bucket().erase(last);
  const std::vector<UploadId> of_t = *list_manifests(store, tiered.folder());
  for (const RemoteResponse& response : {dry_run(Discard::kAll), adopt(Discard::kAll)}) {
    EXPECT_TRUE(mentions(response, "delete the records below offset 2"));
    EXPECT_TRUE(mentions(response, "braid remote restore"));
  }
  EXPECT_EQ(*list_manifests(store, tiered.folder()), of_t);
}

TEST_P(AdoptionOfLostObjects, AGapAboveTheLocalRecordsIsNoConflict) {
  back_up_u(3);
  upload_to_u(3);
  std::vector<ManifestEntry> objects = tiered.objects("u");
  objects.erase(objects.begin() + 4);
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  MemoryObjectStore store(std::shared_ptr<MemoryBucket>(std::shared_ptr<void>(), &tiered.bucket()));
  const Manifest head{.upload = {.sequence = 99, .writer = 77}};
  ASSERT_TRUE(store_manifest_of(store, tiered.folder("u"), 0, head, objects).has_value());
  EXPECT_TRUE(mentions(dry_run(), R"("start_offset":3,"end_offset":6,"action":"continue")"));
}

TEST_P(AdoptionOfLostObjects, DiscardingKeepsTheLocalRecordsThatTheOtherWriterHasDeleted) {
  back_up_u(3);
  const std::string own_manifest = manifest_key(tiered.folder("u"), tiered.remote("u").manifest);
  const std::string first = key_of_u(0);
  upload_to_u(1);
  tiered.partition("u").request_start(storage::Offset{2});
  ASSERT_TRUE(tiered.eventually([&] { return !tiered.bucket().find(first) && !tiered.bucket().find(own_manifest); }));
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  EXPECT_TRUE(mentions(dry_run(Discard::kAll), "u-0: another writer has deleted the objects below offset 2"));
  ASSERT_TRUE(mentions(adopt(Discard::kAll), R"("action":"discard")"));
  ASSERT_EQ(tiered.remote("u").start.value, 0);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.remote("u").totals.objects == 2; }));
  EXPECT_EQ(tiered.partition("u").view().start.value, 0);
  EXPECT_FALSE(has_gap(tiered.remote("u")));
  EXPECT_EQ(run_job(tiered, {Action::kVerify}).report.problems, std::vector<std::string>());
}

TEST_P(AdoptionOfLostObjects, DiscardingUploadsAgainALogWhoseObjectsAreAllDeleted) {
  back_up_u(3);
  const std::string own_manifest = manifest_key(tiered.folder("u"), tiered.remote("u").manifest);
  const std::string last = key_of_u(2);
  upload_to_u(2);
  tiered.partition("u").request_start(storage::Offset{4});
  ASSERT_TRUE(tiered.eventually([&] { return !tiered.bucket().find(last) && !tiered.bucket().find(own_manifest); }));
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  ASSERT_TRUE(mentions(adopt(Discard::kAll), R"("action":"discard")"));
  ASSERT_EQ(tiered.remote("u").start.value, 0);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.remote("u").totals.objects == 1; }));
  EXPECT_EQ(tiered.objects("u").front().begin.value, 0);
  EXPECT_EQ(run_job(tiered, {Action::kVerify}).report.problems, std::vector<std::string>());
}

TEST_P(AdoptionOfLostObjects, WarnsOfMissingFirstObjectsWithoutLaterUploadsUnlessTheyAreLocal) {
  resume_uploads();
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().view().start.value == 12; }));
  tiered.create({}, "local");
  tiered.append(1, 20, "local");
  ASSERT_TRUE(tiered.uploads_all("local") && tiered.saves_topics());
  const ManifestEntry first = tiered.objects().front();
  tiered.bucket().erase(key_in_folder(tiered.folder("local"), tiered.objects("local").front().name()));
  EXPECT_FALSE(mentions(run_job(tiered, {.action = Action::kAdopt, .is_dry_run = true}), "are missing"));
  tiered.bucket().erase(key_in_folder(tiered.folder(), first.name()));
  EXPECT_TRUE(mentions(adopt(), fmt::format("warning: t-0: the objects below offset {} are missing", first.end.value)));
}

TEST_P(AdoptionOfLostObjects, DoesNotAdviseDeletingTheRecordsOfAnOfflinePartition) {
  TieredNode two_disks({{"storage.layout", GetParam()}, {"log.dirs", "/a,/b"}, {"cordoned.log.dirs", "/a"}});
  two_disks.create();
  two_disks.append(1);
  ASSERT_TRUE(two_disks.uploads_all() && two_disks.saves_topics());
  const std::string key = key_in_folder(two_disks.folder(), two_disks.objects().front().name());
  two_disks.volumes().set_reachable("/b", false);
  two_disks.restart();
  two_disks.bucket().erase(key);
  const RemoteResponse response = run_job(two_disks, {.action = Action::kAdopt, .is_dry_run = true});
  EXPECT_TRUE(mentions(response, "t-0: the objects below offset 1 are missing"));
  EXPECT_TRUE(mentions(response, "Bring it online"));
  EXPECT_FALSE(mentions(response, "delete those records"));
}

// Retention in a full bucket deletes objects that the last manifest still lists.
TEST_P(AdoptionOfLostObjects, UploadsWithoutTheObjectsOfTheLocalRecordsContinueOnceThoseAreDeleted) {
  resume_uploads();
  ASSERT_TRUE(tiered.uploads_all());
  const std::vector<ManifestEntry> expired = tiered.objects();
  upload_separately(2);
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  for (const ManifestEntry& each : expired) tiered.bucket().erase(key_in_folder(tiered.folder(), each.name()));
  const RemoteResponse refusal = adopt();
  EXPECT_TRUE(mentions(refusal, "If the records below offset 12 have expired, delete them to continue, unless"));
  EXPECT_TRUE(mentions(refusal, "has had writes since the backup was restored"));
  EXPECT_LE(tiered.partition().view().start.value, 10) << "the local records may be the only copy";
  tiered.partition().request_start(storage::Offset{12});
  ASSERT_TRUE(tiered.eventually([&] { return tiered.remote().start.value == 12; }));
  const RemoteResponse response = adopt();
  EXPECT_TRUE(mentions(response, R"("start_offset":12,"end_offset":14,"action":"continue")"));
  EXPECT_FALSE(mentions(response, "are missing"));
}

TEST_P(AdoptionOfLostObjects, DiscardingUploadsWithoutTheObjectsOfTheLocalRecordsKeepsThoseRecords) {
  resume_uploads();
  ASSERT_TRUE(tiered.uploads_all());
  const std::vector<ManifestEntry> lost = tiered.objects();
  upload_separately(2);
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  for (const ManifestEntry& each : lost) tiered.bucket().erase(key_in_folder(tiered.folder(), each.name()));
  EXPECT_TRUE(mentions(adopt(), "or discard the uploads, which keeps the local log"));
  ASSERT_TRUE(mentions(adopt(Discard::kConflicting), R"("action":"discard")"));
  resume_uploads();
  ASSERT_TRUE(tiered.uploads_all());
  const ManifestEntry last = tiered.objects().back();
  EXPECT_EQ(last.end.value, 12);
  EXPECT_TRUE(tiered.bucket().find(key_in_folder(tiered.folder(), last.name())).has_value());
}

}  // namespace
}  // namespace braid::broker::adoption_of_lost_objects_test
