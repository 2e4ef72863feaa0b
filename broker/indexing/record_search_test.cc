#include "broker/indexing/record_search.h"

#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <utility>

#include "broker/runtime/spawn.h"
#include "broker/testing/test_node.h"
#include "broker/testing/test_requests.h"
#include "storage/errors.h"
#include "storage/testing/memory_store.h"

namespace braid::broker::record_search_test {
namespace {

/// Fails one read as a store does whose records were relocated after the plan.
class OvertakenStore final : public storage::MemoryStore {
 public:
  storage::Result<storage::ReadBatches> read(const storage::ReadPlan& plan) override {
    if (is_next_read_stale.exchange(false)) return make_error_code(storage::StorageErrc::stale_read);
    return MemoryStore::read(plan);
  }

  std::atomic<bool> is_next_read_stale = false;
};

boost::asio::awaitable<void> search_whole_topic(Indexer& indexer, std::optional<protocol::Result<SearchPage>>& page) {
  RecordSearch search;
  search.topic = "t";
  search.found = [](std::int32_t /*partition*/, const protocol::RecordBatch& /*batch*/,
                    const protocol::Record& /*record*/) { return true; };
  auto searching = search_records(indexer, std::move(search));
  page = co_await std::move(searching);
}

TEST(RecordSearches, RelocationDuringAReadDoesNotEndThePage) {
  OvertakenStore store;
  TestNode node({}, &store);
  create_topic(node, "t");
  const protocol::Bytes batch = batch_of_values({"a", "b", "c"});
  produce(node, batch);
  store.is_next_read_stale = true;
  std::optional<protocol::Result<SearchPage>> page;
  spawn(node.node().lane.loop(), search_whole_topic(node.node().indexer, page));
  node.run_until([&] { return page.has_value(); });
  ASSERT_TRUE(page->has_value());
  EXPECT_FALSE(store.is_next_read_stale.load());
  EXPECT_EQ((*page)->records.size(), 3U);
  EXPECT_FALSE((*page)->next.has_value());
}

}  // namespace
}  // namespace braid::broker::record_search_test
