// Look-ups by time and epoch and searches over both tiers, and a comparison of all reads with a model.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <random>
#include <thread>

#include "broker/indexing/record_search.h"
#include "broker/runtime/spawn.h"
#include "broker/testing/manual_tiering.h"
#include "protocol/messages/02_list_offsets.h"
#include "protocol/messages/23_offset_for_leader_epoch.h"

namespace braid::broker::remote_lookup_test {
namespace {

using protocol::ErrorCode;
using Offsets = std::vector<std::int64_t>;
using Listed = protocol::ListOffsetsResponse::ListOffsetsPartitionResponse;
using EpochAndEnd = std::pair<std::int32_t, std::int64_t>;

constexpr std::int64_t kGreatestTime = -3;

Listed list(TestNode& node, std::int64_t timestamp, std::int32_t timeout_ms = 60'000) {
  protocol::ListOffsetsRequest::ListOffsetsPartition partition;
  partition.timestamp = timestamp;
  const protocol::ListOffsetsRequest::ListOffsetsTopic topic{"t", {&partition, 1}};
  protocol::ListOffsetsRequest request;
  request.topics = {&topic, 1};
  request.timeout_ms = timeout_ms;
  return node.ask<protocol::ListOffsetsResponse>(request, 11).topics[0].partitions[0];
}

protocol::OffsetForLeaderEpochResponse::EpochEndOffset ask_epoch_end(TestNode& node, std::int32_t epoch) {
  protocol::OffsetForLeaderEpochRequest::OffsetForLeaderPartition partition;
  partition.leader_epoch = epoch;
  const protocol::OffsetForLeaderEpochRequest::OffsetForLeaderTopic topic{"t", {&partition, 1}};
  protocol::OffsetForLeaderEpochRequest request;
  request.topics = {&topic, 1};
  return node.ask<protocol::OffsetForLeaderEpochResponse>(request, 4).topics[0].partitions[0];
}

EpochAndEnd epoch_end(TestNode& node, std::int32_t epoch) {
  auto told = ask_epoch_end(node, epoch);
  while (told.error_code == ErrorCode::kOffsetNotAvailable) told = ask_epoch_end(node, epoch);
  EXPECT_EQ(told.error_code, ErrorCode::kNone);
  return {told.leader_epoch, told.end_offset};
}

template <class Page>
boost::asio::awaitable<void> keep_page(boost::asio::awaitable<protocol::Result<Page>> search,
                                       std::optional<Page>& kept) {
  const protocol::Result<Page> page = co_await std::move(search);
  EXPECT_FALSE(page.has_error()) << page.error().message();
  kept = page.has_value() ? *page : Page();
}

template <class Page>
Page await_page(TestNode& node, boost::asio::awaitable<protocol::Result<Page>> search) {
  std::optional<Page> page;
  spawn(node.node().lane.loop(), keep_page(std::move(search), page));
  node.run_until([&] { return page.has_value(); });
  return *page;
}

/// The offsets of all pages. Those of aborted records are negative.
Offsets search(TestNode& node, RecordSearch wanted, bool newest_first = false) {
  wanted.found = [](auto, const auto&, const auto&) { return true; };
  Offsets offsets;
  NewestRange range{.limit = 3};
  for (bool goes_on = true; goes_on;) {
    SearchPage page;
    if (newest_first) {
      const NewestPage newest = await_page(node, search_newest_records(node.node().indexer, wanted, range));
      page = newest.found;
      range.ends = newest.older;
    } else {
      page = await_page(node, search_records(node.node().indexer, wanted));
      wanted.from = page.next.value_or(SearchCursor());
    }
    goes_on = page.next || range.ends;
    for (const FoundRecord& record : page.records)
      offsets.push_back(record.outcome == TransactionOutcome::kAborted ? -record.offset : record.offset);
  }
  return offsets;
}

TEST(RemoteLookup, FindsATimeWhileTheLocalLogIsEmptyAndReadsOneBlock) {  // fault 8
  ManualTiering log;
  for (std::int64_t each = 0; each < 200; ++each) log.append({1000 + 10 * each});
  log.move_all({.object_bytes = 400});
  const Listed found = list(log.node(), 2495);
  EXPECT_EQ(std::pair(found.offset, found.timestamp), std::pair(std::int64_t{150}, std::int64_t{2500}));
  EXPECT_LT(log.partition().counters().remote_fetch_bytes, 600U);
  EXPECT_LE(log.partition().counters().remote_fetch_requests, 2U);
  EXPECT_EQ(list(log.node(), 0).offset, 0);
  EXPECT_EQ(list(log.node(), kGreatestTime).offset, 199);
  EXPECT_EQ(list(log.node(), 2991).offset, -1);
}

TEST(RemoteLookup, OnlyATimeInTheRemoteRangeNeedsTheStore) {
  ManualTiering log;
  log.append({10, 20});
  log.move_all({});
  log.append({30});
  log.bucket().begin_outage();
  for (const auto& [timestamp, offset] : {std::pair{-1, 3}, {-2, 0}, {-3, 2}, {-4, 2}, {-5, 1}, {21, 2}})
    EXPECT_EQ(list(log.node(), timestamp).offset, offset) << timestamp;
  EXPECT_EQ(log.partition().counters().remote_fetch_requests, 0U);
  EXPECT_EQ(list(log.node(), 20, 20).error_code, ErrorCode::kRequestTimedOut);
  log.bucket().end_outage();
  EXPECT_EQ(list(log.node(), 20).offset, 1);
}

TEST(RemoteLookup, EpochsThatEndedInTheBucketAreKnown) {
  ManualTiering log;
  for (const std::int32_t epoch : {0, 2, 3, 6, 8}) {  // with three offsets each
    log.begin_epoch(epoch);
    for (int each = 0; each < 3; ++each) log.append({std::int64_t{10} * epoch});
  }
  const auto all_ends = [&] {
    std::vector<EpochAndEnd> ends(10);
    std::ranges::generate(ends, [&, epoch = 0] mutable { return epoch_end(log.node(), epoch++); });
    return ends;
  };
  const std::vector<EpochAndEnd> expected = {{0, 3}, {0, 3},  {2, 6},  {3, 9},  {3, 9},
                                             {3, 9}, {6, 12}, {6, 12}, {8, 15}, {-1, -1}};
  ASSERT_EQ(all_ends(), expected);
  for (const std::int64_t end : {4, 12, 15}) {
    log.move_all({.end = end, .object_bytes = 300});
    EXPECT_EQ(all_ends(), expected) << "local from " << end;
  }
  EXPECT_EQ(list(log.node(), 25).leader_epoch, 3);
  EXPECT_EQ(log.fetch({{{.offset = 7, .last_fetched_epoch = 2}}}).at(0).diverges_at, 6);
  EXPECT_EQ(log.fetch({{{.offset = 6, .last_fetched_epoch = 2}}}).at(0).offsets.at(0), 6);
}

TEST(RemoteLookup, AnEpochInAStalledBucketDoesNotHoldUpTheConnection) {
  ManualTiering log(TestNode::Settings{{"remote.list.offsets.request.timeout.ms", "600000"}});
  for (const std::int32_t epoch : {0, 1, 2}) {
    log.begin_epoch(epoch);
    log.append({1});
  }
  log.move_all({});
  log.bucket().set_stalled(true);
  EXPECT_EQ(ask_epoch_end(log.node(), 0).error_code, ErrorCode::kOffsetNotAvailable);
  EXPECT_EQ(epoch_end(log.node(), 2), EpochAndEnd(2, 3));
  log.bucket().set_stalled(false);
  EXPECT_EQ(epoch_end(log.node(), 0), EpochAndEnd(0, 1));
}

TEST(RemoteLookup, SearchesScanTheRemoteRecordsAndKnowTheirTransactions) {
  ManualTiering log;
  log.append({10, 11});
  log.append({12}, 7);
  log.append({13}, 8);
  log.end_transaction(7, false);
  log.end_transaction(8, true);
  log.append({16, 17});
  log.move_all({.object_bytes = 1});
  log.append({18});
  EXPECT_EQ(search(log.node(), {.topic = "t"}), (Offsets{0, 1, -2, 3, 6, 7, 8}));
  EXPECT_EQ(search(log.node(), {.topic = "t"}, true), (Offsets{8, 7, 6, 3, -2, 1, 0}));
  EXPECT_EQ(search(log.node(), {.topic = "t", .key = "3"}), Offsets{3});
  EXPECT_EQ(search(log.node(), {.topic = "t", .tag = "even"}), (Offsets{0, -2, 6, 8}));
  EXPECT_EQ(search(log.node(), {.topic = "t", .since = 13}), (Offsets{3, 6, 7, 8}));
  EXPECT_EQ(search(log.node(), {.topic = "t", .since = 13}, true), (Offsets{8, 7, 6, 3}));
}

TEST(RemoteLookup, TheNewestRecordsOfManyPartitionsAreRequestedTogether) {
  constexpr std::int32_t kPartitions = 6;
  ManualTiering log({}, kPartitions);
  for (std::int32_t index = 0; index < kPartitions; ++index) {
    log.append({10 + index}, -1, index);
    log.move_all({.partition = index});
  }
  log.bucket().set_stalled(true);
  const RecordSearch wanted{.topic = "t", .found = [](auto, const auto&, const auto&) { return true; }};
  const NewestRange range{.limit = kPartitions};
  std::optional<NewestPage> page;
  spawn(log.node().node().lane.loop(),
        keep_page(search_newest_records(log.node().node().indexer, wanted, range), page));
  EXPECT_TRUE(log.eventually([&] { return page || log.bucket().stalled_calls() >= kPartitions; }));
  log.bucket().set_stalled(false);
  ASSERT_TRUE(log.eventually([&] { return page.has_value(); }));
  EXPECT_EQ(page->found.records.size(), std::size_t{kPartitions});
}

/// Consumers read while records are appended, uploaded, trimmed and expired, and while the store fails.
class TieredReadModel {
 public:
  explicit TieredReadModel(unsigned seed)
      : random_(seed),
        log_({{"storage.layout", seed % 2 == 0 ? "commitlog" : "partition"}, {"remote.fetch.max.wait.ms", "5"}}) {
    create_topic(log_.node(), "odd", 1, {{"view.source", "t"}, {"view.tags", "odd"}});
    log_.bucket().set_fault_plan([faults = std::mt19937(seed), own = std::this_thread::get_id()](
                                     ObjectCall call, const std::string& /*key*/) mutable {
      if (call != ObjectCall::kGet || std::this_thread::get_id() == own) return ObjectFault::kNone;
      const auto draw = faults() % 20;
      return draw < 2 ? ObjectFault::kUnavailable : draw == 2 ? ObjectFault::kDamage : ObjectFault::kNone;
    });
  }

