// Fetches of remote records. "Fault N" refers to the list in docs/internals/decisions/tiered_storage.md.
#include <gtest/gtest.h>

#include <numeric>

#include "broker/metrics/remote_read_statistics.h"
#include "broker/partition/read/remote_reader.h"
#include "broker/testing/manual_tiering.h"
#include "broker/testing/test_fetches.h"
#include "broker/tiering/read/remote_loader.h"
#include "protocol/messages/10_find_coordinator.h"
#include "protocol/messages/78_share_fetch.h"
#include "protocol/messages/91_alter_share_group_offsets.h"

namespace braid::broker::remote_fetch_test {
namespace {

using protocol::ErrorCode;
using Offsets = std::vector<std::int64_t>;
using Fetch = ManualTiering::Fetch;
using Fetched = ManualTiering::Fetched;

constexpr std::int32_t kForeverMs = 600'000;  // a fetch that waits this long fails the test by timeout

Offsets range(std::int64_t begin, std::int64_t end) {
  Offsets offsets(static_cast<std::size_t>(end - begin));
  std::iota(offsets.begin(), offsets.end(), begin);
  return offsets;
}

void append_singly(ManualTiering& log, int count, std::int32_t partition = 0, std::size_t value_bytes = 100) {
  for (int each = 0; each < count; ++each) log.append({1}, -1, partition, value_bytes);
}

RemoteReader& reader_of(ManualTiering& log) { return *log.node().node().registry.remote_reader(); }

class RemoteFetchOnEachLayout : public testing::TestWithParam<const char*> {
 protected:
  ManualTiering log_{{{"storage.layout", GetParam()}}};
};
INSTANTIATE_TEST_SUITE_P(Layouts, RemoteFetchOnEachLayout, testing::Values("commitlog", "partition"));

TEST_P(RemoteFetchOnEachLayout, EveryOffsetIsReadOnceWhereverTheTiersMeet) {  // fault 10
  for (int each = 0; each < 8; ++each) log_.append({1, 1, 1});
  log_.upload({.end = 18, .object_bytes = 700});
  for (const std::int64_t local_start : {0, 3, 7, 12, 18}) {
    log_.trim(local_start);
    for (std::int64_t from = 0; from < 24; ++from)
      EXPECT_EQ(log_.consume(from), range(from, 24)) << "from " << from << ", local from " << local_start;
  }
}

TEST_P(RemoteFetchOnEachLayout, RecordsThatAreBeingTrimmedComeFromTheBucket) {  // fault 10
  append_singly(log_, 4);
  log_.upload({});
  log_.begin_trim(3);
  EXPECT_TRUE(is_remote(log_.partition(), storage::Offset{2}));
  EXPECT_FALSE(is_remote(log_.partition(), storage::Offset{3}));
  EXPECT_EQ(log_.consume(0), range(0, 4));
}

TEST_P(RemoteFetchOnEachLayout, AbortedRecordsStayHiddenInBothTiers) {  // fault 5
  log_.append({1}, 7);                                                  // 0, aborted in a later object
  log_.append({1}, 8);                                                  // 1, committed
  log_.append({1});                                                     // 2
  log_.append({1}, 7);                                                  // 3
  log_.end_transaction(7, false);                                       // 4
  log_.append({1}, 7);                                                  // 5, committed by the same producer
  log_.end_transaction(7, true);                                        // 6
  log_.append({1}, 9);                                                  // 7, aborted in the local log
  log_.end_transaction(8, true);                                        // 8
  log_.append({1}, 9);                                                  // 9
  log_.end_transaction(9, false);                                       // 10
  log_.append({1}, 9);                                                  // 11
  log_.end_transaction(9, true);                                        // 12
  log_.move_all({.end = 9, .object_bytes = 1});
  create_topic(log_.node(), "odd", 1, {{"view.source", "t"}, {"view.tags", "odd"}});

  for (int pass = 0; pass < 2; ++pass) {  // the second finds all objects cached, and reads them in one response
    EXPECT_EQ(log_.consume(0, true), (Offsets{1, 2, 5, 11}));
    EXPECT_EQ(log_.consume(3, true), (Offsets{5, 11}));
    EXPECT_EQ(log_.consume(0, true, "odd"), (Offsets{1, 5, 11}));
    EXPECT_EQ(log_.consume(0, false), (Offsets{0, 1, 2, 3, 5, 7, 9, 11}));
    EXPECT_EQ(log_.consume(0, false, "odd"), (Offsets{1, 3, 5, 7, 9, 11}));
  }
}

TEST(RemoteFetch, ContinuesAfterGapsThatCompactionHasLeft) {  // fault 6
  ManualTiering log;
  append_singly(log, 12);
  const auto is_compacted = [](const protocol::RecordBatch& batch) {
    return batch.base_offset() != 1 && batch.base_offset() != 7;
  };
  // The first object ends in a gap, the second has no batch, and the last gap reaches to the local log.
  for (const std::int64_t end : {3, 6, 10}) log.move_all({.end = end, .is_compacted = is_compacted});
  EXPECT_EQ(log.consume(0), (Offsets{1, 7, 10, 11}));
  for (const std::int64_t from : {2, 3, 5, 6}) EXPECT_EQ(log.consume(from), (Offsets{7, 10, 11})) << from;
  EXPECT_EQ(log.consume(8, true), (Offsets{10, 11}));
  create_topic(log.node(), "odd", 1, {{"view.source", "t"}, {"view.tags", "odd"}});
  EXPECT_EQ(log.consume(2, false, "odd"), (Offsets{7, 11}));
}

TEST(RemoteFetch, OneResponseServesAllRemotePartitionsWithinItsLimits) {  // fault 7
  ManualTiering log({}, 4);
  Fetch fetch;
  for (std::int32_t partition = 0; partition < 4; ++partition) {
    append_singly(log, 10, partition, 1000);
    log.move_all({.partition = partition});
    fetch.positions.push_back({.partition = partition, .bytes_max = 2500});
    ASSERT_EQ(log.fetch({{fetch.positions.back()}}).at(partition).offsets, range(0, 2));
  }
  for (const auto& [partition, fetched] : log.fetch(fetch)) EXPECT_EQ(fetched.offsets, range(0, 2)) << partition;

  fetch.bytes_max = 6000;
  std::size_t bytes = 0;
  for (const auto& [partition, fetched] : log.fetch(fetch)) bytes += fetched.bytes;
  EXPECT_GT(bytes, 4000U);
  EXPECT_LE(bytes, 6000U);

  fetch.bytes_max = 1;
  const auto response = log.fetch(fetch);
  EXPECT_EQ(response.at(0).offsets, Offsets{0}) << "only the first batch exceeds the limit";
  EXPECT_EQ(response.at(1).bytes + response.at(2).bytes + response.at(3).bytes, 0U);
}

TEST(RemoteFetch, MorePartitionsThanTheCacheHoldsAreAllServedAndReadOnce) {  // fault 7
  constexpr std::int32_t kPartitions = 24;
  constexpr std::int64_t kRecords = 6;
  constexpr std::size_t kCacheBytes = 1 << 20;
  ManualTiering log({{"remote.fetch.cache.bytes", std::to_string(kCacheBytes)}}, kPartitions);
  Fetch fetch;
  for (std::int32_t partition = 0; partition < kPartitions; ++partition) {
    append_singly(log, kRecords, partition, 40'000);
    log.move_all({.partition = partition});
    fetch.positions.push_back({.partition = partition});
  }
  while (!fetch.positions.empty()) {
    const auto response = log.fetch(fetch);
    ASSERT_LE(reader_of(log).statistics().cache_bytes, kCacheBytes + kPartitions * (16 << 10));
    for (ManualTiering::Position& position : fetch.positions) {
      const Fetched& fetched = response.at(position.partition);
      ASSERT_EQ(fetched.error, ErrorCode::kNone);
      ASSERT_EQ(fetched.offsets, range(position.offset, position.offset + std::ssize(fetched.offsets)));
      position.offset += std::ssize(fetched.offsets);
    }
    std::erase_if(fetch.positions, [](const auto& position) { return position.offset == kRecords; });
  }
  EXPECT_LT(log.node().node().registry.counters().remote_fetch_bytes, kPartitions * kRecords * 40'000 * 3 / 2);
}

TEST(RemoteFetch, LocalPartitionsAndShutdownDoNotWaitForAStalledStore) {  // fault 13
  ManualTiering log({{"remote.fetch.max.wait.ms", std::to_string(kForeverMs)}}, 2);
  append_singly(log, 2);
  log.move_all({});
  append_singly(log, 1, 1);
  log.bucket().set_stalled(true);
  auto response = log.fetch({.positions = {{0, 0}, {0, 1}}, .wait_ms = kForeverMs});
  EXPECT_EQ(response.at(0).error, ErrorCode::kNone);
  EXPECT_EQ(response.at(0).bytes, 0U);
  EXPECT_EQ(response.at(1).offsets, Offsets{0});

  log.send({.positions = {{0, 0}, {1, 1}}, .wait_ms = kForeverMs});
  ASSERT_TRUE(log.eventually([&] { return log.bucket().stalled_calls() > 0; }));
  append_singly(log, 1, 1);
  EXPECT_EQ(log.receive().at(1).offsets, Offsets{1});
  EXPECT_EQ(log.bucket().stalled_calls(), 1U) << "both fetches wait for the same request";
}

TEST(RemoteFetch, AnOutageGivesEmptyResponsesAndItsEndWakesTheFetch) {
  ManualTiering log(TestNode::Settings{{"remote.fetch.max.wait.ms", "20"}});
  append_singly(log, 3);
  log.move_all({.end = 2});
  for (const ObjectErrorCause cause : {ObjectErrorCause::kUnavailable, ObjectErrorCause::kCredentials}) {
    log.bucket().begin_outage(cause);
    const Fetched fetched = log.fetch({{{0}}}).at(0);
    EXPECT_EQ(fetched.error, ErrorCode::kNone);
    EXPECT_EQ(fetched.bytes, 0U);
    EXPECT_EQ(fetched.log_start, 0);
    EXPECT_EQ(log.consume(2), Offsets{2});
  }
  log.send({.positions = {{0}}, .wait_ms = kForeverMs});
  const std::uint64_t errors = log.partition().counters().remote_fetch_errors;
  ASSERT_TRUE(log.eventually([&] { return log.partition().counters().remote_fetch_errors > errors + 2; }));
  log.bucket().end_outage();
  EXPECT_EQ(log.receive().at(0).offsets, range(0, 2));
}

TEST(RemoteFetch, ASessionKeepsAPartitionThatAnOutageHasLeftEmpty) {
  ManualTiering log(TestNode::Settings{{"remote.fetch.max.wait.ms", "5"}});
  append_singly(log, 2);
  log.move_all({});
  log.bucket().begin_outage();
  const Answered first = fetch(log.node(), {.partitions = {{}}, .session_epoch = 0});
  ASSERT_NE(first.session_id, 0);
  EXPECT_EQ(first.partitions.at(0).error, ErrorCode::kNone);
  EXPECT_TRUE(fetch(log.node(), {.session_id = first.session_id, .session_epoch = 1}).partitions.empty());
  log.bucket().end_outage();
  const Answered last = fetch(log.node(), {.session_id = first.session_id, .session_epoch = 2, .wait_ms = kForeverMs});
  EXPECT_EQ(last.partitions.at(0).values.size(), 2U);
}

/// Makes the share group "g" start at offset 0 of "t".
void start_share_group(TestNode& node) {
  protocol::FindCoordinatorRequest find;
  const std::string_view group = "g";
  find.coordinator_keys = {&group, 1};
  static_cast<void>(node.ask<protocol::FindCoordinatorResponse>(find, 4));
  const protocol::AlterShareGroupOffsetsRequest::Partition start{0, 0};
  const protocol::AlterShareGroupOffsetsRequest::Topic topic{"t", {&start, 1}};
  const protocol::AlterShareGroupOffsetsRequest request{"g", {&topic, 1}};
  while (node.ask<protocol::AlterShareGroupOffsetsResponse>(request, 0).error_code != ErrorCode::kNone) continue;
}

TEST(RemoteFetch, AShareGroupWaitsOutAnOutageAndContinuesAfterGaps) {  // fault 6
  ManualTiering log({{"offsets.topic.num.partitions", "1"}, {"share.coordinator.state.topic.num.partitions", "1"}});
  append_singly(log, 8);
  log.move_all({.end = 7, .is_compacted = [](const protocol::RecordBatch& batch) { return batch.base_offset() != 3; }});
  start_share_group(log.node());
  std::int32_t epoch = 0;
  const auto acquire = [&](std::int32_t wait_ms) {
    const protocol::ShareFetchRequest::FetchPartition partition{0, {}};
    const protocol::ShareFetchRequest::FetchTopic topic{log.partition().topic().id, {&partition, 1}};
    protocol::ShareFetchRequest request;
    request.group_id = "g";
    request.member_id = "m";
    request.share_session_epoch = epoch++;
    request.max_wait_ms = wait_ms;
    request.max_records = request.batch_size = 1;
    request.topics = {&topic, 1};
    const auto response = log.node().ask<protocol::ShareFetchResponse>(request, 2);
    Offsets offsets;
    for (const auto& each : response.responses) {
      EXPECT_EQ(each.partitions[0].error_code, ErrorCode::kNone);
      for (const auto& acquired : each.partitions[0].acquired_records) offsets.push_back(acquired.first_offset);
    }
    return offsets;
  };
  log.bucket().begin_outage();
  while (log.partition().counters().remote_fetch_errors < 3) ASSERT_EQ(acquire(10), Offsets{});
  log.bucket().end_outage();
  ASSERT_EQ(acquire(30'000), Offsets{3});
  EXPECT_EQ(acquire(30'000), Offsets{7});
}

TEST(RemoteFetch, NoKindOfAwaitedLoadHasToWaitForAllOthers) {
  using Kind = RemoteLoader::Kind;
  ManualTiering log(TestNode::Settings{{"remote.log.reader.threads", "1"}});
  Node& node = log.node().node();
  std::string order;  // the only thread writes it
  RemoteLoader loader(node.registry, std::make_shared<MemoryObjectStore>(), 1 << 20,
                      [&] { return node.metadata.image()->broker; });
  const auto request = [&](Kind kind, char name) {
    RemoteLoader::Request made;
    made.kind = kind;
    made.name = std::string(1, name);
    made.load = [&order, name](ObjectStore& /*store*/) -> ObjectResult<RemoteContent> {
      order += name;
      return RemoteContent{};
    };
    return made;
  };
  loader.load_ahead(request(Kind::kBlocks, 'x'));
  CachedRange* const awaited = loader.load_ahead(request(Kind::kBlocks, 'y'));
  for (const char name : {'1', '2', '3'}) loader.demand(request(Kind::kIndex, name));
  loader.demand(request(Kind::kBlocks, 'a'));
  loader.await(*awaited);
  loader.demand(request(Kind::kBlocks, 'b'));
  loader.start_queued();
  ASSERT_TRUE(log.eventually([&] { return loader.statistics().running_loads == 0; }));
  EXPECT_EQ(order, "1a2y3bx");
}

TEST(RemoteFetch, AnOverdueLoadPassesTheQueueAndEvictsUnreadBlocks) {
  ManualTiering log;
  Node& node = log.node().node();
  RemoteLoader loader(node.registry, std::make_shared<MemoryObjectStore>(), 1 << 20,
                      [&] { return node.metadata.image()->broker; });
  const auto demand = [&](std::int32_t partition) {
    RemoteLoader::Request made;
    made.kind = RemoteLoader::Kind::kBlocks;
    made.name = std::to_string(partition);
    made.bytes = 1 << 20;
    made.owner.second = partition;
    made.load = [](ObjectStore& /*store*/) -> ObjectResult<RemoteContent> { return RemoteContent{}; };
    return loader.demand(std::move(made));
  };
  demand(0);
  loader.start_queued();
  ASSERT_TRUE(log.eventually([&] { return loader.answered_loads() == 1; }));
  const CachedRange* const earlier = demand(1);
  const CachedRange* const overdue = demand(2);
  loader.hurry(overdue->owner);
  loader.start_queued();
  EXPECT_EQ(earlier->state, CachedRange::State::kQueued);
  EXPECT_EQ(overdue->state, CachedRange::State::kLoading);
  ASSERT_TRUE(log.eventually([&] { return loader.statistics().running_loads == 0; }));
}

TEST(RemoteFetch, AMissingOrDamagedObjectIsAnErrorWithItsKeyUntilItIsBack) {
  struct Case {
    const char* name;
    ErrorCode error;
    std::function<void(MemoryBucket&, const std::string&)> harm;
  };
  const std::vector<Case> cases = {
      {"missing", ErrorCode::kKafkaStorageError, [](auto& bucket, const auto& key) { bucket.erase(key); }},
      {"base offset", ErrorCode::kCorruptMessage, [](auto& bucket, const auto& key) { bucket.damage(key, 7); }},
      {"index", ErrorCode::kCorruptMessage,
       [](auto& bucket, const auto& key) { bucket.damage(key, bucket.find(key)->size() - 20); }},
      {"empty", ErrorCode::kCorruptMessage, [](auto& bucket, const auto& key) { bucket.set(key, {}); }}};
  for (const Case& each : cases) {
    SCOPED_TRACE(each.name);
    ManualTiering log;
    append_singly(log, 3);
    log.move_all({.object_bytes = 1});
    const std::string key = log.object_keys()[1];
    const protocol::Bytes content = *log.bucket().find(key);
    each.harm(log.bucket(), key);
    EXPECT_EQ(log.consume(0), Offsets{0}) << "nothing is skipped";
    EXPECT_EQ(log.fetch({{{1}}}).at(0).error, each.error);
    EXPECT_NE(reader_of(log).last_failure(log.partition().topic().id).find(key), std::string::npos);
    EXPECT_EQ(log.consume(2), Offsets{2});

    log.bucket().set(key, content);
    while (log.fetch({{{1}}}).at(0).error == each.error) continue;
    EXPECT_EQ(log.consume(0), range(0, 3));
  }
}

TEST(RemoteFetch, OnlyOffsetsBelowTheCommittedStartAreOutOfRange) {
  ManualTiering log;
  for (int each = 0; each < 4; ++each) log.append({1, 1});
  log.upload({.end = 4});
  log.expire(1);
  EXPECT_EQ(log.fetch({{{0}}}).at(0).error, ErrorCode::kOffsetOutOfRange) << "although the local log has it";
  EXPECT_EQ(produce(log.node(), batch_of_values({"x"})).log_start_offset, 1);

  log.trim(6);  // 4 and 5 are in neither tier
  const Fetched fetched = log.fetch({{{1}}}).at(0);
  EXPECT_EQ(fetched.log_start, 1);
  EXPECT_EQ(fetched.offsets, range(1, 4));
  EXPECT_EQ(log.fetch({{{4}}}).at(0).error, ErrorCode::kKafkaStorageError);
  EXPECT_EQ(reader_of(log).last_failure(log.partition().topic().id), "the offsets 4 to 5 are in neither tier");
}

TEST(RemoteFetch, AManifestThatIsReplacedDuringTheReadIsNoError) {
  ManualTiering log;
  append_singly(log, 4);
  log.move_all({.end = 2});
  log.bucket().set_stalled(true);
  log.send({{{0}}});
  ASSERT_TRUE(log.eventually([&] { return log.bucket().stalled_calls() > 0; }));
  for (const std::string& key : log.bucket().keys())
    if (key.ends_with(".manifest")) log.bucket().erase(key);
  log.bucket().set_stalled(false);
  log.upload({});  // before the node learns of the failure
  EXPECT_EQ(log.receive().at(0).offsets, range(0, 2));
  EXPECT_EQ(reader_of(log).last_failure(log.partition().topic().id), "");
}

TEST(RemoteFetch, AReplayReadsAheadAndNeedsFewRequests) {
  ManualTiering log;
  append_singly(log, 40, 0, 50'000);
  log.move_all({.object_bytes = 200'000});
  const std::uint64_t before = log.bucket().counts().gets;
  std::int64_t next = log.fetch({{{.offset = 0, .bytes_max = 1}}}).at(0).next;
  ASSERT_TRUE(log.eventually([&] { return log.partition().counters().remote_fetch_bytes > 150'000; }))
      << "more than was asked for";
  EXPECT_EQ(log.consume(next), range(next, 40));
  EXPECT_LE(log.bucket().counts().gets - before, 10U * 3 + 2) << "ten objects";
  EXPECT_LT(log.partition().counters().remote_fetch_bytes, 40U * 51'000) << "each batch once";
}

TEST(RemoteFetch, TheQuotaHoldsBackRemoteRecordsOnly) {
  ManualTiering log({{"remote.log.manager.fetch.max.bytes.per.second", "1"}, {"remote.fetch.max.wait.ms", "20"}});
  append_singly(log, 3);
  log.move_all({.end = 2, .object_bytes = 1});
  EXPECT_EQ(log.fetch({.positions = {{0}}, .wait_ms = kForeverMs}).at(0).offsets, Offsets{0});
  while (reader_of(log).statistics().queued_loads == 0 || reader_of(log).statistics().running_loads > 0) {
    const Fetched fetched = log.fetch({{{1}}}).at(0);
    ASSERT_EQ(fetched.error, ErrorCode::kNone);
    ASSERT_EQ(fetched.bytes, 0U);
  }
  EXPECT_EQ(log.consume(1), Offsets{});
  EXPECT_EQ(log.consume(2), Offsets{2});
}

TEST(RemoteFetch, LocalReadsMakeNoRequests) {
  ManualTiering log;
  append_singly(log, 3);
  log.upload({});
  EXPECT_EQ(log.consume(0), range(0, 3));
  EXPECT_EQ(log.node().node().registry.counters().remote_fetch_requests, 0U);
  EXPECT_EQ(reader_of(log).statistics().cache_bytes, 0U);
}

}  // namespace
}  // namespace braid::broker::remote_fetch_test
