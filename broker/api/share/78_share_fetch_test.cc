// How ShareFetch reads: several partitions at once, within its limits, and after waiting for memory.
#include "protocol/messages/78_share_fetch.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/share/delivery/limits.h"
#include "broker/testing/test_fetches.h"
#include "broker/testing/test_groups.h"
#include "protocol/messages/91_alter_share_group_offsets.h"

namespace braid::broker::share_fetch_test {
namespace {

using protocol::ShareFetchRequest;
using Counts = std::map<std::int32_t, std::int64_t>;  // acquired records, by partition
using Calls = std::vector<std::size_t>;

constexpr std::int32_t kPartitionCount = 3;
constexpr std::int32_t kLongMs = 600'000;  // a fetch that waits this long fails the test by timeout
constexpr std::int16_t kVersion = 2;

class CountingStore final : public storage::MemoryStore {
 public:
  storage::ReadResults read_many(std::span<const storage::ReadPlan> plans, storage::ReadBudget budget) override {
    if (is_counting) calls.push_back(plans.size());
    return MemoryStore::read_many(plans, budget);
  }
  std::atomic<bool> is_counting = false;
  Calls calls;  // the number of partitions in each
};

/// A session that has loaded all partitions of the topic, and consumed one record of each.
class ShareFetchReads : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(node_.find_coordinator(), ErrorCode::kNone);
    const std::vector<protocol::AlterShareGroupOffsetsRequest::Partition> starts = {{0, 0}, {1, 0}, {2, 0}};
    const protocol::AlterShareGroupOffsetsRequest::Topic topic{"t", starts};
    const protocol::AlterShareGroupOffsetsRequest request{"g", {&topic, 1}};
    ASSERT_EQ(node_.ask<protocol::AlterShareGroupOffsetsResponse>(request, 0).error_code, ErrorCode::kNone);
    store_in_each({"first"});
    for (std::size_t count = 0; count < kPartitionCount;) count += acquire().size();
    store_.is_counting = true;
  }

  void store_in_each(const std::vector<std::string>& values) {
    for (std::int32_t partition = 0; partition < kPartitionCount; ++partition) store(node_, values, partition);
  }
  void send(std::int32_t wait_ms = kLongMs) {
    const std::vector<ShareFetchRequest::FetchPartition> partitions = {{0, {}}, {1, {}}, {2, {}}};
    const ShareFetchRequest::FetchTopic topic{topic_, partitions};
    ShareFetchRequest request = request_;
    request.max_wait_ms = wait_ms;
    request.topics = {&topic, 1};
    node_.send(frame_of(request, kVersion));
    ++request_.share_session_epoch;
  }
  Counts receive() {
    const protocol::Bytes frame = joined(std::get<Reply>(node_.answer()));
    protocol::Reader in(protocol::ByteView(frame).subspan(
        reply_header_bytes({protocol::find_api(ShareFetchRequest::kApiKey), kVersion, 0})));
    protocol::Arena arena;
    protocol::ShareFetchResponse response;
    protocol::check(protocol::decode(in, kVersion, arena, response).has_value(), "the response is well-formed");
    protocol::check(response.error_code == ErrorCode::kNone, "the session continues");
    Counts counts;
    for (const auto& topic : response.responses)
      for (const auto& partition : topic.partitions)
        for (const auto& range : partition.acquired_records)
          counts[partition.partition_index] += range.last_offset - range.first_offset + 1;
    return counts;
  }
  Counts acquire() {
    send();
    return receive();
  }
  /// Creates the topic "wide", and adds all of its partitions to the session in one fetch.
  void fetch_wide_topic(std::size_t count) {
    const protocol::Uuid wide = create_topic(node_, "wide", static_cast<std::int32_t>(count));
    std::vector<protocol::AlterShareGroupOffsetsRequest::Partition> starts(count);
    std::vector<ShareFetchRequest::FetchPartition> partitions(count);
    for (std::size_t index = 0; index < partitions.size(); ++index)
      starts[index].partition_index = partitions[index].partition_index = static_cast<std::int32_t>(index);
    const protocol::AlterShareGroupOffsetsRequest::Topic reset{"wide", starts};
    const protocol::AlterShareGroupOffsetsRequest request{"g", {&reset, 1}};
    ASSERT_EQ(node_.ask<protocol::AlterShareGroupOffsetsResponse>(request, 0).error_code, ErrorCode::kNone);
    const ShareFetchRequest::FetchTopic topic{wide, partitions};
    ShareFetchRequest adding = request_;
    adding.topics = {&topic, 1};
    node_.send(frame_of(adding, kVersion));
    ++request_.share_session_epoch;
    receive();
  }

