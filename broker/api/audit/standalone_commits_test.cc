#include "broker/api/audit/standalone_commits.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include "broker/api/audit/limits.h"

namespace braid::broker::standalone_commits_test {
namespace {

class StandaloneCommitsTest : public testing::Test {
 protected:
  StandaloneCommitsTest() { connect(); }

  /// Returns 1 if the commit is audited.
  int commit(std::int32_t index, std::int64_t offset, std::string_view group = "g") {
    const protocol::OffsetCommitRequest::Partition partition{.partition_index = index, .committed_offset = offset};
    const protocol::OffsetCommitRequest::Topic topic{.name = "t", .partitions = {&partition, 1}};
    const protocol::OffsetCommitRequest request{.group_id = group, .topics = {&topic, 1}};
    if (commits_->accept_progress(request, now_)) return 0;
    commits_->observe(request, now_);
    return 1;
  }
  void connect(std::string_view client_id = "app") { commits_.emplace(lane_, client_, client_id); }
  /// Commits to this many groups.
  void fill(std::size_t count) {
    for (std::size_t group = 0; group < count; ++group) commit(0, 0, std::to_string(group));
  }
  int consume() {
    int audited = 0;
    for (int offset = 0; offset < 100; ++offset) audited += commit(offset % 2, offset);
    return audited;
  }

  boost::asio::io_context lane_;
  ClientFacts client_;
  std::optional<StandaloneCommits> commits_;
  protocol::Instant now_;
};

TEST_F(StandaloneCommitsTest, StopAuditingAConsumerUntilItPauses) {
  EXPECT_EQ(consume(), 2 + kAuditedProgressCommitsMax);
  EXPECT_EQ(commit(0, 100), 0);
  now_ += kStandaloneCommitPauseMax + std::chrono::seconds(1);
  EXPECT_EQ(consume(), 2 + kAuditedProgressCommitsMax);
  EXPECT_EQ(commit(0, 1000, "other"), 1);
}

TEST_F(StandaloneCommitsTest, JudgeEachGroupOfAConnectionSeparately) {
  int audited = 0;
  for (int offset = 0; offset < 50; ++offset)
    for (int group = 0; group < 100; ++group) audited += commit(0, offset, std::to_string(group));
  EXPECT_EQ(audited, 100 * (1 + kAuditedProgressCommitsMax));
  EXPECT_EQ(commit(0, 3, "7"), 1);
  EXPECT_EQ(commit(0, 50, "8"), 0);
}

TEST_F(StandaloneCommitsTest, AuditAPartitionThatIsNotRememberedOnAnotherConnection) {
  const auto beyond = static_cast<std::int32_t>(kStandaloneOffsetsMax);
  for (std::int32_t index = 0; index < beyond; ++index) commit(index, 0);
  consume();
  EXPECT_EQ(commit(beyond, 5), 0);
  connect();
  EXPECT_EQ(commit(beyond, 0), 1);
  EXPECT_EQ(commit(beyond + 1, 0), 1);
}

TEST_F(StandaloneCommitsTest, LeaveRoomForOtherClientsBesideOneWithManyGroups) {
  fill(kStandaloneBrokerOffsetsMax);
  EXPECT_EQ(consume(), 100);
  connect("other");
  EXPECT_EQ(consume(), 2 + kAuditedProgressCommitsMax);
  now_ += kStandaloneCommitPauseMax + std::chrono::seconds(1);
  connect();
  EXPECT_EQ(consume(), 2 + kAuditedProgressCommitsMax);
}

TEST_F(StandaloneCommitsTest, LeaveRoomForOtherHostsBesideAClientThatChangesItsId) {
  for (std::string id = "a"; id.size() <= kStandaloneBrokerOffsetsMax / kStandaloneOffsetsMax; id += 'a') {
    connect(id);
    fill(kStandaloneOffsetsMax);
  }
  EXPECT_EQ(consume(), 100);
  client_.host = "other";
  connect();
  EXPECT_EQ(consume(), 2 + kAuditedProgressCommitsMax);
}

TEST_F(StandaloneCommitsTest, AuditGroupsBeyondTheLimitUntilOthersHavePaused) {
  for (std::size_t host = 0; host < kStandaloneBrokerOffsetsMax / kStandaloneOffsetsMax; ++host) {
    fill(kStandaloneOffsetsMax);
    client_.host = std::to_string(host);
    connect();
  }
  EXPECT_EQ(consume(), 100);
  now_ += kStandaloneCommitPauseMax + std::chrono::seconds(1);
  EXPECT_EQ(consume(), 2 + kAuditedProgressCommitsMax);
}

TEST_F(StandaloneCommitsTest, AuditARewindByAConsumer) {
  consume();
  EXPECT_EQ(commit(0, 100), 0);
  EXPECT_EQ(commit(0, 99), 1);
}

TEST_F(StandaloneCommitsTest, RecogniseAConsumerThatConnectsForEachCommit) {
  int audited = 0;
  for (int offset = 0; offset < 1000; ++offset) {
    connect("app-" + std::to_string(offset));
    audited += commit(0, offset);
  }
  EXPECT_EQ(audited, 1 + kAuditedProgressCommitsMax);
  connect("app-1");
  EXPECT_EQ(commit(0, 998), 1) << "a rewind";
}

TEST_F(StandaloneCommitsTest, AuditOtherClientsOfAConsumersGroup) {
  consume();
  connect("tool");
  EXPECT_EQ(commit(0, 200), 1);
  for (std::string* const part : {&client_.principal, &client_.token_id, &client_.host}) {
    *part += 'x';
    connect();
    EXPECT_EQ(commit(0, 300), 1);
    part->pop_back();
  }
  connect();
  EXPECT_EQ(commit(0, 100), 0);
}

TEST_F(StandaloneCommitsTest, AuditAConsumersFirstCommitToAPartition) {
  consume();
  EXPECT_EQ(commit(7, 0), 1);
  EXPECT_EQ(commit(7, 1), 0);
}

TEST_F(StandaloneCommitsTest, TellAnIdleConsumerFromAResetThatIsRepeated) {
  int audited = 0;
  for (int round = 0; round < 100; ++round) {
    connect();
    audited += commit(0, 0);
  }
  EXPECT_EQ(audited, 100);
  for (int round = 0; round < 100; ++round) audited += commit(0, 0);
  EXPECT_EQ(audited, 100 + kAuditedProgressCommitsMax);
}

TEST_F(StandaloneCommitsTest, AuditEveryResetOfAScript) {
  int audited = 0;
  for (int index = 0; index < 2000; ++index) audited += commit(index, 5);
  for (int round = 0; round < 100; ++round) audited += commit(0, round % 2 == 0 ? 0 : 9);
  EXPECT_EQ(audited, 2100);
}

}  // namespace
}  // namespace braid::broker::standalone_commits_test
