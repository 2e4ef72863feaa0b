// The jobs of `braid remote` on whole nodes that share a bucket.
#include "broker/tiering/admin/remote_admin.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/metadata/tiering_records.h"
#include "broker/runtime/random_uuid.h"
#include "broker/testing/remote_jobs.h"
#include "broker/tiering/catalog/catalog.h"
#include "broker/tiering/service/tiering.h"
#include "broker/tiering/service/tiering_status.h"
#include "protocol/messages/08_offset_commit.h"

namespace braid::broker::remote_admin_test {
namespace {

using Action = RemoteRequest::Action;

void commit_offset(TieredNode& tiered, const std::string& group, const std::string& topic, std::int64_t offset) {
  using Request = protocol::OffsetCommitRequest;
  const std::vector<Request::Partition> partitions{{.committed_offset = offset, .committed_metadata = "note"}};
  const std::vector<Request::Topic> topics{{.name = topic, .partitions = partitions}};
  const auto is_committed = [&] {
    const auto response =
        tiered.node().ask<protocol::OffsetCommitResponse>(Request{.group_id = group, .topics = topics}, 8);
    return response.topics[0].partitions[0].error_code == protocol::ErrorCode::kNone;
  };
  ASSERT_TRUE(tiered.eventually(is_committed));
}

class RemoteAdminTest : public testing::Test {
 protected:
  void SetUp() override {
    create_topic(source.node(), "__consumer_offsets", 2);
    source.create({{"tag.header", "kind"}}, "t", 2);
    source.append(40);
    ASSERT_TRUE(source.uploads_all());
    ASSERT_TRUE(source.saves_topics());
  }

  /// Copies the source's bucket as of one moment: it starts again if the source replaces an object meanwhile.
  void copy_bucket_to(MemoryBucket& destination) {
    std::vector<std::string> keys;
    std::vector<protocol::Bytes> contents;
    do {
      keys = source.bucket().keys();
      contents.clear();
      for (const std::string& key : keys)
        if (auto content = source.bucket().find(key)) contents.push_back(*std::move(content));
    } while (contents.size() < keys.size());
    for (std::size_t number = 0; number < keys.size(); ++number)
      destination.set(keys[number], std::move(contents[number]));
  }
  void copy_bucket() { copy_bucket_to(target.bucket()); }
  RemoteResponse restore(RemoteRequest request = {}) {
    request.action = Action::kRestore;
    request.source = source_id();
    return run_job(target, request);
  }
  std::string source_id() { return source.node().node().metadata.state().cluster_id(); }
  std::string first_object() { return key_in_folder(source.folder(), source.objects().front().name()); }
  bool has_topic(const std::string& name) { return target.node().node().metadata.image()->find(name) != nullptr; }
  void upload_separately(int count) {
    for (int each = 0; each < count; ++each) {
      source.append(1);
      ASSERT_TRUE(source.uploads_all());
    }
  }
  /// The offset that a restore would give the only group, or -1.
  std::int64_t planned_offset(bool takes_newest) {
    copy_bucket();
    const RemoteReport report = restore({.is_dry_run = true, .takes_newest_offsets = takes_newest}).report;
    return report.groups.empty() ? -1 : report.groups.front().offsets.front().offset;
  }
  std::size_t saved_groups() {
    std::size_t count = 0;
    for (const std::string& key : source.bucket().keys())
      if (const auto groups = decode_saved_groups(source.bucket().find(key).value_or(protocol::Bytes())))
        count += key.find("checkpoint") == std::string::npos ? groups->size() : 0;
    return count;
  }

