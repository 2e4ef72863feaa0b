// `braid remote adopt` on a node that runs on a backup of its data directory.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/tiering_records.h"
#include "broker/partition/hosted_store.h"
#include "broker/schedule/schedule_call.h"
#include "broker/testing/remote_jobs.h"
#include "broker/testing/test_requests.h"
#include "broker/tiering/catalog/catalog.h"
#include "broker/tiering/catalog/catalog_format.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/manifest/stored_partition.h"
#include "broker/tiering/rules/limits.h"
#include "broker/tiering/service/tiering.h"
#include "broker/tiering/service/tiering_status.h"
#include "protocol/wire/reader.h"

namespace braid::broker::adoption_test {
namespace {

using Action = RemoteRequest::Action;

/// A broker whose topic t has the offsets [0, 10) in the bucket, and [10, 12) only in its log, when it is backed up.
class AdoptionOnBackup : public testing::TestWithParam<const char*> {
 protected:
  using Discard = RemoteRequest::Discard;

  void SetUp() override {
    tiered.create({{"local.retention.bytes", "0"}});
    tiered.append(10, 20);
    ASSERT_TRUE(tiered.uploads_all());
    pause_uploads();
    tiered.append(2, 20);
    ASSERT_TRUE(tiered.saves_topics());
    tiered.back_up();
  }

  void pause_uploads() {
    ASSERT_TRUE(tiered.alter({{"remote.upload.ms", "3600000"}, {"local.retention.bytes", "-2"}}).ok());
  }
  void resume_uploads() { ASSERT_TRUE(tiered.alter({{"remote.upload.ms", "0"}, {"local.retention.bytes", "0"}}).ok()); }
  void upload_separately(std::int64_t count) {
    resume_uploads();
    for (std::int64_t each = 0; each < count; ++each) {
      tiered.append(1, 20);
      ASSERT_TRUE(tiered.uploads_all());
    }
  }
  bool stops() {
    return tiered.eventually([&] { return tiered.node().node().tiering.status().foreign_writers > 0; });
  }
  RemoteResponse adopt(Discard discard = Discard::kNothing) {
    return run_job(tiered, {.action = Action::kAdopt, .discard = discard});
  }
  std::string cluster_id() { return tiered.node().node().metadata.state().cluster_id(); }

  /// Uploads the rest. The bucket then holds one intact batch for each offset, and those from `long_from` on are long.
  void expect_history(std::int64_t end, std::int64_t long_from) {
    resume_uploads();
    ASSERT_TRUE(tiered.uploads_all());
    EXPECT_EQ(tiered.node().node().tiering.status().foreign_writers, 0U);
    EXPECT_EQ(run_job(tiered, {Action::kVerify}).report.problems, std::vector<std::string>());
    EXPECT_TRUE(mentions(run_job(tiered, {Action::kList, cluster_id(), {"t"}}),
                         R"("start_offset":0,"end_offset":)" + std::to_string(end) + ","));
    std::int64_t next = 0;
    for (const ManifestEntry& object : tiered.objects()) {
      const protocol::Bytes content = *tiered.bucket().find(key_in_folder(tiered.folder(), object.name()));
      for (auto rest = protocol::ByteView(content).first(static_cast<std::size_t>(object.bytes)); !rest.empty();
           ++next) {
        protocol::Reader head(rest);
        EXPECT_EQ(head.i64(), next);
        const std::size_t size = 12 + static_cast<std::size_t>(head.i32());
        EXPECT_EQ(size > 1000, next >= long_from) << next;
        rest = rest.subspan(size);
      }
    }
    EXPECT_EQ(next, end);
  }

