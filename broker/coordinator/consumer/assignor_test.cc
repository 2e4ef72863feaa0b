#include "broker/coordinator/consumer/assignor.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <numeric>
#include <random>

namespace braid::broker::assignor_test {
namespace {

using Targets = std::vector<ConsumedPartitions>;

protocol::Uuid topic_id(std::size_t number) {
  protocol::Uuid id;
  std::memcpy(id.bytes.data(), &number, sizeof number);
  return id;
}

/// Every member subscribes to every topic.
AssignorInput input_of(const std::vector<std::int32_t>& partition_counts, Targets previous) {
  std::vector<std::size_t> members(previous.size());
  std::iota(members.begin(), members.end(), std::size_t{0});
  AssignorInput input{{}, std::move(previous)};
  for (const std::int32_t count : partition_counts)
    input.topics.push_back({topic_id(input.topics.size()), count, members});
  return input;
}

void expect_each_partition_with_one_subscriber(const AssignorInput& input, const Targets& targets) {
  std::size_t unexplained = 0;
  for (const ConsumedPartitions& target : targets) unexplained += target.size();
  for (const auto& topic : input.topics) {
    for (std::int32_t index = 0; index < topic.partition_count; ++index, --unexplained) {
      const auto owns = [&](std::size_t member) { return targets[member].contains({topic.id, index}); };
      EXPECT_EQ(std::ranges::count_if(topic.subscribers, owns), 1);
    }
  }
  EXPECT_EQ(unexplained, 0U);
}

void expect_no_move_would_help(const AssignorInput& input, const Targets& targets) {
  for (const ConsumedPartitions& target : targets)
    for (const ConsumedPartition& partition : target)
      for (const auto other : std::ranges::find(input.topics, partition.topic, &AssignorInput::Topic::id)->subscribers)
        EXPECT_LE(target.size(), targets[other].size() + 1);
}

TEST(Assignors, CoverRandomSubscriptionsAndUniformIsBalancedAndSticky) {
  Targets previous;
  for (unsigned seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    previous.resize(1 + random() % 7);
    AssignorInput input = input_of(std::vector<std::int32_t>(1 + random() % 5), previous);
    for (auto& topic : input.topics) {
      topic.partition_count = static_cast<std::int32_t>(1 + random() % 12);
      const std::size_t stays = random() % previous.size();
      std::erase_if(topic.subscribers, [&](std::size_t member) { return member != stays && random() % 2 == 0; });
    }
    expect_each_partition_with_one_subscriber(input, assign_ranges(input));
    previous = assign_uniformly(input);
    expect_each_partition_with_one_subscriber(input, previous);
    expect_no_move_would_help(input, previous);
    input.previous = previous;
    EXPECT_EQ(assign_uniformly(input), previous);
  }
}

TEST(Assignors, UniformMovesPartitionsOnlyToAJoinerAndOnlyFromALeaver) {
  const std::vector<std::int32_t> topics = {30, 7, 1, 12};
  Targets targets;
  for (const int count : {1, 2, 3, 4, 5, 6, 7, 6, 5, 4, 3, 2, 1}) {
    const Targets before = targets;
    targets.resize(static_cast<std::size_t>(count));
    targets = assign_uniformly(input_of(topics, targets));
    const Targets& few_members = before.size() < targets.size() ? before : targets;
    const Targets& more_members = before.size() < targets.size() ? targets : before;
    for (std::size_t member = 0; member < few_members.size(); ++member)
      EXPECT_TRUE(std::ranges::includes(few_members[member], more_members[member])) << count;
  }
}

TEST(Assignors, RangeCoPartitionsTopicsAndGivesTheRemainderToTheFirstMembers) {
  const Targets targets = assign_ranges(input_of({7, 7}, Targets(3)));
  const std::vector<std::vector<std::int32_t>> ranges = {{0, 1, 2}, {3, 4}, {5, 6}};
  for (std::size_t member = 0; member < ranges.size(); ++member)
    EXPECT_EQ(group_by_topic(targets[member]),
              (PartitionsByTopic{{topic_id(0), ranges[member]}, {topic_id(1), ranges[member]}}));
}

}  // namespace
}  // namespace braid::broker::assignor_test