  TopicCounters run() {
    for (int step = 0; step < 250 && !testing::Test::HasFailure(); ++step) {
      change();
      Consumer& consumer = consumers_[draw(consumers_.size())];
      if (draw(4) == 0) consumer.position = start_ + draw_offset(std::ssize(records_) - start_ + 1);
      fetch(consumer, true);
      if (draw(8) == 0) look_up_time();
    }
    for (Consumer& consumer : consumers_) {
      consumer.position = start_;
      while (consumer.position < log_.partition().last_stable_offset().value && !testing::Test::HasFailure())
        fetch(consumer, false);
    }
    return log_.partition().counters();
  }

 private:
  struct Record {
    std::int64_t timestamp = 0;
    std::int64_t producer = -1;
    bool is_marker = false;
    bool is_aborted = false;
  };
  struct Consumer {
    bool read_committed = false;
    bool is_view = false;
    std::int64_t position = 0;
  };

  std::size_t draw(std::size_t count) { return random_() % count; }
  std::int64_t draw_offset(std::int64_t count) {
    return static_cast<std::int64_t>(draw(static_cast<std::size_t>(count)));
  }
  const Record& record(std::int64_t offset) const { return records_[static_cast<std::size_t>(offset)]; }

  void append() {
    const std::int64_t producer = draw_offset(5) - 3;  // negative: none
    if (producer >= 0 && open_.contains(producer) && draw(3) > 0) {
      const bool commits = draw(2) == 0;
      for (std::size_t offset = open_[producer]; offset < records_.size(); ++offset)
        if (records_[offset].producer == producer) records_[offset].is_aborted = !commits;
      open_.erase(producer);
      records_.push_back({.is_marker = true});
      return log_.end_transaction(producer, commits);
    }
    if (producer >= 0) open_.emplace(producer, records_.size());
    std::vector<std::int64_t> timestamps(1 + draw(3));
    for (std::int64_t& timestamp : timestamps) {
      timestamp = 1 + std::ssize(records_) + draw_offset(30);
      records_.push_back({timestamp, producer});
    }
    log_.append(timestamps, producer, 0, draw(10) == 0 ? 5000 : 20);
  }

