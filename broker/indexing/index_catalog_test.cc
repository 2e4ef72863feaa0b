// The catalog marks only the partitions that need a look, and lists only the changed ones for a checkpoint.
#include "broker/indexing/index_catalog.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "broker/indexing/limits.h"
#include "broker/metadata/state.h"
#include "broker/testing/test_node.h"
#include "broker/testing/test_requests.h"

namespace braid::broker::index_catalog_test {
namespace {

using storage::IndexedId;
using storage::QueueId;

constexpr std::int32_t kPartitionCount = kIndexRechecksPerPause + 10;

class IndexCatalogs : public testing::Test {
 protected:
  void SetUp() override {
    visit_marked();
    ASSERT_EQ(catalog_.changes().size(), std::size_t{kPartitionCount});
    catalog_.checkpoint_stored();
  }

  /// Does what the indexer does, except for indexing. Returns the partitions that were marked.
  IndexCatalog::Ids visit_marked() {
    catalog_.configure(node_.node().metadata.image());
    IndexCatalog::Ids visited = catalog_.marked();
    for (const IndexedId& id : visited) {
      IndexCatalog::Entry& entry = catalog_.entries().at(id);
      catalog_.unmark_if_done(entry, catalog_.refresh(id, entry));
    }
    return visited;
  }

  TestNode node_;
  const protocol::Uuid topic_ = create_topic(node_, "t", kPartitionCount, {{"index.enable", "true"}});
  IndexCatalog catalog_{node_.node().registry, nullptr, {}};
};

TEST_F(IndexCatalogs, ARecordMarksItsPartitionUntilItIsIndexed) {
  EXPECT_TRUE(visit_marked().empty());
  const protocol::Bytes batch = batch_of_values({"a"});
  produce(node_, batch, {.partition = 7});
  const IndexedId id{topic_, QueueId{7}};
  EXPECT_EQ(visit_marked(), IndexCatalog::Ids{id});
  EXPECT_EQ(catalog_.backlog(), 1U);

  catalog_.update(catalog_.entries().at(id), {.keys_end = storage::Offset{1}});
  EXPECT_EQ(visit_marked(), IndexCatalog::Ids{id});
  EXPECT_TRUE(visit_marked().empty());
  EXPECT_EQ(catalog_.changes().size(), 1U);
}

TEST_F(IndexCatalogs, ATopicThatComesAndGoesChangesOnlyItsOwnEntries) {
  const IndexedId id{create_topic(node_, "u", 1, {{"index.enable", "true"}}), QueueId{0}};
  EXPECT_EQ(visit_marked(), IndexCatalog::Ids{id});
  delete_topic(node_, "u");
  EXPECT_TRUE(visit_marked().empty());
  EXPECT_EQ(catalog_.changes(), (IndexCatalog::Changes{{id, nullptr}}));
  EXPECT_TRUE(catalog_.take_losses().partitions.contains(id));
}

TEST_F(IndexCatalogs, IdlePartitionsAreCheckedInTurn) {
  catalog_.mark_next_entries();
  IndexCatalog::Ids visited = visit_marked();
  EXPECT_EQ(visited.size(), kIndexRechecksPerPause);
  catalog_.mark_next_entries();
  visited.merge(visit_marked());
  EXPECT_EQ(visited.size(), std::size_t{kPartitionCount});
  EXPECT_FALSE(catalog_.changed());
}

TEST_F(IndexCatalogs, AChangedDefaultVisitsOnlyTheTopicsWithAnIndex) {
  const IndexedId plain{create_topic(node_, "plain"), QueueId{0}};
  MetadataState state = node_.node().metadata.state();
  catalog_.configure(state.image());
  const auto visits_after = [&](const MetadataRecord& record) {
    EXPECT_TRUE(state.replay_all({&record, 1}).has_value());
    return catalog_.configure(state.image());
  };
  EXPECT_EQ(visits_after(record_of_config(ConfigResource::kBroker, "", "log.retention.ms", "100000")), 1U);
  EXPECT_EQ(visits_after(record_of_config(ConfigResource::kTopic, "plain", "index.enable", "true")), 1U);
  EXPECT_TRUE(catalog_.entries().contains(plain));
  EXPECT_EQ(visits_after(record_of_config(ConfigResource::kTopic, "plain", "index.enable", "false")), 1U);
  EXPECT_FALSE(catalog_.entries().contains(plain));
}

}  // namespace
}  // namespace braid::broker::index_catalog_test
