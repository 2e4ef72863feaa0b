#include "broker/coordinator/streams/sticky_assignor.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

namespace braid::broker {
namespace {

class StickyAssignment {
 public:
  StickyAssignment(std::span<const AssignableSubtopology> subtopologies, std::span<const AssignableThread> threads,
                   const TaskAssignmentConfig& config)
      : config_(config), result_(threads.size()) {
    add_threads(threads);
    for (const AssignableSubtopology& part : subtopologies) {
      for (std::int32_t partition = 0; partition < part.task_count; ++partition) {
        const auto task = tasks_.try_emplace({std::string(part.id), partition}).first;
        task->second.id = &task->first;
        (part.is_stateful ? stateful_ : stateless_).push_back(&task->second);
      }
    }
    add_history(threads);
  }

  std::vector<TasksByRole> assign() && {
    assign_active(stateful_, stateful_.size());
    assign_active(stateless_, tasks_.size());
    assign_standbys();
    return std::move(result_);
  }

 private:
  /// The lowest is the best choice: tasks, then the thread's rank in its process, so that ties spread over processes.
  using Load = std::tuple<std::size_t, std::size_t, std::size_t>;
  static std::size_t thread_of(const Load& load) { return std::get<2>(load); }

  struct Process {
    std::vector<std::string_view> rack = {};  // its values of the rack tags
    std::set<Load> loads = {};
  };
  struct Thread {
    Process* process = nullptr;
    Load load = {};
  };
  struct Task {
    const StreamsTask* id = nullptr;
    std::optional<std::size_t> previous_active = {};
    std::vector<std::size_t> warm = {};  // threads that have its state, the most recent state first
    std::vector<const Process*> holders = {};
  };

  void add_threads(std::span<const AssignableThread> threads) {
    for (const AssignableThread& thread : threads) {
      Process& process = processes_[thread.process_id];
      for (std::size_t i = process.rack.size(); i < config_.rack_tags.size(); ++i) {
        const auto tag = thread.tags->find(config_.rack_tags[i]);
        process.rack.push_back(tag == thread.tags->end() ? std::string_view() : std::string_view(tag->second));
      }
      const Load load{0, process.loads.size(), threads_.size()};
      threads_.push_back({&process, load});
      process.loads.insert(load);
      loads_.insert(load);
    }
  }

  void add_history(std::span<const AssignableThread> threads) {
    const auto add_warm = [this](const StreamsTask& id, std::size_t thread) -> Task* {
      const auto task = tasks_.find(id);
      if (task == tasks_.end()) return nullptr;
      task->second.warm.push_back(thread);
      return &task->second;
    };
    for (std::size_t thread = 0; thread < threads.size(); ++thread)
      for (const StreamsTask& id : threads[thread].previous->active)
        if (Task* const task = add_warm(id, thread)) task->previous_active = thread;
    std::multimap<std::int64_t, std::pair<const StreamsTask*, std::size_t>, std::greater<>> on_disk;
    for (std::size_t thread = 0; thread < threads.size(); ++thread) {
      for (const StreamsTask& id : threads[thread].previous->standby) add_warm(id, thread);
      for (const auto& [id, offset] : *threads[thread].offsets) on_disk.emplace(offset, std::pair(&id, thread));
    }
    for (const auto& [offset, copy] : on_disk) add_warm(*copy.first, copy.second);
  }

  std::size_t task_count(std::size_t thread) const { return std::get<0>(threads_[thread].load); }

  void give(Task& task, std::size_t index) {
    Thread& thread = threads_[index];
    (task.holders.empty() ? result_[index].active : result_[index].standby).insert(*task.id);
    task.holders.push_back(thread.process);
    loads_.erase(thread.load);
    thread.process->loads.erase(thread.load);
    ++std::get<0>(thread.load);
    loads_.insert(thread.load);
    thread.process->loads.insert(thread.load);
  }

  /// The first thread with the task's state that `accepts`, or a thread that shares the state directory with one.
  template <class Accepts>
  std::optional<std::size_t> find_warm(const Task& task, Accepts accepts) const {
    for (const std::size_t thread : task.warm) {
      if (accepts(thread)) return thread;
      if (const std::size_t sibling = thread_of(*threads_[thread].process->loads.begin()); accepts(sibling))
        return sibling;
    }
    return std::nullopt;
  }