  void change() {
    const RemotePartition* const remote = log_.partition().remote();
    const std::int64_t remote_end = remote == nullptr ? 0 : remote->end.value;
    const std::size_t choice = draw(20);
    if (choice < 13) return append();
    if (choice < 16) return log_.upload({.object_bytes = 1 + draw(1500), .block_bytes = 1 + draw(600)});
    if (choice < 19) return log_.begin_trim(std::max(start_, remote_end - draw_offset(4)));
    if (start_ + 10 < remote_end) log_.expire(start_ += draw_offset(10));
  }

  void fetch(Consumer& consumer, bool changes_meanwhile) {
    const std::int64_t from = consumer.position;
    log_.send({.positions = {{.offset = from, .bytes_max = static_cast<std::int32_t>(1 + draw(3000))}},
               .read_committed = consumer.read_committed,
               .topic = consumer.is_view ? "odd" : "t"});
    if (changes_meanwhile) change();
    const ManualTiering::Fetched fetched = log_.receive().at(0);
    if (fetched.error == ErrorCode::kOffsetOutOfRange) {
      ASSERT_LT(from, start_);
      consumer.position = start_;
    } else if (fetched.error != ErrorCode::kCorruptMessage) {  // after damage in two responses in a row
      ASSERT_EQ(fetched.error, ErrorCode::kNone) << from;
    }
    if (fetched.bytes == 0) return;
    Offsets expected;
    for (std::int64_t offset = from; offset < fetched.next; ++offset) {
      const bool is_hidden =
          (consumer.read_committed && record(offset).is_aborted) || (consumer.is_view && offset % 2 == 0);
      if (!record(offset).is_marker && !is_hidden) expected.push_back(offset);
    }
    ASSERT_EQ(fetched.offsets, expected) << "from " << from;
    consumer.position = fetched.next;
  }

