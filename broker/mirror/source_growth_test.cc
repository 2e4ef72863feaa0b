#include "broker/mirror/source_growth.h"

#include <gtest/gtest.h>

#include "broker/testing/mirror_metadata.h"

namespace braid::broker::source_growth_test {

class SourceGrowthTest : public testing::Test {
 protected:
  SourceGrowthTest() { local.add_mirror("orders"); }

  static protocol::Instant at(int seconds) { return protocol::Instant() + std::chrono::seconds(seconds); }
  bool observe(int seconds, const std::map<std::int32_t, std::int64_t>& ends,
               protocol::Uuid id = MirrorMetadata::kSourceId) {
    EXPECT_EQ(growth.follow(*local.image()), std::vector<std::string>{"orders"});
    return growth.observe(*local.image()->find("orders"), {id, ends}, at(seconds));
  }
  std::optional<SourceGrowth::Excess> excess() const { return growth.excess(local.image()->find("orders")->id); }

  MirrorMetadata local;
  SourceGrowth growth;
};

TEST_F(SourceGrowthTest, GrowthIsCountedAtOnceAndLoggedOncePerMinute) {
  EXPECT_TRUE(growth.follow(*local.image()).empty());
  local.promote("orders", 10);
  EXPECT_FALSE(observe(0, {}));
  EXPECT_FALSE(excess().has_value());
  EXPECT_TRUE(observe(1, {{0, 12}}));
  EXPECT_EQ(excess()->grew_at, at(1));
  EXPECT_FALSE(observe(2, {{0, 13}, {1, 4}})) << "a partition that was added counts in full";
  EXPECT_EQ(excess()->offsets, 7);
  EXPECT_TRUE(observe(61, {{1, 4}})) << "the last growth has not been logged";
  EXPECT_FALSE(observe(200, {{0, 13}, {1, 4}}));
  EXPECT_EQ(excess()->grew_at, at(2)) << "a partition that is read again has not grown";
}

TEST_F(SourceGrowthTest, AnExcessFromBeforeARestartIsReportedButIsNoGrowth) {
  local.promote("orders", 10);
  EXPECT_TRUE(observe(0, {{0, 12}}));
  EXPECT_EQ(excess()->grew_at, std::nullopt);
  observe(5, {{0, 13}});
  EXPECT_EQ(excess()->grew_at, at(5));
}

TEST_F(SourceGrowthTest, ATopicThatWasCreatedAgainCountsFromZero) {
  local.promote("orders", 10);
  EXPECT_FALSE(observe(0, {{0, 9}})) << "the copy ends with an abort marker of its own";
  EXPECT_TRUE(observe(1, {{0, 3}}, protocol::uuid_from_halves(1, 2)));
  EXPECT_EQ(excess()->offsets, 3);
}

}  // namespace braid::broker::source_growth_test
