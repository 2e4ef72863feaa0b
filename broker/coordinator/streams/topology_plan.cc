#include "broker/coordinator/streams/topology_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <set>
#include <string_view>
#include <utility>

#include "broker/coordinator/membership/group_epochs.h"
#include "broker/coordinator/streams/limits.h"

namespace braid::broker {
namespace {

std::string summarize_topics(const std::set<std::string_view>& names) {
  std::string text;
  std::size_t count = 0;
  for (const std::string_view name : names) {
    if (count == kTopicsInStatusMax) return fmt::format("{} and {} more", text, names.size() - count);
    text.append(count++ == 0 ? "" : ", ").append(name);
  }
  return text;
}

/// Each step returns false once the plan has a defect or an obstacle.
class TopologyPlanner {
 public:
  TopologyPlanner(const StreamsTopology& topology, const GroupEnvironment& environment) : topology_(topology) {
    const std::set<std::string_view> names = topology.topics();
    for (const std::string_view name : names)
      if (const auto topic = environment.find_topic(name)) existing_[name] = topic->partition_count;
    plan_.metadata_hash = topics_hash(names, environment);
  }

  TopologyPlan plan() && {
    if (find_sources() && size_repartition_topics() && copartition() && count_tasks()) check_internal_topics();
    return std::move(plan_);
  }

 private:
  using Counts = std::map<std::string_view, std::int32_t>;

  /// Zero for a topic that is not listed.
  static std::int32_t count_in(const Counts& counts, std::string_view topic) {
    const auto found = counts.find(topic);
    return found == counts.end() ? 0 : found->second;
  }

  std::int32_t partition_count(std::string_view topic) const {
    return existing_.contains(topic) ? existing_.at(topic) : count_in(derived_, topic);
  }

  bool obstructed(StreamsStatusCode code, std::string detail) {
    plan_.obstacle = StreamsStatus{code, std::move(detail)};
    return false;
  }

  bool invalid(std::string defect) {
    plan_.defect = std::move(defect);
    return false;
  }

  bool find_sources() {
    std::set<std::string_view> missing;
    for (const Subtopology& part : topology_.subtopologies)
      for (const std::string& name : part.sources)
        if (!existing_.contains(name)) missing.insert(name);
    return missing.empty() || obstructed(StreamsStatusCode::kMissingSourceTopics,
                                         fmt::format("Source topics are missing: {}.", summarize_topics(missing)));
  }

  std::int32_t widest_known_input(const Subtopology& part) const {
    std::int32_t count = 0;
    for (const std::string& name : part.sources) count = std::max(count, existing_.at(name));
    for (const auto& topic : part.repartition_sources) count = std::max(count, count_in(derived_, topic.name));
    return count;
  }

  /// A repartition topic gets the partition count of the first subtopology that writes it.
  bool size_repartition_topics() {
    std::multimap<std::string_view, const Subtopology*> readers;
    std::deque<const Subtopology*> queue;
    for (const Subtopology& part : topology_.subtopologies) {
      queue.push_back(&part);
      for (const StreamsInternalTopic& topic : part.repartition_sources) {
        readers.emplace(topic.name, &part);
        if (topic.partition_count > 0) fixed_[topic.name] = topic.partition_count;
      }
    }
    derived_ = fixed_;
    for (std::set<const Subtopology*> done; !queue.empty(); queue.pop_front()) {
      const Subtopology* const part = queue.front();
      const std::int32_t count = done.contains(part) ? 0 : widest_known_input(*part);
      if (count == 0) continue;
      done.insert(part);
      for (const std::string& sink : part->repartition_sinks) {
        if (!derived_.try_emplace(sink, count).second) continue;
        for (auto [reader, end] = readers.equal_range(sink); reader != end; ++reader) queue.push_back(reader->second);
      }
    }
    for (const auto& [name, reader] : readers)
      if (!derived_.contains(name)) return invalid(fmt::format("No source topic leads to the topic {}.", name));
    return true;
  }

  bool copartition() {
    for (const Subtopology& part : topology_.subtopologies)
      for (const CopartitionGroup& group : part.copartition_groups)
        if (!copartition(part, group)) return false;
    return true;
  }

  /// Source topics and repartition topics of a fixed size must agree. The other repartition topics follow them.
  bool copartition(const Subtopology& part, const CopartitionGroup& group) {
    Counts rigid;
    std::vector<std::string_view> flexible;
    for (const std::int16_t index : group.sources) {
      const std::string& name = part.sources[static_cast<std::size_t>(index)];
      rigid[name] = partition_count(name);
    }
    for (const std::int16_t index : group.repartition_sources) {
      const std::string& name = part.repartition_sources[static_cast<std::size_t>(index)].name;
      if (fixed_.contains(name)) {
        rigid[name] = partition_count(name);
      } else {
        flexible.emplace_back(name);
      }
    }
    const auto odd = std::ranges::adjacent_find(rigid, std::not_equal_to(), &Counts::value_type::second);
    if (odd != rigid.end()) {
      return obstructed(StreamsStatusCode::kIncorrectlyPartitionedTopics,
                        fmt::format("The topics {} and {} must be copartitioned, but have {} and {} partitions.",
                                    odd->first, std::next(odd)->first, odd->second, std::next(odd)->second));
    }
    std::int32_t count = rigid.empty() ? 0 : rigid.begin()->second;
    if (rigid.empty())
      for (const std::string_view name : flexible) count = std::max(count, partition_count(name));
    for (const std::string_view name : flexible) derived_[name] = count;
    return true;
  }

  /// Also sizes the changelog topics, which have a partition per task.
  bool count_tasks() {
    std::size_t total = 0;
    for (const Subtopology& part : topology_.subtopologies) {
      std::int32_t count = 0;
      for (const std::string_view name : part.inputs()) count = std::max(count, partition_count(name));
      plan_.task_counts[part.id] = count;
      total += static_cast<std::size_t>(count);
      for (const auto& topic : part.changelogs) derived_[topic.name] = std::max(count_in(derived_, topic.name), count);
    }
    return total <= kStreamsTasksMax ||
           invalid(fmt::format("The topology has {} tasks, and the limit is {}.", total, kStreamsTasksMax));
  }

  bool check_internal_topics() {
    std::set<std::string_view> names;
    std::vector<StreamsInternalTopic> missing;
    for (const Subtopology& part : topology_.subtopologies) {
      for (const auto* const topics : {&part.repartition_sources, &part.changelogs}) {
        for (const StreamsInternalTopic& topic : *topics) {
          const std::int32_t count = derived_.at(topic.name);
          if (partition_count(topic.name) != count) {
            return obstructed(StreamsStatusCode::kIncorrectlyPartitionedTopics,
                              fmt::format("The internal topic {} has {} partitions, but needs {}.", topic.name,
                                          partition_count(topic.name), count));
          }
          if (!existing_.contains(topic.name) && names.insert(topic.name).second)
            missing.emplace_back(topic).partition_count = count;
        }
      }
    }
    plan_.missing_topics = std::move(missing);
    return names.empty() || obstructed(StreamsStatusCode::kMissingInternalTopics,
                                       fmt::format("Internal topics are missing: {}.", summarize_topics(names)));
  }

  const StreamsTopology& topology_;
  TopologyPlan plan_;
  Counts existing_;
  Counts fixed_;    // repartition topics whose size the application chose
  Counts derived_;  // what each internal topic needs
};

}  // namespace

TopologyPlan plan_topology(const StreamsTopology& topology, const GroupEnvironment& environment) {
  return TopologyPlanner(topology, environment).plan();
}

}  // namespace braid::broker
