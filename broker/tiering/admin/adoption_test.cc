// `braid remote adopt` on a node that runs on a backup of its data directory.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "broker/metadata/tiering_records.h"
#include "broker/schedule/schedule_call.h"
#include "broker/testing/backed_up_node.h"
#include "broker/testing/test_requests.h"
#include "broker/tiering/catalog/catalog.h"
#include "broker/tiering/catalog/catalog_format.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/manifest/stored_partition.h"
#include "broker/tiering/rules/limits.h"
#include "broker/tiering/service/tiering.h"
#include "broker/tiering/service/tiering_status.h"

namespace braid::broker::adoption_test {
namespace {

class AdoptionOnBackup : public BackedUpNodeTest {};

INSTANTIATE_TEST_SUITE_P(Layouts, AdoptionOnBackup, testing::Values("commitlog", "partition"));

TEST_P(AdoptionOnBackup, ContinuesTheLaterUploadsAfterTheirWriterHasDeletedTheOldManifest) {
  const std::string old_manifest = manifest_key(tiered.folder(), tiered.remote().manifest);
  upload_separately(kManifestsPerSweep);
  ASSERT_TRUE(tiered.eventually([&] { return !tiered.bucket().find(old_manifest); }));
  tiered.restart();
  upload_separately(2);
  tiered.restart_on_backup();
  const std::string row = R"("start_offset":10,"end_offset":30,"action":"continue")";
  EXPECT_TRUE(mentions(run_job(tiered, {.action = Action::kAdopt, .is_dry_run = true}), row));
  EXPECT_EQ(tiered.partition().view().end.value, 12);
  EXPECT_TRUE(mentions(adopt(), row));
  tiered.append(1);
  EXPECT_TRUE(mentions(adopt(), R"("adopted_writers":[],"uploads":[])"));
  tiered.restart();
  expect_history(31, 30);
}

TEST_P(AdoptionOnBackup, ARepetitionFindsNoConflictInWhatAnInterruptedCommandHasContinued) {
  std::vector<WriterId> writers;
  for (int count = 0; count < 2; ++count) {
    tiered.restart();
    upload_separately(2);
    writers.push_back(tiered.remote().manifest.writer);
  }
  const std::vector<RemotePartition> continued{tiered.remote()};
  for (const std::string& key : tiered.bucket().keys(""))
    if (key.ends_with(".catalog")) tiered.bucket().erase(key);  // only the manifests name the writers
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  const TopicImage topic = *topic_of(tiered.node(), "t");
  MetadataDecision records;
  append_remote_records(topic.id, topic.settings->remote->generation, topic.settings->remote->started_ms, continued,
                        records);
  tiered.commit(records);

  const RemoteResponse repetition = adopt();
  ASSERT_TRUE(mentions(repetition, R"("uploads":[])"));
  for (const WriterId writer : writers) EXPECT_TRUE(mentions(repetition, fmt::format("{:016x}", writer)));
  tiered.append(1);
  expect_history(17, 16);
}

TEST_P(AdoptionOnBackup, AnUnknownWritersManifestWithTheCommittedSequenceIsAConflict) {
  upload_separately(2);
  MemoryObjectStore store(std::shared_ptr<MemoryBucket>(std::shared_ptr<void>(), &tiered.bucket()));
  const Manifest head{.upload = {.sequence = tiered.remote().manifest.sequence, .writer = 77}};
  ASSERT_TRUE(store_manifest_of(store, tiered.folder(), 0, head, tiered.objects()).has_value());
  EXPECT_TRUE(mentions(adopt(), R"("action":"conflict","reason":"this cluster has uploaded other records")"));
}

TEST_P(AdoptionOnBackup, AContinuedLogKeepsTheSequenceOfASchedulerAndOfNoOtherProducer) {
  const protocol::Uuid schedule = create_topic(tiered.node(), "later", 1, {{"schedule.target", "t"}});
  const protocol::Bytes idempotent =
      batch_of_values({"a"}, {.producer_id = 7, .producer_epoch = 0, .base_sequence = 0});
  ASSERT_EQ(produce(tiered.node(), idempotent).base_offset, 12);
  ASSERT_EQ(produce(tiered.node(), batch_of_values({"b", "c"}), {.topic = "later"}).base_offset, 0);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().high_watermark().value == 15; }));
  tiered.back_up();
  upload_separately(2);
  tiered.restart_on_backup();
  ASSERT_TRUE(mentions(adopt(), R"("end_offset":17,"action":"continue")"));
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().view().start.value == 17; }));
  EXPECT_EQ(next_number_in(tiered.partition().producers(), scheduler_producer_id(schedule)), 2);
  EXPECT_EQ(tiered.partition().producers().size(), 1U);
  ASSERT_EQ(produce(tiered.node(), batch_of_values({"d"}), {.topic = "later"}).base_offset, 2);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().high_watermark().value == 18; }));
  tiered.restart();
  tiered.idle();
  EXPECT_EQ(tiered.partition().view().end.value, 18);
  EXPECT_EQ(next_number_in(tiered.partition().producers(), scheduler_producer_id(schedule)), 3);
}