  TieredNode source{TestNode::Settings{{"cluster.id", "the source"}, {"log.message.timestamp.type", "LogAppendTime"}}};
  TieredNode target;
};

TEST_F(RemoteAdminTest, ATopicComesBackWithItsRecordsConfigurationViewsAndOffsets) {
  create_topic(source.node(), "v", -1, {{"view.source", "t"}, {"view.tags", "a"}});
  create_topic(source.node(), "untiered");
  commit_offset(source, "ahead", "v", 99);
  commit_offset(source, "elsewhere", "untiered", 1);
  commit_offset(source, "within", "t", 7);
  ASSERT_TRUE(source.saves_topics());
  ASSERT_TRUE(source.eventually([&] {
    MemoryObjectStore store;
    copy_bucket_to(store.bucket());
    const auto catalogs = load_catalogs(store, cluster_folder(source_id()), CatalogParts::kTopicsAndOffsets);
    return catalogs->at(0).groups.size() == 2;
  }));
  source.idle();
  copy_bucket();
  EXPECT_TRUE(mentions(restore({.is_dry_run = true}), R"("end_offset":40)"));
  EXPECT_FALSE(has_topic("t"));
  for (const char* const status : {R"("status":"restored")", R"("status":"restored before")"}) {
    const RemoteResponse response = restore();
    EXPECT_TRUE(mentions(response, status));
    EXPECT_EQ(response.report.problems, std::vector<std::string>());
    std::vector<std::string> offsets;
    for (const RestoredGroup& group : response.report.groups)
      for (const RestoredOffset& each : group.offsets)
        offsets.push_back(group.id + " " + each.topic + " " + std::to_string(each.offset) + " " + each.metadata);
    EXPECT_EQ(offsets, (std::vector<std::string>{"ahead v 40 note", "within t 7 note"}));
    target.append(1);
    ASSERT_TRUE(target.uploads_all());
  }
  OwnConfigs configs = topic_of(source.node(), "t")->configs;
  configs["message.timestamp.type"] = "LogAppendTime";
  EXPECT_EQ(topic_of(target.node(), "t")->configs, configs);
  EXPECT_EQ(topic_of(target.node(), "v")->partition_count, 2);
  EXPECT_GT(target.node().node().metadata.state().next_producer_id(), INT32_MAX);

  for (const std::string& key : target.bucket().keys(cluster_folder(source_id()))) target.bucket().erase(key);
  target.restart();
  EXPECT_EQ(target.partition().view().end.value, 42);
  protocol::Bytes copied;
  for (int attempt = 0; copied.empty() && attempt < 1000; ++attempt) {
    target.idle();
    copied = stored(target.node());  // empty while the object is being loaded
  }
  const protocol::Bytes original = stored(source.node());
  ASSERT_FALSE(copied.empty());
  const std::size_t common = std::min(copied.size(), original.size());
  EXPECT_TRUE(std::ranges::equal(std::span(copied).first(common), std::span(original).first(common)));
  EXPECT_TRUE(mentions(run_job(target, {Action::kVerify}), R"("problems":0)"));
}

TEST_F(RemoteAdminTest, ADamagedObjectIsNamedAndItsRestoreCanBeResumedOrAbandoned) {
  source.create({}, "u");
  ASSERT_TRUE(source.saves_topics());
  copy_bucket();
  target.bucket().damage(first_object(), 100);
  EXPECT_TRUE(mentions(run_job(target, {Action::kVerify, source_id()}), first_object()));
  const RemoteResponse failed = restore();
  EXPECT_TRUE(mentions(failed, "problem: topic 't': cannot read object '" + first_object()));
  EXPECT_TRUE(mentions(failed, "--abandon"));
  EXPECT_FALSE(has_topic("t"));
  EXPECT_TRUE(has_topic("u"));
  EXPECT_TRUE(mentions(run_job(target, {}), R"("unfinished_restores":[{)"));

  EXPECT_TRUE(mentions(run_job(target, {Action::kAbandon, source_id()}), R"("abandoned":[{"topic":"t")"));
  EXPECT_TRUE(target.eventually([&] {
    return std::ranges::count_if(target.bucket().keys(), [](const auto& key) { return key.ends_with(".restore"); }) ==
           2;
  })) << "only the claim and the result of u are left";
  copy_bucket();
  EXPECT_EQ(restore().report.problems, std::vector<std::string>());
  EXPECT_EQ(target.remote().end.value, 40);
}

TEST_F(RemoteAdminTest, RefusalsAndLossesAreExplained) {
  create_topic(source.node(), "v", -1, {{"view.source", "t"}, {"view.tags", "a"}});
  ASSERT_TRUE(source.saves_topics());
  copy_bucket();
  EXPECT_TRUE(mentions(run_job(source, {Action::kRestore, source_id()}), "cannot restore its own topics"));
  for (const std::string& id : {std::string("other"), std::string("../x"), std::string(1000, 'x'), std::string()})
    EXPECT_TRUE(mentions(run_job(target, {Action::kRestore, id}), "has no tiered topics of a cluster"));
  EXPECT_TRUE(mentions(restore({.topics = {"missing"}}), "no topic 'missing'"));
  EXPECT_TRUE(mentions(restore({.topics = {"v"}}), "comes with its source 't'"));
  EXPECT_TRUE(mentions(restore({.configs = {{"cleanup.policy", "compact"}}}), "cannot be compacted"));
  EXPECT_TRUE(mentions(restore({.configs = {{"remote.storage.enable", "false"}}}), "always tiered"));
  EXPECT_TRUE(mentions(restore({.replication_factor = 3}), "problem: topic 't'"));
  EXPECT_TRUE(mentions(restore({.is_dry_run = true, .configs = {{"retention.ms", "0"}}}), "--config retention.ms=-1"));
  EXPECT_TRUE(mentions(run_job(target, {Action::kAdopt}), "nothing to adopt"));
  create_topic(target.node(), "t");
  EXPECT_TRUE(mentions(restore(), "another topic with that name"));
  target.bucket().begin_outage(ObjectErrorCause::kCredentials);
  EXPECT_NE(restore().error_code, protocol::ErrorCode::kNone);
}

TEST_F(RemoteAdminTest, ALostPartitionIsAProblemUnlessItIsSkipped) {
  copy_bucket();
  for (const std::string& key : target.bucket().keys(source.folder())) target.bucket().erase(key);
  for (const Action action : {Action::kList, Action::kVerify, Action::kRestore}) {
    const RemoteResponse response = run_job(target, {action, source_id()});
    ASSERT_EQ(response.report.problems.size(), 1U);
    EXPECT_TRUE(mentions(response, "its manifests are lost"));
  }
  EXPECT_FALSE(has_topic("t"));
  EXPECT_TRUE(mentions(restore({.skips_lost = true}), "warning: t-0: it begins empty"));
  EXPECT_TRUE(has_topic("t"));
}

TEST_F(RemoteAdminTest, LostObjectsCanBeSkippedAndTheirOffsetsAreNamed) {
  for (int each = 0; each < 4; ++each) {
    source.append(1);
    ASSERT_TRUE(source.uploads_all());
  }
  copy_bucket();
  for (const ManifestEntry& object : source.objects()) {
    const std::string key = key_in_folder(source.folder(), object.name());
    if (object.end.value <= 40 || object.begin.value == 43) target.bucket().erase(key);
    if (object.begin.value == 41) target.bucket().damage(key, 100);
  }
  EXPECT_TRUE(mentions(restore(), "--skip-lost restores the rest"));
  const RemoteResponse response = restore({.skips_lost = true});
  for (const char* const part : {"t-0: the offsets 0 to", "t-0: the offsets 41 to 41 are lost", "43 to 43 are lost",
                                 R"("start_offset":40,"end_offset":43,"objects":2)", "lacks records below offset 42"})
    EXPECT_TRUE(mentions(response, part));
  target.append(1);
  ASSERT_TRUE(target.uploads_all());
  EXPECT_EQ(target.remote().end.value, 44);
}

TEST_F(RemoteAdminTest, AFolderThatWasCopiedUnderAnotherNameIsListedAndRestoredByThatName) {
  for (const std::string& key : source.bucket().keys(cluster_folder(source_id())))
    if (auto content = source.bucket().find(key))
      target.bucket().set("copy.2026" + key.substr(key.find('/')), *std::move(content));
  EXPECT_TRUE(mentions(run_job(target, {}), R"({"cluster":"copy.2026","this_cluster":false)"));
  EXPECT_EQ(run_job(target, {Action::kRestore, "copy.2026"}).report.problems, std::vector<std::string>());
  EXPECT_EQ(target.remote().end.value, 40);
}

TEST_F(RemoteAdminTest, AClusterWithTheSameIdListsAndVerifiesTheTopicsThatItWouldRestore) {
  TieredNode successor{TestNode::Settings{{"cluster.id", source_id()}}};
  successor.create();
  successor.append(1);
  ASSERT_TRUE(successor.uploads_all() && successor.saves_topics());
  for (const std::string& key : source.bucket().keys())
    if (auto content = source.bucket().find(key)) successor.bucket().set(key, *std::move(content));
  const RemoteResponse all = run_job(successor, {});
  EXPECT_TRUE(mentions(all, R"("this_cluster":false)"));
  EXPECT_TRUE(mentions(all, R"("this_cluster":true)"));
  EXPECT_TRUE(mentions(run_job(successor, {Action::kList, source_id()}), R"("end_offset":40)"));
  successor.bucket().erase(first_object());
  EXPECT_TRUE(mentions(run_job(successor, {Action::kVerify, source_id()}), first_object()));
}

TEST_F(RemoteAdminTest, AnOptionThatARepeatedRestoreCannotApplyIsAProblem) {
  copy_bucket();
  for (int each = 0; each < 2; ++each)
    EXPECT_EQ(restore({.configs = {{"retention.bytes", "999999"}}}).report.problems, std::vector<std::string>());
  EXPECT_TRUE(mentions(restore({.configs = {{"retention.bytes", "-1"}}}), "--config retention.bytes has no effect"));
  EXPECT_TRUE(mentions(restore({.replication_factor = 2}), "--replication-factor has no effect"));
}

TEST_F(RemoteAdminTest, ARepeatedRequestGetsTheReportOfTheFinishedJob) {
  copy_bucket();
  const RemoteRequest request{.action = Action::kRestore, .source = source_id(), .job = random_uuid()};
  for (int each = 0; each < 2; ++each) EXPECT_TRUE(mentions(run_job(target, request), R"("status":"restored"})"));
}

TEST_F(RemoteAdminTest, AStoreWithoutTheRemoteRecordsIsAdoptedOnlyOnRequest) {
  ASSERT_TRUE(source.alter({{"local.retention.bytes", "0"}}).ok());
  ASSERT_TRUE(source.eventually([&] { return source.partition().view().start.value == 40; }));
  source.restart(std::make_shared<MemoryBucket>());
  EXPECT_TRUE(mentions(run_job(source, {Action::kAdopt}), "problem: this store lacks the remote records of 1 part"));
  const RemoteResponse accepted = run_job(source, {.action = Action::kAdopt, .discard = RemoteRequest::Discard::kAll});
  EXPECT_EQ(accepted.report.problems, std::vector<std::string>());
}

TEST_F(RemoteAdminTest, VerifyNamesAMissingObjectOfTheOwnCluster) {
  EXPECT_EQ(run_job(source, {Action::kVerify}).report.problems, std::vector<std::string>());
  const std::string key = first_object();
  source.bucket().erase(key);
  const RemoteResponse response = run_job(source, {Action::kVerify, "", {"t"}});
  EXPECT_EQ(response.report.problems.size(), 1U);
  EXPECT_TRUE(mentions(response, key));
}

TEST_F(RemoteAdminTest, ADeletedTopicLeavesTheCatalogAndTheLastOneEmptiesTheBucket) {
  source.create({}, "u");
  commit_offset(source, "g", "t", 1);
  ASSERT_TRUE(source.eventually([&] { return saved_groups() == 1; }));
  ASSERT_EQ(delete_topic(source.node(), "t"), protocol::ErrorCode::kNone);
  ASSERT_TRUE(source.saves_topics());
  EXPECT_TRUE(source.eventually([&] { return saved_groups() == 0; }));
  EXPECT_TRUE(mentions(run_job(source, {}), R"("this_cluster":true,"topics":1)"));
  ASSERT_EQ(delete_topic(source.node(), "u"), protocol::ErrorCode::kNone);
  EXPECT_TRUE(source.eventually([&] { return source.bucket().keys().empty(); }));
}

TEST_F(RemoteAdminTest, AnotherWritersCatalogIsKeptAndStopsUploadsUntilAdoption) {
  const auto image = source.node().node().metadata.image();
  const std::string foreign = store_folder(source_id(), image->tiering->store.id) +
                              "topics/0000000099-0-9000000000000-000000000000004d-0000000000000001.catalog";
  source.bucket().set(foreign, {});
  source.create({}, "u");
  ASSERT_TRUE(source.eventually([&] { return source.node().node().tiering.status().foreign_writers == 1; }));
  EXPECT_TRUE(mentions(run_job(source, {.action = Action::kAdopt, .is_dry_run = true}), "000000000000004d"));
  source.idle();
  EXPECT_TRUE(source.bucket().find(foreign));
  EXPECT_TRUE(mentions(run_job(source, {Action::kAdopt}), "both can lose records"));
  EXPECT_TRUE(source.saves_topics());
}

TEST_F(RemoteAdminTest, AStalledJobReportsProgressAndDoesNotDelayShutdown) {
  copy_bucket();
  target.bucket().set_stalled(true);
  const RemoteRequest request{Action::kRestore, source_id()};
  const Completion completion = target.node().exchange(remote_frame(request));
  const protocol::Bytes frame = joined(std::get<Reply>(completion));
  EXPECT_FALSE(decode_remote_response(protocol::ByteView(frame).subspan(8)).value().is_done);
  target.restart();
  target.bucket().set_stalled(false);
  EXPECT_TRUE(mentions(restore(), R"("status":"restored")"));
}

TEST_F(RemoteAdminTest, ObjectsAreRestoredWithoutTheirNewestManifestOrAnyManifest) {
  upload_separately(4);
  const std::string newest = manifest_key(source.folder(), source.remote().manifest);
  const std::vector<std::function<void()>> faults = {
      [&] { target.bucket().damage(newest, 20); }, [&] { target.bucket().erase(newest); },
      [&] {
        for (const std::string& key : target.bucket().keys(manifests_folder(source.folder())))
          target.bucket().erase(key);
      },
      [&] {
        for (const std::string& key : target.bucket().keys(cluster_folder(source_id())))
          if (key.find("/topics/") != std::string::npos) target.bucket().damage(key, 20);
      }};
  for (const auto& fault : faults) {
    copy_bucket();
    fault();
    const RemoteResponse response = restore();
    ASSERT_EQ(response.report.problems, std::vector<std::string>());
    ASSERT_TRUE(mentions(response, R"("start_offset":0,"end_offset":44)"));
    ASSERT_TRUE(target.saves_topics());
    EXPECT_EQ(run_job(target, {Action::kVerify}).report.problems, std::vector<std::string>());
    ASSERT_EQ(delete_topic(target.node(), "t"), protocol::ErrorCode::kNone);
  }
}

TEST_F(RemoteAdminTest, AnObjectThatIsLostWithTheManifestIsNamed) {
  upload_separately(3);
  copy_bucket();
  target.bucket().damage(manifest_key(source.folder(), source.remote().manifest), 20);
  target.bucket().erase(key_in_folder(source.folder(), source.objects().rbegin()[1].name()));
  EXPECT_TRUE(mentions(restore(), "problem: topic 't': the offsets 41 to 41 are lost"));
  EXPECT_TRUE(mentions(restore({.skips_lost = true}), "warning: t-0: the offsets 41 to 41 are lost"));
  EXPECT_EQ(target.remote().end.value, 43);
}

TEST_F(RemoteAdminTest, AnObjectThatAlwaysFailsIsSkippedButAnOutageIsNot) {
  upload_separately(2);
  copy_bucket();
  const std::string failing = key_in_folder(source.folder(), source.objects().rbegin()[1].name());
  target.bucket().set_fault_plan([failing, is_down = false](ObjectCall /*call*/, const std::string& key) mutable {
    is_down = is_down || key == failing;
    return is_down ? ObjectFault::kUnavailable : ObjectFault::kNone;
  });
  EXPECT_FALSE(mentions(restore({.skips_lost = true}), "are lost"));
  EXPECT_FALSE(has_topic("t"));
  target.bucket().set_fault_plan([failing](ObjectCall /*call*/, const std::string& key) {
    return key == failing ? ObjectFault::kUnavailable : ObjectFault::kNone;
  });
  EXPECT_TRUE(
      mentions(run_job(target, {Action::kVerify, source_id()}), "problem: t-0: cannot read object '" + failing));
  ASSERT_TRUE(mentions(restore({.skips_lost = true}), "t-0: the offsets 40 to 40 are lost"));
  EXPECT_EQ(target.remote().end.value, 42);
}

TEST_F(RemoteAdminTest, VerifyFailsUntilARestoreIsFinishedAndNamesWhatOnlyTheSourceHas) {
  source.create({}, "u");
  ASSERT_TRUE(source.saves_topics());
  copy_bucket();
  for (const bool is_unfinished : {true, false}) {
    restore({.topics = {"t"}, .stays_unfinished = is_unfinished});
    ASSERT_TRUE(target.saves_topics());
    const RemoteResponse response = run_job(target, {Action::kVerify});
    EXPECT_EQ(response.report.problems.size(), is_unfinished ? 1U : 0U);
    EXPECT_TRUE(mentions(response, "topic 'u' of 'the source' is not restored here"));
  }
}

TEST_F(RemoteAdminTest, EveryReportNamesTheUntieredTopics) {
  create_topic(source.node(), "_schemas", 1, {{"cleanup.policy", "compact"}});
  ASSERT_TRUE(source.alter({{"retention.bytes", "999999"}}).ok() && source.saves_topics());
  copy_bucket();
  const std::string table = R"("uncovered_topics":[{"cluster":"the source","topic":"_schemas"}])";
  for (const Action action : {Action::kList, Action::kVerify, Action::kRestore})
    EXPECT_TRUE(mentions(run_job(target, {action, source_id()}), table));
  EXPECT_TRUE(mentions(run_job(source, {Action::kVerify}), table));
}

TEST_F(RemoteAdminTest, AGroupDoesNotSkipInputWhoseOutputWasNotUploaded) {
  source.create({{"remote.upload.ms", "9999999999999"}}, "output");
  commit_offset(source, "g", "t", 7);
  ASSERT_TRUE(source.eventually([&] { return planned_offset(false) == 7; }));
  source.append(1, 10, "output");
  commit_offset(source, "g", "t", 8);
  ASSERT_TRUE(source.eventually([&] { return planned_offset(true) == 8; }));
  EXPECT_EQ(planned_offset(false), 7);
  ASSERT_TRUE(source.alter({{"remote.upload.ms", "0"}}, "output").ok());
  EXPECT_TRUE(source.eventually([&] { return planned_offset(false) == 8; }));
}

TEST_F(RemoteAdminTest, ObjectsBeyondAHoleAfterTheLastManifestAreRestoredAndTheHoleIsNamed) {
  copy_bucket();
  upload_separately(2);
  const std::string last = key_in_folder(source.folder(), source.objects().back().name());
  target.bucket().set(last, source.bucket().find(last).value_or(protocol::Bytes()));
  EXPECT_TRUE(mentions(run_job(target, {Action::kVerify}), "problem: nothing was verified"));
  EXPECT_TRUE(mentions(run_job(target, {Action::kVerify, source_id()}),
                       "problem: t-0: no readable object has the offsets 40 to 40"));
  EXPECT_TRUE(mentions(restore(), "problem: topic 't': the offsets 40 to 40 are lost"));
  EXPECT_TRUE(mentions(restore({.skips_lost = true}), R"("end_offset":42)"));
}

TEST_F(RemoteAdminTest, ASecondTopicWithTheSameNameIsReportedAndCanBeChosenByItsId) {
  TieredNode successor{TestNode::Settings{{"cluster.id", source_id()}}};
  successor.create();
  ASSERT_TRUE(successor.saves_topics());
  copy_bucket();
  for (const std::string& key : successor.bucket().keys())
    if (auto content = successor.bucket().find(key)) target.bucket().set(key, *std::move(content));
  EXPECT_TRUE(mentions(restore({.is_dry_run = true}), "has a second topic 't'"));
  EXPECT_TRUE(
      mentions(restore({.topics = {protocol::to_text(topic_of(source.node(), "t")->id)}}), R"("end_offset":40)"));
  EXPECT_TRUE(mentions(run_job(target, {Action::kVerify}), "topic 't' of 'the source' is not restored here"));
}

}  // namespace
}  // namespace braid::broker::remote_admin_test
