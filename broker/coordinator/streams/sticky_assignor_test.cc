#include "broker/coordinator/streams/sticky_assignor.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

namespace braid::broker::sticky_assignor_test {
namespace {

struct Thread {
  std::string process;
  StreamsKeyValues tags = {};
  TasksByRole tasks = {};
  TaskOffsets offsets = {};
};

/// Returns the number of active tasks that a thread lost.
std::size_t reassign(std::vector<Thread>& threads, const std::vector<AssignableSubtopology>& parts,
                     const TaskAssignmentConfig& config = {}) {
  std::vector<AssignableThread> input;
  input.reserve(threads.size());
  for (const Thread& thread : threads) input.push_back({thread.process, &thread.tags, &thread.tasks, &thread.offsets});
  const std::vector<TasksByRole> result = assign_sticky(parts, input, config);
  std::size_t moved = 0;
  for (std::size_t i = 0; i < threads.size(); ++i) {
    for (const StreamsTask& task : threads[i].tasks.active) moved += result[i].active.contains(task) ? 0U : 1U;
    threads[i].tasks = result[i];
  }
  return moved;
}

TEST(StickyAssignor, MovesOnlyWhatANewThreadNeeds) {
  std::vector<Thread> threads = {{"a"}, {"b"}};
  const std::vector<AssignableSubtopology> parts = {{"0", 6, false}, {"1", 6, true}};
  reassign(threads, parts);
  threads.push_back({"c"});
  EXPECT_EQ(reassign(threads, parts), 4U);
  EXPECT_EQ(threads[2].tasks.active, (TaskSet{{"0", 4}, {"0", 5}, {"1", 4}, {"1", 5}}));
}

TEST(StickyAssignor, PrefersProcessesThatHaveTheState) {
  std::vector<Thread> threads = {{"a"}, {"b"}, {"c"}, {"c"}};
  threads[0].tasks.standby = {{"0", 3}};
  threads[1].offsets = {{{"0", 0}, 5}};
  threads[2].offsets = {{{"0", 0}, 9}, {{"0", 1}, 9}};
  reassign(threads, {{"0", 4, true}});
  const std::vector<std::int32_t> expected = {3, 2, 0, 1};
  for (std::size_t i = 0; i < threads.size(); ++i) EXPECT_EQ(threads[i].tasks.active, (TaskSet{{"0", expected[i]}}));
}

TEST(StickyAssignor, PutsStandbysInAnotherRack) {
  std::vector<Thread> threads = {
      {"a", {{"zone", "east"}}}, {"b", {{"zone", "east"}}}, {"c", {{"zone", "east"}}}, {"d", {{"zone", "west"}}}};
  reassign(threads, {{"0", 4, true}}, {1, {"zone"}});
  EXPECT_EQ(threads[3].tasks.active.size(), 1U);
  EXPECT_EQ(threads[3].tasks.standby.size(), 3U);
}

TEST(StickyAssignor, IsCompleteBalancedAndStableAsThreadsComeAndGo) {
  for (unsigned seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto below = [&](std::size_t limit) { return static_cast<std::int32_t>(random() % limit); };
    const std::vector<AssignableSubtopology> parts = {{"0", 1 + below(12), false}, {"1", 1 + below(12), true}};
    const TaskAssignmentConfig config{below(3)};
    std::vector<Thread> threads;
    for (int round = 0; round < 12; ++round) {
      if (threads.size() > 1 && below(3) == 0) threads.erase(threads.begin() + below(threads.size()));
      threads.push_back({std::to_string(below(4))});
      reassign(threads, parts, config);
      EXPECT_EQ(reassign(threads, parts, config), 0U);

      std::map<StreamsTask, std::multiset<std::string>> copies;
      std::set<std::string> processes;
      std::multiset<StreamsTask> active;
      std::set<std::size_t> loads;
      for (const Thread& thread : threads) {
        processes.insert(thread.process);
        loads.insert(thread.tasks.active.size());
        active.insert(thread.tasks.active.begin(), thread.tasks.active.end());
        for (const TaskSet& tasks : {thread.tasks.active, thread.tasks.standby})
          for (const StreamsTask& task : tasks) copies[task].insert(thread.process);
      }
      EXPECT_LE(*loads.rbegin() - *loads.begin(), 1U);
      EXPECT_EQ(std::ssize(copies), parts[0].task_count + parts[1].task_count);
      const std::size_t wanted = std::min(processes.size(), static_cast<std::size_t>(config.standby_count) + 1);
      for (const auto& [task, holders] : copies) {
        EXPECT_EQ(active.count(task), 1U);
        EXPECT_EQ(holders.size(), task.subtopology == "1" ? wanted : 1U);
        EXPECT_EQ(std::ranges::adjacent_find(holders), holders.end()) << "two copies in one process";
      }
    }
  }
}

}  // namespace
}  // namespace braid::broker::sticky_assignor_test