TEST_P(AdoptionOnBackup, AShorterRetentionThanTheLaterOneIsAConflict) {
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "999999"}}).ok());
  tiered.back_up();
  tiered.restart();
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "-1"}}).ok());
  ASSERT_TRUE(tiered.saves_topics());
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  EXPECT_TRUE(mentions(adopt(), "run `braid topic alter --config retention.bytes=-1 t`"));
  EXPECT_TRUE(stops());
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "-1"}}).ok());
  EXPECT_EQ(adopt().report.problems, std::vector<std::string>());
}

TEST_P(AdoptionOnBackup, AnUploadOfRecordsThatTheLogHasStopsNothing) {
  resume_uploads();
  ASSERT_TRUE(tiered.uploads_all());
  tiered.restart_on_backup();
  tiered.append(2);
  expect_history(14, 12);
}

TEST_P(AdoptionOnBackup, LocalRecordsBeyondTheLaterUploadsAreKept) {
  // After a restart, the old timestamps make an upload due at once. It would race with the command.
  ASSERT_TRUE(tiered.alter({{"remote.log.copy.disable", "true"}}).ok());
  tiered.back_up();
  ASSERT_TRUE(tiered.alter({{"remote.log.copy.disable", "false"}}).ok());
  resume_uploads();
  ASSERT_TRUE(tiered.uploads_all());
  tiered.restart_on_backup();
  tiered.append(2);
  EXPECT_TRUE(mentions(adopt(), R"("start_offset":10,"end_offset":12,"action":"continue")"));
  ASSERT_TRUE(tiered.alter({{"remote.log.copy.disable", "false"}}).ok());
  expect_history(14, 12);
}

// A mirror copies the records of the later uploads again as soon as the broker has started.
TEST_P(AdoptionOnBackup, ALocalCopyOfAnUploadedBatchIsNoConflictBeforeItIsWritten) {
  const protocol::Bytes batch = batch_of_values({"copied"});
  ASSERT_EQ(produce(tiered.node(), batch).base_offset, 12);
  resume_uploads();
  ASSERT_TRUE(tiered.uploads_all());
  const auto is_slow = std::make_shared<std::atomic<bool>>(false);
  // A write is held until the command has ended, but with a timeout, because the command must wait for it.
  std::promise<void> command_ended;
  tiered.backup_disk().observe([is_slow, ended = command_ended.get_future().share()](const storage::MemoryCall& call) {
    if (call.operation == storage::Operation::kWrite && *is_slow) ended.wait_for(std::chrono::milliseconds(200));
  });
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  *is_slow = true;
  ASSERT_FALSE(std::holds_alternative<Reply>(tiered.node().exchange(produce_frame(batch, {.acks = 0}))));
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().view().end.value == 13; }));
  const RemoteResponse response = run_job(tiered, {.action = Action::kAdopt, .is_dry_run = true});
  command_ended.set_value();
  EXPECT_TRUE(mentions(response, R"("end_offset":13,"action":"continue")"));
}

TEST_P(AdoptionOnBackup, ASingleLaterUploadIsNotTakenForTheLeftoverOfACrash) {
  const std::int64_t sequence = tiered.remote().manifest.sequence;
  tiered.append(3, 20);
  upload_separately(0);
  ASSERT_TRUE(tiered.uploads_all());
  ASSERT_EQ(tiered.remote().manifest.sequence, sequence + 1);
  tiered.restart_on_backup();
  tiered.append(4);
  resume_uploads();
  ASSERT_TRUE(stops());
  EXPECT_EQ(tiered.remote().end.value, 10);
}

