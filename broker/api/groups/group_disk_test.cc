// What members and tools are told while the disk is full, slow or stuck: a node in memory on a store that says so.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <initializer_list>

#include "broker/partition/hosted_store.h"
#include "broker/testing/narrow_store.h"
#include "broker/testing/test_commits.h"
#include "broker/testing/test_groups.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/16_list_groups.h"
#include "protocol/messages/47_offset_delete.h"
#include "storage/errors.h"

namespace braid::broker::group_disk_test {
namespace {

/// Commits an offset of t-0 for g, and asks for all that g has; neither is waited for.
void send_commit(TestNode& node, std::int64_t offset, const Membership& as = {}, std::string_view group = "g") {
  OffsetCommitRequest::Partition partition;
  partition.committed_offset = offset;
  partition.committed_metadata = "";
  const OffsetCommitRequest::Topic topic{"t", {}, {&partition, 1}};
  OffsetCommitRequest request;
  request.group_id = group;
  request.generation_id_or_member_epoch = as.generation;
  request.member_id = as.id;
  request.topics = {&topic, 1};
  node.send(frame_of(request, 9));
}

void send_fetch(TestNode& node) {
  OffsetFetchRequest::Group asked;
  asked.group_id = "g";
  asked.topics = std::nullopt;
  OffsetFetchRequest request;
  request.groups = {&asked, 1};
  node.send(frame_of(request, 9));
}

TEST(GroupDisk, NothingIsToldBeforeItIsDurable) {
  NarrowStore store;
  GroupNode node(kQuick, &store);
  node.find_coordinator();
  create_topic(node, "t");
  commit(node, 1);
  store.stuck_at = store.progress().synced.value;
  send_commit(node, 2);
  node.run_until([&] { return node.log_of_g().machine().durable().find_offset("g", "t", 0)->offset == 2; });
  send_fetch(node);
  int turns = 0;
  node.run_until([&] { return ++turns > 3; });
  EXPECT_EQ(node.waiting_answers(), 0U) << "a reader would see what a power cut takes back";
  store.stuck_at = -1;
  node.node().stores.metadata_store().tell_writer_soon();
  node.answer();
  node.answer();
  EXPECT_EQ(fetch(node).offset, 2);
}

TEST(GroupDisk, AHeartbeatWaitsForNoDisk) {
  NarrowStore store;
  GroupNode node(kQuick, &store);
  node.find_coordinator();
  create_topic(node, "t");
  const Membership member = join_fully(node);
  sync(node, member);
  store.stuck_at = store.progress().synced.value;
  send_commit(node, 2, member);
  node.run_until([&] { return node.log_of_g().machine().durable().find_offset("g", "t", 0) != nullptr; });
  HeartbeatRequest beat;
  beat.group_id = "g";
  beat.generation_id = member.generation;
  beat.member_id = member.id;
  node.send(frame_of(beat, 4));
  node.run_until([&] { return node.waiting_answers() > 0; });
  EXPECT_EQ(node.waiting_answers(), 1U) << "the commit waits for it";
  store.stuck_at = -1;
  node.node().stores.metadata_store().tell_writer_soon();
  node.answer();
  node.answer();
}

TEST(GroupDisk, ACommitThatIsNotDurableInTimeIsAnsweredAndStandsLater) {
  NarrowStore store;
  GroupNode node(quick({{"offsets.commit.timeout.ms", "1"}}), &store);
  node.find_coordinator();
  create_topic(node, "t");
  store.stuck_at = store.progress().synced.value;
  EXPECT_EQ(commit(node, 2), ErrorCode::kCoordinatorNotAvailable);
  store.stuck_at = -1;
  node.node().stores.metadata_store().tell_writer_soon();
  while (fetch(node).error == ErrorCode::kCoordinatorNotAvailable) {
  }
  EXPECT_EQ(fetch(node).offset, 2);
}

TEST(GroupDisk, ACommitWithoutRoomWaitsAndThoseBehindIt) {
  NarrowStore store;
  GroupNode node(kQuick, &store);
  node.find_coordinator();
  create_topic(node, "t");
  commit(node, 1);
  store.refusal = storage::StorageErrc::not_yet;
  send_commit(node, 2);
  send_fetch(node);
  node.run_until([&] { return node.log_of_g().decision_waits(); });
  EXPECT_EQ(node.waiting_answers(), 0U);
  store.refusal.reset();
  node.answer();
  node.answer();
  EXPECT_EQ(fetch(node).offset, 2);
}

TEST(GroupDisk, PipelinedCommitsKeepTheirOrderWhileTheLogHasNoSpace) {
  NarrowStore store;
  GroupNode node(kQuick, &store);
  node.find_coordinator();
  create_topic(node, "t");
  store.refusal = storage::StorageErrc::not_yet;
  for (const std::int64_t offset : {1, 2, 3}) send_commit(node, offset);
  send_commit(node, 4, {}, "h");  // its log is another one, which could take it at once
  bool all_started = false;
  boost::asio::post(node.node().lane.loop(), [&] { all_started = true; });
  node.run_until([&] { return all_started; });
  EXPECT_EQ(std::ranges::count_if(node.node().groups.logs(), [](const auto& log) { return log->decision_waits(); }), 1);
  store.refusal.reset();
  node.node().lane.wake_moved();
  for (int i = 0; i < 4; ++i) node.answer();
  EXPECT_EQ(fetch(node).offset, 3);
  EXPECT_EQ(node.node().lane.pending().size(), 0U);
}

TEST(GroupDisk, WhileTheDiskIsFullNobodyWaitsBehindTheFirst) {
  NarrowStore store;
  GroupNode node(kQuick, &store);
  node.find_coordinator();
  create_topic(node, "t");
  store.refusal = storage::StorageErrc::not_yet;
  send_commit(node, 2);
  node.run_until([&] { return node.log_of_g().decision_waits(); });
  store.refusal = storage::StorageErrc::disk_full;
  node.run_until([&] { return node.log_of_g().disk_is_full(); });
  send_fetch(node);
  node.run_until([&] { return node.waiting_answers() == 1; });
  EXPECT_FALSE(node.answer_if_ready()) << "the commit goes on waiting";
  store.refusal.reset();
  node.answer();
  node.answer();
  EXPECT_EQ(fetch(node).offset, 2);
}

TEST(GroupDisk, WithoutSpaceForCommitsAGroupCanStillBeReadLeftAndDeleted) {
  NarrowStore store;
  GroupNode node(kQuick, &store);
  node.find_coordinator();
  create_topic(node, "t");
  commit(node, 1);
  const Membership member = join_fully(node);
  sync(node, member);
  store.refusal = storage::StorageErrc::disk_full;
  store.last_refused = storage::Purpose::kCommit;
  EXPECT_EQ(commit(node, 2, {.as = member}), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(join(node).error, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(heartbeat(node, member), ErrorCode::kNone);
  EXPECT_EQ(fetch(node).offset, 1);
  EXPECT_EQ(leave(node, member.id), ErrorCode::kNone);
  EXPECT_EQ(delete_group(node), ErrorCode::kNone);
  store.last_refused = storage::Purpose::kUpkeep;
  EXPECT_EQ(delete_topic(node, "t"), ErrorCode::kNone);
}

TEST(GroupDisk, OffsetsDoNotExpireWhileCommitsAreRefused) {
  NarrowStore store;
  GroupNode node(quick({{"offsets.retention.check.interval.ms", "1"}}), &store);
  node.find_coordinator();
  create_topic(node, "t");
  const auto is_stored = [&] { return node.log_of_g().machine().durable().find_offset("g", "t", 0) != nullptr; };
  const OffsetCommitRequest::Partition partition;
  const OffsetCommitRequest::Topic topic{"t", {}, {&partition, 1}};
  OffsetCommitRequest request;
  request.group_id = "g";
  request.retention_time_ms = 0;
  request.topics = {&topic, 1};
  node.send(frame_of(request, 4));
  node.run_until(is_stored);
  store.refusal = storage::StorageErrc::disk_full;
  store.last_refused = storage::Purpose::kCommit;
  int turns = 0;
  node.run_until([&] { return ++turns > 100; });
  EXPECT_TRUE(is_stored());
  store.refusal.reset();
  EXPECT_TRUE(node.log_of_g().skips_expiry_check(100)) << "the group gets time to commit again";
  node.run_until([&] { return !is_stored(); });
}

/// The next `failures_left` reads of a coordinator's load fail.
class FlakyReadStore final : public storage::MemoryStore {
 public:
  storage::Result<storage::ReadBatches> read(const storage::ReadPlan& plan) override {
    if (plan.request.bytes_max != kCoordinatorLoadBytes || failures_left == 0) return MemoryStore::read(plan);
    --failures_left;
    return failure;
  }

  boost::system::error_code failure;
  std::atomic<int> failures_left = 0;
};

TEST(GroupDisk, ALoadRetriesTransientReadErrorsAndSkipsOnlyDamagedRecords) {
  const auto of_errno = [](int number) { return boost::system::error_code(number, boost::system::system_category()); };
  const auto corrupt = make_error_code(storage::StorageErrc::corrupt);
  for (const auto& failure :
       {make_error_code(storage::StorageErrc::stale_read), make_error_code(storage::StorageErrc::not_yet),
        of_errno(EMFILE), of_errno(ENFILE), of_errno(ENOMEM), corrupt}) {
    FlakyReadStore store;
    {
      GroupNode node(kQuick, &store);
      node.find_coordinator();
      create_topic(node, "t");
      commit(node, 5);
    }
    store.failure = failure;
    store.failures_left = 1;
    GroupNode node(kQuick, &store);
    node.wait_until_loaded();
    EXPECT_EQ(fetch(node).offset, failure == corrupt ? -1 : 5) << failure.message();
  }
}

ErrorCode delete_offset(TestNode& node) {
  const OffsetDeleteRequest::Partition partition;
  const OffsetDeleteRequest::Topic topic{"t", {&partition, 1}};
  OffsetDeleteRequest request;
  request.group_id = "g";
  request.topics = {&topic, 1};
  return node.ask<OffsetDeleteResponse>(request, 0).error_code;
}

enum class Fault { kFull, kNoRoomYet, kStuck };

/// The node's group has an offset of t-0, or a member with its assignment; then it is asked for something, and then the
/// disk is whole again.
ErrorCode answer_with(Fault fault, bool has_member, ErrorCode (*ask)(GroupNode&, const Membership&)) {
  NarrowStore store;
  GroupNode node(quick({{"offsets.commit.timeout.ms", "1"}}), &store);
  node.find_coordinator();
  create_topic(node, "t");
  const auto patient = [](auto call) {
    while (call() == ErrorCode::kCoordinatorNotAvailable) {
    }
  };
  Membership member;
  if (has_member) {
    const auto join_and_sync = [&] {
      member = join_fully(node, {.instance = "i"});
      return member.error == ErrorCode::kNone ? sync(node, member, 5, "i").error : member.error;
    };
    patient(join_and_sync);
  } else {
    patient([&] { return commit(node, 1); });
  }
  if (fault == Fault::kStuck) {
    store.stuck_at = store.progress().synced.value;
  } else {
    store.refusal = fault == Fault::kFull ? storage::StorageErrc::disk_full : storage::StorageErrc::not_yet;
  }
  const ErrorCode error = ask(node, member);
  store.refusal.reset();
  store.stuck_at = -1;
  node.node().stores.metadata_store().tell_writer_soon();
  patient([&] { return fetch(node).error; });
  return error;
}

TEST(GroupDisk, NobodyWaitsForTheDiskLongerThanACommitMay) {
  struct Case {
    const char* name;
    bool has_member;
    ErrorCode (*ask)(GroupNode&, const Membership&);
  };
  const Case cases[] = {
      {"JoinGroup", true, [](GroupNode& node, const Membership&) { return join(node, {.instance = "i"}).error; }},
      {"SyncGroup", true,
       [](GroupNode& node, const Membership& member) {
         const Membership again = join(node, {.member_id = member.id, .instance = "i"});
         return again.error == ErrorCode::kNone ? sync(node, again, 5, "i").error : again.error;
       }},
      {"LeaveGroup", true, [](GroupNode& node, const Membership& member) { return leave(node, member.id, 5, "i"); }},
      {"DeleteGroups", false, [](GroupNode& node, const Membership&) { return delete_group(node); }},
      {"OffsetDelete", false, [](GroupNode& node, const Membership&) { return delete_offset(node); }},
      {"OffsetFetch", false,
       [](GroupNode& node, const Membership&) {
         delete_offset(node);
         for (const std::int16_t version : std::initializer_list<std::int16_t>{1, 2, 8})
           EXPECT_EQ(fetch(node, version).error, ErrorCode::kCoordinatorNotAvailable) << version;
         return fetch(node).error;
       }},
      {"DescribeGroups", false,
       [](GroupNode& node, const Membership&) {
         delete_offset(node);
         return describe(node).error;
       }},
      {"ListGroups", false,
       [](GroupNode& node, const Membership&) {
         delete_offset(node);
         return node.ask<ListGroupsResponse>(ListGroupsRequest{}, 5).error_code;
       }},
  };
  for (const Case& each : cases)
    for (const Fault fault : {Fault::kFull, Fault::kNoRoomYet, Fault::kStuck})
      EXPECT_EQ(answer_with(fault, each.has_member, each.ask), ErrorCode::kCoordinatorNotAvailable)
          << each.name << ", fault " << static_cast<int>(fault);
}

}  // namespace
}  // namespace braid::broker::group_disk_test
