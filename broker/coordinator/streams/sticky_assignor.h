#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/streams/task_set.h"
#include "broker/coordinator/streams/topology.h"

namespace braid::broker {

inline constexpr std::string_view kStickyAssignorName = "sticky";

/// The configuration that an assignment depends on.
struct TaskAssignmentConfig {
  std::int32_t standby_count = 0;
  std::vector<std::string> rack_tags = {};  // client tags whose values should differ between the copies of a task

  bool operator==(const TaskAssignmentConfig&) const = default;
};

struct AssignableSubtopology {
  std::string_view id;
  std::int32_t task_count = 0;
  bool is_stateful = false;
};

/// A stream thread. The threads of a process share its state directory. The pointers are never null.
struct AssignableThread {
  std::string_view process_id;
  const StreamsKeyValues* tags = nullptr;
  const TasksByRole* previous = nullptr;
  const TaskOffsets* offsets = nullptr;  // of the state that it has on disk
};

/// Returns the tasks of each thread, in their order. The result depends only on the arguments.
///
/// - The threads' numbers of active tasks differ by at most one, and so do their numbers of stateful active tasks.
/// - Within that balance, a task stays where it is, or else moves to a process that has its state.
/// - Stateful tasks get standbys, as many as configured but at most one copy per process.
std::vector<TasksByRole> assign_sticky(std::span<const AssignableSubtopology> subtopologies,
                                       std::span<const AssignableThread> threads, const TaskAssignmentConfig& config);

}  // namespace braid::broker