TEST_P(AdoptionOnBackup, AConflictChangesNothingUntilItIsDiscarded) {
  const std::string old_manifest = manifest_key(tiered.folder(), tiered.remote().manifest);
  upload_separately(kManifestsPerSweep);
  ASSERT_TRUE(tiered.eventually([&] { return !tiered.bucket().find(old_manifest); }));
  const std::string later_manifest = manifest_key(tiered.folder(), tiered.remote().manifest);
  tiered.restart_on_backup();
  tiered.append(1);
  resume_uploads();
  ASSERT_TRUE(stops());
  const std::vector<std::string> keys = tiered.bucket().keys(tiered.folder());
  const RemoteResponse refusal = adopt();
  EXPECT_TRUE(mentions(refusal, R"("start_offset":10,"end_offset":28,"action":"conflict")"));
  EXPECT_TRUE(mentions(refusal, "`braid remote restore --from test-cluster t` on a new broker"));
  tiered.idle();
  EXPECT_EQ(tiered.bucket().keys(tiered.folder()), keys);
  EXPECT_TRUE(stops());
  EXPECT_TRUE(mentions(adopt(Discard::kConflicting), R"("end_offset":28,"action":"discard")"));
  expect_history(13, 12);
  EXPECT_TRUE(tiered.eventually([&] { return !tiered.bucket().find(later_manifest); }));
}

TEST_P(AdoptionOnBackup, DiscardingAllAlsoRejectsUploadsThatWouldContinueTheLog) {
  upload_separately(3);
  tiered.restart_on_backup();
  EXPECT_TRUE(mentions(adopt(Discard::kAll), R"("end_offset":15,"action":"discard")"));
  tiered.append(5);
  expect_history(17, 12);
}

TEST_P(AdoptionOnBackup, UploadsThatDoNotDescendFromTheCommittedOnesAreNotContinued) {
  MemoryObjectStore store(std::shared_ptr<MemoryBucket>(std::shared_ptr<void>(), &tiered.bucket()));
  std::vector<ManifestEntry> objects = tiered.objects();
  objects.back().upload.writer = 77;
  const Manifest head{.upload = {.sequence = 99, .writer = 77}};
  ASSERT_TRUE(store_manifest_of(store, tiered.folder(), 0, head, objects).has_value());
  EXPECT_TRUE(
      mentions(adopt(), R"("start_offset":0,"end_offset":10,"action":"conflict","reason":"this cluster has up)"));
}

TEST_P(AdoptionOnBackup, UploadsWhoseWriterHasExpiredTheCommittedOnesContinueOnceThoseAreDeleted) {
  const std::string old_manifest = manifest_key(tiered.folder(), tiered.remote().manifest);
  const protocol::Bytes old_content = *tiered.bucket().find(old_manifest);
  upload_separately(2);
  tiered.partition().request_start(storage::Offset{10});
  ASSERT_TRUE(tiered.eventually([&] { return tiered.remote().start.value == 10; }));
  upload_separately(1);
  tiered.restart_on_backup();
  tiered.bucket().set(old_manifest, old_content);  // a sweep may or may not have deleted it
  EXPECT_TRUE(mentions(adopt(), R"("action":"conflict","reason":"the local records below offset 10 have expired)"));
  tiered.partition().request_start(storage::Offset{10});
  ASSERT_TRUE(tiered.eventually([&] { return tiered.remote().start.value == 10; }));
  EXPECT_TRUE(mentions(adopt(), R"("start_offset":10,"end_offset":15,"action":"continue")"));
}

TEST_P(AdoptionOnBackup, ACatalogThatIsReplacedWhileItIsReadIsListedAgain) {
  tiered.create({}, "u");
  tiered.back_up();
  tiered.append(3, 20, "u");
  ASSERT_TRUE(tiered.uploads_all("u") && tiered.saves_topics());
  tiered.restart_on_backup();
  tiered.bucket().set_fault_plan([left = 3](ObjectCall call, const std::string& key) mutable {
    const bool is_replaced = call == ObjectCall::kGet && key.ends_with(".catalog") && left-- > 0;
    return is_replaced ? ObjectFault::kMissing : ObjectFault::kNone;
  });
  EXPECT_TRUE(mentions(adopt(), R"("end_offset":3,"action":"continue")"));
}

TEST_P(AdoptionOnBackup, ASnapshotOfARunningBrokerChangesNothingUnderItsOlderRetention) {
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "99999"}}).ok());
  tiered.back_up();
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "-1"}}).ok() && tiered.saves_topics());
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  tiered.idle();
  EXPECT_TRUE(mentions(adopt(), "run `braid topic alter --config retention.bytes=-1 t`"));
}

