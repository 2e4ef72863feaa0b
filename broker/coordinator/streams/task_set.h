#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <type_traits>
#include <vector>

#include "protocol/base/arena.h"

namespace braid::broker {

/// One partition of all the input topics of a subtopology.
struct StreamsTask {
  std::string subtopology;
  std::int32_t partition = 0;

  auto operator<=>(const StreamsTask&) const = default;
};

using TaskSet = std::set<StreamsTask>;
/// Tasks with the member epoch in which each was assigned.
using TaskEpochs = std::map<StreamsTask, std::int32_t>;
/// For each task, the sum of the offsets of its changelogs.
using TaskOffsets = std::map<StreamsTask, std::int64_t>;

/// An active task processes records. A standby task only keeps a copy of the state. The protocol's third role, warm-up,
/// is never assigned, as in Kafka 4.4.
struct TasksByRole {
  TaskSet active = {};
  TaskSet standby = {};

  bool operator==(const TasksByRole&) const = default;
};

// NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): the argument is an element of a set
inline const StreamsTask& task_of(const StreamsTask& task) { return task; }
inline const StreamsTask& task_of(const TaskEpochs::value_type& entry) { return entry.first; }

/// Reads the task lists of a request or a record.
template <class TaskIds>
TaskSet decode_tasks(std::span<const TaskIds> lists) {
  TaskSet tasks;
  for (const TaskIds& list : lists)
    for (const std::int32_t partition : list.partitions) tasks.insert({std::string(list.subtopology_id), partition});
  return tasks;
}

/// The arena's copies of what `convert` returns for each element. Empty if the arena is exhausted.
template <class Range, class Convert>
auto arena_transform(protocol::Arena& arena, const Range& range, Convert convert) {
  using Element = decltype(convert(*range.begin()));
  const std::span<Element> elements = arena.array<Element>(range.size());
  if (elements.size() == range.size()) std::transform(range.begin(), range.end(), elements.begin(), convert);
  return std::span<const Element>(elements);
}

/// Writes a TaskSet or TaskEpochs as the task lists of a response or a record, entirely into the arena.
template <class TaskIds, class Tasks>
std::span<const TaskIds> encode_tasks(protocol::Arena& arena, const Tasks& tasks) {
  std::vector<std::vector<typename Tasks::const_iterator>> runs;
  for (auto each = tasks.begin(); each != tasks.end(); ++each) {
    if (runs.empty() || task_of(*runs.back().front()).subtopology != task_of(*each).subtopology) runs.emplace_back();
    runs.back().push_back(each);
  }
  return arena_transform(arena, runs, [&arena](const auto& run) {
    TaskIds list;
    list.subtopology_id = arena.copy(task_of(*run.front()).subtopology);
    list.partitions = arena_transform(arena, run, [](auto each) { return task_of(*each).partition; });
    if constexpr (requires { list.assignment_epochs; } && std::is_same_v<Tasks, TaskEpochs>)
      list.assignment_epochs = arena_transform(arena, run, [](auto each) { return each->second; });
    return list;
  });
}

}  // namespace braid::broker