  CountingStore store_;
  GroupNode node_{quick({{"share.coordinator.state.topic.num.partitions", "1"}}), &store_};
  ByteBudget& memory_ = node_.node().fetch_bytes;
  const protocol::Uuid topic_ = create_topic(node_, "t", kPartitionCount);
  ShareFetchRequest request_{.group_id = "g", .member_id = "m", .min_bytes = 1, .max_records = 100, .batch_size = 100};
};

TEST_F(ShareFetchReads, PassesItsPartitionsToTheStoreTogether) {
  store_in_each({"a", "b"});
  EXPECT_EQ(acquire(), (Counts{{0, 2}, {1, 2}, {2, 2}}));
  EXPECT_EQ(store_.calls, Calls{3});
  EXPECT_EQ(memory_.used_bytes(), 0U);
}

TEST_F(ShareFetchReads, ReadsOnlyThePartitionsThatMaxRecordsNeeds) {
  store_in_each({"a", "b"});
  request_.max_records = 3;
  EXPECT_EQ(acquire().size(), 2U);
  EXPECT_EQ(store_.calls, Calls{2});
}

TEST_F(ShareFetchReads, DeliversLaterWhatMaxBytesLeftOut) {
  store_in_each({std::string(1000, 'x')});
  request_.max_bytes = 1;
  for (std::int32_t fetches = 0; fetches < kPartitionCount; ++fetches) {
    send(0);
    EXPECT_EQ(receive().size(), 1U);
  }
}

TEST_F(ShareFetchReads, QueuesForMemory) {
  store(node_, {"a"});
  memory_.force(memory_.limit_bytes());
  send();
  node_.run_until([&] { return memory_.is_short(); });
  EXPECT_TRUE(store_.calls.empty());
  memory_.give_back(memory_.limit_bytes());
  EXPECT_EQ(receive(), (Counts{{0, 1}}));
  EXPECT_EQ(memory_.used_bytes(), 0U);
}

TEST_F(ShareFetchReads, StopsWaitingForMemoryAtItsDeadline) {
  store(node_, {"a"});
  memory_.force(memory_.limit_bytes());
  send(50);
  EXPECT_EQ(receive(), Counts{});
  memory_.give_back(memory_.limit_bytes());
  node_.run_until([&] { return memory_.used_bytes() == 0; });  // what was granted too late comes back
  EXPECT_EQ(acquire(), (Counts{{0, 1}}));
}

TEST_F(ShareFetchReads, AWideSessionLooksOnlyAtThePartitionsThatHaveNews) {
  constexpr std::int32_t kWideCount = 4 * kIdleSharePartitionsRecheckedMax;
  fetch_wide_topic(kWideCount);

  const protocol::Bytes batch = batch_of_values({"a"});
  const ShareSessions::Session session = node_.node().share_sessions.find("g", "m");
  for (const std::int32_t index : {kWideCount - 1, kWideCount / 2, 3}) {
    produce(node_, batch, {.topic = "wide", .partition = index});
    EXPECT_EQ(acquire(), (Counts{{index, 1}}));
    EXPECT_LE(session->active.size(), 1U);
  }
}

TEST_F(ShareFetchReads, ManyNewPartitionsAreLoadedBySeveralFetches) {
  fetch_wide_topic(kSharePartitionsAttachedAtOnceMax + 10);
  const ShareSessions::Session session = node_.node().share_sessions.find("g", "m");
  const auto count_waiting = [&] {
    return std::ranges::count_if(session->partitions,
                                 [](const auto& each) { return each.second.partition == nullptr; });
  };
  EXPECT_EQ(count_waiting(), 10);
  send(0);
  receive();
  EXPECT_EQ(count_waiting(), 0);
}

}  // namespace
}  // namespace braid::broker::share_fetch_test