  /// `total` also counts the active tasks that were assigned before.
  void assign_active(const std::vector<Task*>& tasks, std::size_t total) {
    const std::size_t share = total / threads_.size();
    std::size_t extras = total % threads_.size();  // threads that may still get one task more
    for (std::size_t thread = 0; thread < threads_.size(); ++thread)
      if (task_count(thread) > share) --extras;
    const auto has_room = [&](std::size_t thread) { return task_count(thread) < share + (extras > 0 ? 1 : 0); };
    const auto activate = [&](Task& task, std::size_t thread) {
      if (task_count(thread) == share) --extras;
      give(task, thread);
    };

    // In this order, a thread that has too many tasks gives up some of each subtopology.
    std::vector<Task*> by_partition = tasks;
    std::ranges::stable_sort(by_partition, {}, [](const Task* task) { return task->id->partition; });
    for (Task* const task : by_partition)
      if (task->previous_active && has_room(*task->previous_active)) activate(*task, *task->previous_active);
    for (Task* const task : by_partition) {
      if (!task->holders.empty()) continue;
      if (const auto thread = find_warm(*task, has_room)) activate(*task, *thread);
    }
    for (Task* const task : tasks)
      if (task->holders.empty()) activate(*task, thread_of(*loads_.begin()));
  }

  /// One more than the number of rack tags in which the process differs from all copies. Zero if it has a copy.
  static std::size_t diversity(const Task& task, const Process& process) {
    if (std::ranges::count(task.holders, &process) > 0) return 0;
    std::size_t score = 1;
    for (std::size_t i = 0; i < process.rack.size(); ++i)
      if (std::ranges::none_of(task.holders, [&](const Process* other) { return other->rack[i] == process.rack[i]; }))
        ++score;
    return score;
  }

  /// The least loaded thread among the processes that are most diverse.
  std::size_t best_for_standby(const Task& task) const {
    std::size_t best = 0;
    std::size_t best_score = 0;
    for (const Load& load : loads_) {
      const std::size_t score = diversity(task, *threads_[thread_of(load)].process);
      if (score > best_score) std::tie(best, best_score) = std::pair(thread_of(load), score);
      if (best_score > config_.rack_tags.size()) break;
    }
    return best;
  }

  void assign_standbys() {
    const std::size_t copies = std::min(static_cast<std::size_t>(config_.standby_count) + 1, processes_.size());
    const std::size_t total = stateless_.size() + stateful_.size() * copies;
    const std::size_t quota = (total + threads_.size() - 1) / threads_.size();
    // The standbys that can stay are placed first, so that new ones do not take their room.
    for (const bool only_warm : {true, false}) {
      for (Task* const task : stateful_) {
        while (task->holders.size() < copies) {
          const std::size_t best = best_for_standby(*task);
          const std::size_t score = diversity(*task, *threads_[best].process);
          const std::size_t limit = only_warm ? quota : task_count(best) + 1;
          const auto warm = find_warm(*task, [&](std::size_t thread) {
            return task_count(thread) < limit && diversity(*task, *threads_[thread].process) == score;
          });
          if (only_warm && !warm) break;
          give(*task, warm.value_or(best));
        }
      }
    }
  }

  const TaskAssignmentConfig& config_;
  std::vector<TasksByRole> result_;
  std::map<std::string_view, Process> processes_;
  std::vector<Thread> threads_;
  std::set<Load> loads_;
  std::map<StreamsTask, Task> tasks_;
  std::vector<Task*> stateful_;
  std::vector<Task*> stateless_;
};

}  // namespace

std::vector<TasksByRole> assign_sticky(std::span<const AssignableSubtopology> subtopologies,
                                       std::span<const AssignableThread> threads, const TaskAssignmentConfig& config) {
  if (threads.empty()) return {};
  return StickyAssignment(subtopologies, threads, config).assign();
}

}  // namespace braid::broker
