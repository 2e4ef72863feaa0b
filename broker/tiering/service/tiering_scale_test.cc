// What tiering costs on a broker with many partitions or topics.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/metadata/tiering_records.h"
#include "broker/testing/tiered_node.h"
#include "broker/tiering/catalog/limits.h"
#include "broker/tiering/service/limits.h"

namespace braid::broker::tiering_scale_test {
namespace {

using std::chrono::milliseconds;

TEST(TieringAtScale, OneRoundCommitsMoreThanFitsIntoOneDecision) {
  TieredNode tiered(TestNode::Settings{{"remote.log.manager.task.interval.ms", "30000"}});
  const auto count = static_cast<std::int32_t>(kTieringCommitBytesMax / recorded_bytes({}) + 10);
  tiered.create({{"remote.upload.ms", "3600000"}}, "t", count);
  std::vector<MetadataRecord> generation;
  append_remote_records(topic_of(tiered.node(), "t")->id, protocol::uuid_from_halves(7, 1), 0, {}, generation);
  tiered.commit(generation);
  const protocol::Bytes batch = batch_of_values({"a"});
  BatchesByPartition batches;
  for (std::int32_t index = 0; index < count; ++index) batches.emplace_back(index, batch);
  tiered.node().exchange(produce_frame_for_each(batches, {}));
  for (std::int32_t index = 0; index < count; ++index) tiered.partition("t", index).request_start(storage::Offset{1});

  const auto committed_count = [&] {
    const auto& remote = topic_of(tiered.node(), "t")->settings->remote;
    return remote == nullptr ? 0 : static_cast<std::int32_t>(remote->partitions.size());
  };
  const protocol::Clock& clock = tiered.node().node().clock;
  ASSERT_TRUE(tiered.eventually([&] { return committed_count() > 0; }));
  const protocol::Instant next_round = clock.now() + milliseconds(kTieringCommitIntervalMsMax * 9 / 10);
  ASSERT_TRUE(tiered.eventually([&] { return committed_count() == count; }));
  EXPECT_LT(clock.now(), next_round);
}

TEST(TieringAtScale, NewTopicsWithoutUploadsAreSavedTogether) {
  constexpr std::uint64_t kTopicCount = 500;
  TieredNode tiered;
  tiered.create();
  tiered.append(1);
  std::vector<MetadataRecord> records;
  records.reserve(kTopicCount);
  for (std::uint64_t number = 0; number < kTopicCount; ++number)
    records.push_back(records_of_topic(protocol::uuid_from_halves(7, number), std::to_string(number), 1, {}).front());
  tiered.commit(records);
  ASSERT_TRUE(tiered.uploads_all());
  ASSERT_TRUE(tiered.saves_topics());

  std::int64_t saves = 0;
  tiered.node().node().metadata.listen([&saves](const MetadataChange& change) {
    if (change.before.tiering->catalog_revision != change.after.tiering->catalog_revision) ++saves;
  });
  const protocol::Clock& clock = tiered.node().node().clock;
  const protocol::Instant begin = clock.now();
  for (int number = 0; number < 10; ++number) {
    tiered.create({}, "new" + std::to_string(number));
    tiered.idle();
  }
  ASSERT_TRUE(tiered.saves_topics());
  EXPECT_LE(saves, 2 + (clock.now() - begin) / milliseconds(kTopicCount * kCatalogDelayMsPerTopic));
}

}  // namespace
}  // namespace braid::broker::tiering_scale_test
