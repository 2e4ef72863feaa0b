// `braid remote adopt` and the topics, partitions and generations that a backup lacks.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/tiering_records.h"
#include "broker/partition/hosted_store.h"
#include "broker/testing/backed_up_node.h"
#include "broker/testing/test_requests.h"
#include "broker/tiering/manifest/object_keys.h"

namespace braid::broker::adoption_of_topics_test {
namespace {

using Action = RemoteRequest::Action;

class AdoptionOfLaterTopics : public BackedUpNodeTest {};

INSTANTIATE_TEST_SUITE_P(Layouts, AdoptionOfLaterTopics, testing::Values("commitlog", "partition"));

TEST_P(AdoptionOfLaterTopics, ATopicWithoutAnUploadInTheBackupTakesTheLaterGeneration) {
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

TEST_P(AdoptionOfLaterTopics, ALaterGenerationThatNoCatalogNamesIsContinuedOrAConflict) {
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

TEST_P(AdoptionOfLaterTopics, ALaterGenerationIsNoticedAfterTheBrokerHasBegunItsOwn) {
  tiered.create({{"remote.upload.ms", "9999999999999"}}, "u");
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

TEST_P(AdoptionOfLaterTopics, AnEndedGenerationStopsNothingAndHidesNoLaterOne) {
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
  ASSERT_TRUE(tiered.alter({{"remote.storage.enable", "true"}, {"remote.upload.ms", "9999999999999"}}, "u").ok());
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

TEST_P(AdoptionOfLaterTopics, DeletingRecordsOfATopicWithoutAnUploadDoesNotHideTheLaterGeneration) {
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

TEST_P(AdoptionOfLaterTopics, AWriterThatHasUploadedOnlyToADeletedTopicIsAdoptedToo) {
  ASSERT_TRUE(tiered.alter({{"remote.log.copy.disable", "true"}}).ok());
  tiered.create({}, "deleted");
  tiered.append(1, 20, "deleted");
  ASSERT_TRUE(tiered.uploads_all("deleted") && tiered.saves_topics());
  tiered.back_up();
  for (int count = 0; count < 2; ++count) {
    tiered.restart();
    tiered.append(1, 20, "deleted");
    ASSERT_TRUE(tiered.uploads_all("deleted"));
  }
  const std::string folder = tiered.folder("deleted");
  for (const std::string& key : tiered.bucket().keys(""))
    if (key.ends_with(".catalog")) tiered.bucket().erase(key);
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  tiered.commit({record_of_removal(topic_of(tiered.node(), "deleted")->id)});
  const RemoteResponse response = adopt();
  ASSERT_EQ(response.report.tables.at("adopted_writers").as_array().size(), 2U) << report_text(response);
  EXPECT_TRUE(tiered.eventually([&] { return tiered.bucket().keys(folder).empty(); }));
}

TEST_P(AdoptionOfLaterTopics, TheWritersOfSeveralDeletedTopicsAreAllAdopted) {
  const std::vector<std::string> names{"first", "second", "third"};
  ASSERT_TRUE(tiered.alter({{"remote.log.copy.disable", "true"}}).ok());
  for (const std::string& name : names) {
    tiered.create({}, name);
    tiered.append(1, 20, name);
    ASSERT_TRUE(tiered.uploads_all(name));
  }
  ASSERT_TRUE(tiered.saves_topics());
  tiered.back_up();
  std::vector<WriterId> writers;
  for (const std::string& name : names) {
    tiered.restart();
    tiered.append(1, 20, name);
    ASSERT_TRUE(tiered.uploads_all(name));
    writers.push_back(tiered.remote(name).manifest.writer);
  }
  for (const std::string& key : tiered.bucket().keys(""))
    if (key.ends_with(".catalog")) tiered.bucket().erase(key);
  tiered.restart_on_backup();
  ASSERT_TRUE(stops());
  for (const std::string& name : names) tiered.commit({record_of_removal(topic_of(tiered.node(), name)->id)});
  const RemoteResponse response = adopt();
  for (const WriterId writer : writers) EXPECT_TRUE(mentions(response, fmt::format("{:016x}", writer)));
}

TEST_P(AdoptionOfLaterTopics, LaterTopicsAndPartitionsAreNamedAndCanBeKept) {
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

TEST_P(AdoptionOfLaterTopics, LaterUploadsWithoutACatalogAreFoundAndCanBeKept) {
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

}  // namespace
}  // namespace braid::broker::adoption_of_topics_test