  void look_up_time() {
    const auto first = records_.begin() + start_;
    const bool is_greatest = draw(3) == 0;
    const std::int64_t timestamp = 1 + draw_offset(std::ssize(records_) + 30);
    const auto expected = is_greatest ? std::ranges::max_element(first, records_.end(), {}, &Record::timestamp)
                                      : std::find_if(first, records_.end(),
                                                     [&](const Record& each) { return each.timestamp >= timestamp; });
    const Listed found = list(log_.node(), is_greatest ? kGreatestTime : timestamp);
    if (found.error_code == ErrorCode::kCorruptMessage) return;
    ASSERT_EQ(found.error_code, ErrorCode::kNone);
    ASSERT_EQ(found.offset, expected == records_.end() ? -1 : expected - records_.begin()) << timestamp;
  }

  std::mt19937 random_;
  ManualTiering log_;
  std::vector<Record> records_;               // by offset
  std::map<std::int64_t, std::size_t> open_;  // the first offset of each producer's transaction
  std::int64_t start_ = 0;
  std::array<Consumer, 4> consumers_{{{false, false}, {true, false}, {false, true}, {true, true}}};
};

TEST(RemoteLookup, ReadsOfBothTiersMatchAModelUnderFaults) {
  const unsigned seeds = std::getenv("BRAID_FULL") != nullptr ? 100 : 4;
  for (unsigned seed = 1; seed <= seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    const TopicCounters counters = TieredReadModel(seed).run();
    EXPECT_GT(counters.remote_fetch_bytes, 0U);
    EXPECT_GT(counters.remote_fetch_errors, 0U);
  }
}

}  // namespace
}  // namespace braid::broker::remote_lookup_test