  TieredNode tiered{TestNode::Settings{{"storage.layout", GetParam()}}};
};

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

TEST_P(AdoptionOnBackup, WarnsOfTheFirstObjectsThatTheContinuedUploadsLack) {
  upload_separately(2);
  const ManifestEntry first = tiered.objects().front();
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  EXPECT_FALSE(mentions(run_job(tiered, {.action = Action::kAdopt, .is_dry_run = true}), "are missing"));
  tiered.bucket().erase(key_in_folder(tiered.folder(), first.name()));
  const RemoteResponse response = adopt();
  ASSERT_FALSE(response.report.warnings.empty());
  const std::string last = response.report.warnings.back();  // a report's limit cuts off the last lines
  EXPECT_TRUE(last.starts_with(fmt::format("t-0: the objects below offset {} are missing", first.end.value))) << last;
  EXPECT_EQ(tiered.remote().start.value, 0) << "the object may come back";
  EXPECT_EQ(tiered.remote().end.value, 14);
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

TEST_P(AdoptionOnBackup, ATopicWithoutAnUploadInTheBackupTakesTheLaterGeneration) {
  tiered.create({}, "u");
  tiered.back_up();
  tiered.append(3, 20, "u");
  ASSERT_TRUE(tiered.uploads_all("u") && tiered.saves_topics());
  const std::string folder = tiered.folder("u");
  tiered.restart_on_backup();
  EXPECT_TRUE(mentions(adopt(), R"("end_offset":3,"action":"continue")"));
  tiered.append(1, 20, "u");
  ASSERT_TRUE(tiered.uploads_all("u") && tiered.saves_topics());
  EXPECT_EQ(tiered.folder("u"), folder);
  EXPECT_EQ(tiered.remote("u").end.value, 4);
}

TEST_P(AdoptionOnBackup, ALaterGenerationThatNoCatalogNamesIsContinuedOrAConflict) {
  tiered.create({}, "continued");
  tiered.create({}, "conflicting");
  ASSERT_TRUE(tiered.saves_topics());
  tiered.back_up();
  for (const char* const topic : {"continued", "conflicting"}) {
    tiered.append(3, 20, topic);
    ASSERT_TRUE(tiered.uploads_all(topic));
  }
  ASSERT_TRUE(tiered.saves_topics());
  const std::string discarded = manifest_key(tiered.folder("conflicting"), tiered.remote("conflicting").manifest);
  for (const std::string& key : tiered.bucket().keys(""))
    if (key.ends_with(".catalog")) tiered.bucket().erase(key);
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  tiered.append(1, 2000, "conflicting");
  const RemoteResponse refusal = adopt();
  EXPECT_TRUE(mentions(refusal, R"("continued","partition":0,"start_offset":0,"end_offset":3,"action":"continue")"));
  EXPECT_TRUE(mentions(refusal, R"("conflicting","partition":0,"start_offset":0,"end_offset":3,"action":"conflict")"));
  EXPECT_EQ(adopt(Discard::kConflicting).report.problems, std::vector<std::string>());
  ASSERT_TRUE(tiered.uploads_all("conflicting"));
  EXPECT_EQ(tiered.remote("continued").end.value, 3);
  EXPECT_EQ(tiered.remote("conflicting").end.value, 1);
  EXPECT_TRUE(tiered.eventually([&] { return !tiered.bucket().find(discarded); }));
}

TEST_P(AdoptionOnBackup, ALaterGenerationIsNoticedAfterTheBrokerHasBegunItsOwn) {
  tiered.create({{"remote.upload.ms", "3600000"}}, "u");
  tiered.append(2, 20, "u");
  ASSERT_TRUE(tiered.saves_topics());
  tiered.back_up();
  ASSERT_TRUE(tiered.alter({{"remote.upload.ms", "0"}}, "u").ok());
  ASSERT_TRUE(tiered.uploads_all("u") && tiered.saves_topics());
  for (const std::string& key : tiered.bucket().keys(""))
    if (key.ends_with(".catalog")) tiered.bucket().erase(key);
  tiered.bucket().begin_outage();
  tiered.restart_on_backup();
  ASSERT_TRUE(tiered.alter({{"remote.upload.ms", "0"}}, "u").ok());
  ASSERT_TRUE(tiered.eventually([&] { return topic_of(tiered.node(), "u")->settings->remote != nullptr; }));
  tiered.bucket().end_outage();
  ASSERT_TRUE(stops());
  EXPECT_TRUE(mentions(adopt(), R"("u","partition":0,"start_offset":0,"end_offset":2,"action":"continue")"));
}

TEST_P(AdoptionOnBackup, AnEndedGenerationStopsNothingAndHidesNoLaterOne) {
  tiered.create({}, "u");
  tiered.append(3, 20, "u");
  ASSERT_TRUE(tiered.uploads_all("u") && tiered.saves_topics());
  const std::string ended = tiered.folder("u");
  // The ended generation stays in the bucket, and in the catalog.
  tiered.bucket().set_fault_plan([](ObjectCall call, const std::string& key) {
    const bool fails = call == ObjectCall::kRemove || (call == ObjectCall::kPut && key.ends_with(".catalog"));
    return fails ? ObjectFault::kUnavailable : ObjectFault::kNone;
  });
  ASSERT_TRUE(tiered.alter({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}}, "u").ok());
  ASSERT_TRUE(tiered.alter({{"remote.storage.enable", "true"}, {"remote.upload.ms", "3600000"}}, "u").ok());
  ASSERT_EQ(topic_of(tiered.node(), "u")->settings->remote, nullptr);
  tiered.back_up();
  tiered.restart();
  ASSERT_TRUE(tiered.alter({{"remote.upload.ms", "0"}}, "u").ok());
  tiered.append(1, 20, "u");
  ASSERT_TRUE(tiered.uploads_all("u"));
  ASSERT_FALSE(tiered.bucket().keys(ended).empty());

  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  EXPECT_TRUE(mentions(adopt(), R"("end_offset":4,"action":"continue")"));
}

TEST_P(AdoptionOnBackup, DeletingRecordsOfATopicWithoutAnUploadDoesNotHideTheLaterGeneration) {
  tiered.create({{"remote.upload.ms", "9999999999999"}}, "u");
  tiered.append(2, 20, "u");
  tiered.back_up();
  ASSERT_TRUE(tiered.alter({{"remote.upload.ms", "0"}}, "u").ok());
  tiered.append(3, 20, "u");
  ASSERT_TRUE(tiered.uploads_all("u") && tiered.saves_topics());
  // The command runs while the deleted records are unreadable, but the new local start still waits for its fsync.
  // Each fsync is held until the command has ended, but with a timeout, because the command must wait for one.
  std::promise<void> command_ended;
  tiered.backup_disk().observe([ended = command_ended.get_future().share()](const storage::MemoryCall& call) {
    if (call.operation == storage::Operation::kSync) ended.wait_for(std::chrono::milliseconds(50));
  });
  tiered.restart_on_backup();
  Partition& partition = tiered.partition("u");
  partition.request_start(storage::Offset{2});
  const storage::ReadRequest deleted{storage::Offset{1}, storage::Offset{2}, 1};
  ASSERT_TRUE(tiered.eventually([&] { return partition.store().plan_read(partition, deleted).has_error(); }));
  EXPECT_TRUE(mentions(adopt(), R"("start_offset":2,"end_offset":5,"action":"continue")"));
  command_ended.set_value();
  EXPECT_EQ(tiered.remote("u").start.value, 2);
}

TEST_P(AdoptionOnBackup, LaterTopicsAndPartitionsAreNamedAndCanBeKept) {
  const auto grow = [&] { tiered.commit(records_of_topic(topic_of(tiered.node(), "t")->id, "t", 2, {})); };
  grow();
  resume_uploads();
  tiered.create({}, "kept");
  tiered.create({}, "unwanted");
  for (const auto& [topic, index] : {std::pair("t", 1), std::pair("kept", 0), std::pair("unwanted", 0)}) {
    tiered.append(3, 20, topic, index);
    ASSERT_TRUE(tiered.uploads_all(topic, index));
  }
  ASSERT_TRUE(tiered.uploads_all() && tiered.saves_topics());
  const std::vector<std::string> folders{tiered.folder("kept"), tiered.folder("unwanted")};
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  const RemoteResponse refusal = adopt();
  EXPECT_TRUE(mentions(refusal, "`braid topic alter --partitions 2 t`"));
  EXPECT_TRUE(mentions(refusal, "run `braid remote restore --from test-cluster kept unwanted`"));
  grow();
  EXPECT_TRUE(mentions(run_job(tiered, {Action::kRestore, cluster_id(), {"t"}}), "cannot restore its own topics"));
  EXPECT_TRUE(mentions(run_job(tiered, {Action::kRestore, cluster_id(), {"kept"}}), R"("status":"restored")"));
  EXPECT_TRUE(mentions(adopt(), "run `braid remote restore --from test-cluster unwanted`"));
  EXPECT_EQ(adopt(Discard::kConflicting).report.problems, std::vector<std::string>());
  EXPECT_EQ(tiered.partition("t", 1).view().end.value, 3);
  EXPECT_EQ(tiered.remote("kept").end.value, 3);
  for (const std::string& folder : folders)
    EXPECT_TRUE(tiered.eventually([&] { return tiered.bucket().keys(folder).empty(); })) << folder;
  EXPECT_TRUE(tiered.saves_topics());
  expect_history(12, 12);
}

TEST_P(AdoptionOnBackup, LaterUploadsWithoutACatalogAreFoundAndCanBeKept) {
  tiered.create({}, "late", 2);
  tiered.append(3, 20, "late", 1);
  ASSERT_TRUE(tiered.uploads_all("late", 1) && tiered.saves_topics());
  const std::string name = "recovered-" + protocol::to_text(topic_of(tiered.node(), "late")->id);
  const std::string folder = tiered.folder("late", 1);
  for (const std::string& key : tiered.bucket().keys(""))
    if (key.ends_with(".catalog")) tiered.bucket().erase(key);
  tiered.restart_on_backup();
  ASSERT_TRUE(tiered.saves_topics());
  for (const std::string& source : {std::string(), cluster_id()}) {
    EXPECT_TRUE(mentions(run_job(tiered, {Action::kList, source}), R"("topic":")" + name));
    EXPECT_TRUE(mentions(run_job(tiered, {Action::kVerify, source}), name));
  }
  EXPECT_TRUE(mentions(adopt(), "run `braid remote restore --from test-cluster " + name + "`"));
  EXPECT_TRUE(mentions(run_job(tiered, {Action::kRestore, cluster_id(), {name}}), R"("status":"restored")"));
  EXPECT_EQ(tiered.remote(name, 1).end.value, 3);
  EXPECT_EQ(adopt().report.problems, std::vector<std::string>());
  EXPECT_TRUE(tiered.eventually([&] { return tiered.bucket().keys(folder).empty(); }));
}

TEST(LastTieredTopicOfABackup, IsDeletedWithoutTheCatalogOfLaterTopics) {
  for (const bool during_outage : {false, true}) {
    TieredNode tiered;
    tiered.create();
    ASSERT_TRUE(tiered.saves_topics());
    tiered.back_up();
    tiered.create({}, "late");
    tiered.append(3, 20, "late");
    ASSERT_TRUE(tiered.uploads_all("late") && tiered.saves_topics());
    const auto stops = [&] { return tiered.node().node().tiering.status().foreign_writers > 0; };
    if (during_outage) tiered.bucket().begin_outage();
    tiered.restart_on_backup();
    ASSERT_TRUE(during_outage || tiered.eventually(stops));
    tiered.commit({record_of_removal(topic_of(tiered.node(), "t")->id)});
    tiered.idle();
    tiered.bucket().end_outage();
    ASSERT_TRUE(tiered.eventually(stops));
    tiered.idle();
    EXPECT_TRUE(mentions(run_job(tiered, {Action::kAdopt}), "run `braid remote restore --from test-cluster late`"));
    EXPECT_TRUE(mentions(run_job(tiered, {Action::kRestore, "test-cluster", {"late"}}), R"("status":"restored")"));
    EXPECT_EQ(tiered.remote("late").end.value, 3);
  }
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
