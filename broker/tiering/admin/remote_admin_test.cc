// The jobs of `braid remote` on whole nodes that share a bucket.
#include "broker/tiering/admin/remote_admin.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <string>
#include <vector>

#include "broker/metadata/tiering_records.h"
#include "broker/runtime/random_uuid.h"
#include "broker/testing/tiered_node.h"
#include "broker/tiering/admin/stored_partition.h"
#include "broker/tiering/catalog/catalog.h"
#include "broker/tiering/rules/limits.h"
#include "broker/tiering/service/tiering.h"
#include "broker/tiering/service/tiering_status.h"
#include "broker/transport/request_frame.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/wire/reader.h"

namespace braid::broker::remote_admin_test {
namespace {

using Action = RemoteRequest::Action;

protocol::Bytes remote_frame(const RemoteRequest& request) {
  const protocol::Bytes frame = frame_request(kRemoteApiKey, 0, encode_remote_request(request));
  return {frame.begin() + sizeof(std::int32_t), frame.end()};
}

RemoteResponse run_job(TieredNode& tiered, RemoteRequest request) {
  constexpr std::size_t kHeadBytes = 8;  // the size and the correlation id
  request.job = random_uuid();
  while (true) {
    const Completion completion = tiered.node().exchange(remote_frame(request));
    const protocol::Bytes frame = joined(std::get<Reply>(completion));
    RemoteResponse response = decode_remote_response(protocol::ByteView(frame).subspan(kHeadBytes)).value();
    if (response.is_done || response.error_code != protocol::ErrorCode::kNone) return response;
  }
}

/// Everything that the command would print.
std::string text_of(const RemoteResponse& response) {
  std::string text = response.error_message + boost::json::serialize(response.report.tables);
  for (const std::string& each : response.report.warnings) text += "\nwarning: " + each;
  for (const std::string& each : response.report.problems) text += "\nproblem: " + each;
  return text;
}

testing::AssertionResult mentions(const RemoteResponse& response, const std::string& part) {
  const std::string text = text_of(response);
  if (text.find(part) != std::string::npos) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "no " << part << " in " << text;
}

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

  /// Gives the target a copy of the source's bucket.
  void copy_bucket() {
    for (const std::string& key : source.bucket().keys())
      if (auto content = source.bucket().find(key)) target.bucket().set(key, *std::move(content));
  }
  RemoteResponse restore(RemoteRequest request = {}) {
    request.action = Action::kRestore;
    request.source = source_id();
    return run_job(target, request);
  }
  std::string source_id() { return source.node().node().metadata.state().cluster_id(); }
  std::string first_object() { return key_in_folder(source.folder(), source.objects().front().name()); }
  bool has_topic(const std::string& name) { return target.node().node().metadata.image()->find(name) != nullptr; }
  std::size_t saved_groups() {
    std::size_t count = 0;
    for (const std::string& key : source.bucket().keys())
      if (const auto groups = decode_saved_groups(source.bucket().find(key).value_or(protocol::Bytes())))
        count += groups->size();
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
    for (const std::string& key : source.bucket().keys(cluster_folder(source_id()) + "AAAA"))
      if (auto content = source.bucket().find(key)) store.bucket().set(key, *std::move(content));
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
  for (const std::string& key : target.bucket().keys(manifests_folder(source.folder()))) target.bucket().erase(key);
  EXPECT_TRUE(mentions(restore({.is_dry_run = true}), "objects but no manifest"));
  EXPECT_TRUE(mentions(run_job(target, {Action::kVerify, source_id()}), "objects but no manifest"));
  create_topic(target.node(), "t");
  EXPECT_TRUE(mentions(restore(), "another topic with that name"));
  target.bucket().begin_outage(ObjectErrorCause::kCredentials);
  EXPECT_NE(restore().error_code, protocol::ErrorCode::kNone);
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

TEST_P(AdoptionOnBackup, AnUploadOfRecordsThatTheLogHasStopsNothing) {
  resume_uploads();
  ASSERT_TRUE(tiered.uploads_all());
  tiered.restart_on_backup();
  tiered.append(2);
  expect_history(14, 12);
}

TEST_P(AdoptionOnBackup, LocalRecordsBeyondTheLaterUploadsAreKept) {
  resume_uploads();
  ASSERT_TRUE(tiered.uploads_all());
  tiered.restart_on_backup();
  tiered.append(2);
  EXPECT_TRUE(mentions(adopt(), R"("start_offset":10,"end_offset":12,"action":"continue")"));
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

}  // namespace
}  // namespace braid::broker::remote_admin_test
