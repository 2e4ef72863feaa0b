#include "broker/coordinator/consumer/assignor.h"

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <queue>
#include <set>
#include <utility>

#include "broker/coordinator/consumer/limits.h"

namespace braid::broker {
namespace {

/// One run of the uniform assignor. Topics and members are indexes into the input.
class UniformAssignment {
 public:
  explicit UniformAssignment(const AssignorInput& input) : input_(input), members_(input.previous.size()) {
    for (const auto& topic : input.topics) taken_.emplace_back(static_cast<std::size_t>(topic.partition_count));
  }

  std::vector<ConsumedPartitions> run() {
    keep_previous();
    // Topics with few subscribers leave the least choice, so they go first.
    std::vector<std::size_t> order(input_.topics.size());
    std::iota(order.begin(), order.end(), std::size_t{0});
    std::ranges::stable_sort(order, {}, [this](std::size_t topic) { return input_.topics[topic].subscribers.size(); });
    for (const std::size_t topic : order) assign_remaining(topic);
    while (balance()) {
    }

    std::vector<ConsumedPartitions> result(members_.size());
    for (std::size_t member = 0; member < members_.size(); ++member)
      for (const auto& [topic, partitions] : members_[member].partitions)
        for (const std::int32_t partition : partitions) result[member].insert({input_.topics[topic].id, partition});
    return result;
  }

 private:
  struct Member {
    std::map<std::size_t, std::vector<std::int32_t>> partitions;  // by topic
    std::size_t count = 0;
  };
  using Load = std::pair<std::size_t, std::size_t>;  // a number of partitions, and the member that has them
  struct Move {
    std::size_t topic = 0;
    std::size_t receiver = 0;
  };

  Load load_of(std::size_t member) const { return {members_[member].count, member}; }
  bool subscribes(std::size_t member, std::size_t topic) const {
    return std::ranges::binary_search(input_.topics[topic].subscribers, member);
  }
  bool is_free(std::size_t topic, std::int32_t partition) const {
    const auto index = static_cast<std::size_t>(partition);
    return index < taken_[topic].size() && !taken_[topic][index];
  }
  void give(std::size_t member, std::size_t topic, std::int32_t partition) {
    taken_[topic][static_cast<std::size_t>(partition)] = true;
    members_[member].partitions[topic].push_back(partition);
    ++members_[member].count;
  }
  std::int32_t take(std::size_t member, std::size_t topic) {
    std::vector<std::int32_t>& partitions = members_[member].partitions[topic];
    const std::int32_t partition = partitions.back();
    partitions.pop_back();
    if (partitions.empty()) members_[member].partitions.erase(topic);
    --members_[member].count;
    return partition;
  }

  void keep_previous() {
    std::map<protocol::Uuid, std::size_t> topics;
    for (std::size_t topic = 0; topic < input_.topics.size(); ++topic) topics[input_.topics[topic].id] = topic;
    for (std::size_t member = 0; member < members_.size(); ++member) {
      for (const ConsumedPartition& partition : input_.previous[member]) {
        const auto topic = topics.find(partition.topic);
        if (topic != topics.end() && subscribes(member, topic->second) && is_free(topic->second, partition.index))
          give(member, topic->second, partition.index);
      }
    }
  }

  void assign_remaining(std::size_t topic) {
    std::priority_queue<Load, std::vector<Load>, std::greater<>> least_loaded;
    for (std::int32_t partition = 0; partition < input_.topics[topic].partition_count; ++partition) {
      if (!is_free(topic, partition)) continue;
      if (least_loaded.empty())
        for (const std::size_t member : input_.topics[topic].subscribers) least_loaded.push(load_of(member));
      const std::size_t member = least_loaded.top().second;
      least_loaded.pop();
      give(member, topic, partition);
      least_loaded.push(load_of(member));
    }
  }

  /// Moves partitions from the most to the least loaded members. Returns true if any moved: that can enable a move
  /// from a member that had none to make earlier.
  bool balance() {
    std::set<Load> loads;
    for (std::size_t member = 0; member < members_.size(); ++member) loads.insert(load_of(member));
    bool moved = false;
    while (!loads.empty() && steps_ < kBalanceStepsMax) {
      const std::size_t donor = loads.rbegin()->second;
      loads.erase(load_of(donor));
      const std::optional<Move> move = find_move(donor, loads);
      if (!move) continue;
      loads.erase(load_of(move->receiver));
      give(move->receiver, move->topic, take(donor, move->topic));
      loads.insert({load_of(donor), load_of(move->receiver)});
      moved = true;
    }
    return moved;
  }

  /// The search starts behind the topic of the last move, so that a new member gets a share of every topic.
  std::optional<Move> find_move(std::size_t donor, const std::set<Load>& loads) {
    const auto& topics = members_[donor].partitions;
    for (const auto& [count, receiver] : loads) {
      if (count + 1 >= members_[donor].count) break;
      auto topic = topics.upper_bound(last_topic_);
      for (std::size_t tried = 0; tried < topics.size(); ++tried, ++topic) {
        ++steps_;
        if (topic == topics.end()) topic = topics.begin();
        if (!subscribes(receiver, topic->first)) continue;
        last_topic_ = topic->first;
        return Move{topic->first, receiver};
      }
    }
    return std::nullopt;
  }

  const AssignorInput& input_;
  std::vector<Member> members_;
  std::vector<std::vector<bool>> taken_;  // by topic and partition
  std::size_t last_topic_ = 0;
  std::int64_t steps_ = 0;
};

}  // namespace

std::vector<ConsumedPartitions> assign_uniformly(const AssignorInput& input) { return UniformAssignment(input).run(); }

std::vector<ConsumedPartitions> assign_ranges(const AssignorInput& input) {
  std::vector<ConsumedPartitions> result(input.previous.size());
  for (const AssignorInput::Topic& topic : input.topics) {
    auto members_left = static_cast<std::int32_t>(topic.subscribers.size());
    std::int32_t next = 0;
    for (const std::size_t member : topic.subscribers) {
      const std::int32_t end = next + (topic.partition_count - next + members_left - 1) / members_left;
      for (; next < end; ++next) result[member].insert({topic.id, next});
      --members_left;
    }
  }
  return result;
}

std::optional<Assignor> find_assignor(std::string_view configured) {
  if (configured == "uniform" || configured == "org.apache.kafka.coordinator.group.assignor.UniformAssignor")
    return kUniformAssignor;
  if (configured == "range" || configured == "org.apache.kafka.coordinator.group.assignor.RangeAssignor")
    return kRangeAssignor;
  return std::nullopt;
}

}  // namespace braid::broker