TEST_P(AdoptionOnBackup, ARetentionThatWasLoweredDuringAnOutageIsNoRollback) {
  tiered.bucket().begin_outage();
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "99999"}}).ok());
  for (int count = 0; count < 3; ++count) {
    tiered.restart();
    tiered.idle();
  }
  tiered.bucket().end_outage();
  expect_history(12, 12);
}

TEST_P(AdoptionOnBackup, WithoutARevisionOnlyALoweringSinceTheStartIsNoRollback) {
  const auto restart_during_outage_without_revision = [&] {
    ASSERT_TRUE(tiered.saves_topics());
    const protocol::Uuid store = tiered.node().node().metadata.image()->tiering->store.id;
    const std::string folder = store_folder(cluster_id(), store);
    for (const std::string& copy : tiered.bucket().keys(folder + "checkpoint-topics/")) tiered.bucket().erase(copy);
    const std::string key = tiered.bucket().keys(folder + "topics/").front();
    SavedTopics saved = decode_saved_topics(tiered.bucket().find(key).value()).value();
    saved.revision = 0;
    tiered.bucket().set(key, encode_saved_topics(saved));
    tiered.bucket().begin_outage();
    tiered.restart();
  };
  restart_during_outage_without_revision();
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "99999"}}).ok());
  tiered.bucket().end_outage();
  expect_history(12, 12);

  restart_during_outage_without_revision();
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "88888"}}).ok());
  tiered.restart();
  tiered.bucket().end_outage();
  EXPECT_TRUE(stops());
}

TEST_P(AdoptionOnBackup, AnEmptyCleanupPolicyIsALongerRetention) {
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "99999"}}).ok() && tiered.saves_topics());
  tiered.back_up();
  ASSERT_TRUE(tiered.alter({{"cleanup.policy", ""}}).ok() && tiered.saves_topics());
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  EXPECT_TRUE(mentions(adopt(), "run `braid topic alter --config retention.bytes=-1 t`"));
  ASSERT_TRUE(tiered.alter({{"cleanup.policy", ""}}).ok());
  EXPECT_EQ(adopt().report.problems, std::vector<std::string>());
}

TEST_P(AdoptionOnBackup, LaterUploadsAreNoticedWithoutAnUpload) {
  ASSERT_TRUE(tiered.alter({{"remote.upload.ms", "9999999999999"}}).ok());
  tiered.back_up();
  upload_separately(1);
  tiered.restart_on_backup();
  EXPECT_TRUE(stops());
}

TEST_P(AdoptionOnBackup, RestartsDuringAnOutageDoNotHideALaterRetention) {
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "99999"}}).ok());
  tiered.back_up();
  ASSERT_TRUE(tiered.alter({{"retention.bytes", "-1"}}).ok() && tiered.saves_topics());
  tiered.bucket().begin_outage();
  tiered.restart_on_backup();
  resume_uploads();
  tiered.restart();
  tiered.bucket().end_outage();
  EXPECT_TRUE(stops());
}

TEST_P(AdoptionOnBackup, LaterObjectsWithoutManifestsAreAConflictWithTheirOffsets) {
  upload_separately(3);
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  for (const std::string& key : tiered.bucket().keys(manifests_folder(tiered.folder()))) tiered.bucket().erase(key);
  EXPECT_TRUE(mentions(adopt(), R"("start_offset":10,"end_offset":15,"action":"conflict")"));
  EXPECT_TRUE(mentions(adopt(Discard::kConflicting), R"("action":"discard")"));
  expect_history(12, 12);
}

}  // namespace
}  // namespace braid::broker::adoption_test
