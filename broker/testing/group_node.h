#pragma once

#include <algorithm>
#include <string_view>

#include "broker/testing/test_node.h"
#include "broker/testing/test_requests.h"

namespace braid::broker {

using namespace protocol;

inline const TestNode::Settings kQuick = {{"group.initial.rebalance.delay.ms", "0"},
                                          {"offsets.topic.num.partitions", "3"}};

inline TestNode::Settings quick(TestNode::Settings more = {}) {
  more.insert(more.end(), kQuick.begin(), kQuick.end());
  return more;
}

/// A node that knows its coordinator.
class GroupNode : public TestNode {
 public:
  explicit GroupNode(const Settings& settings = kQuick, storage::LogStore* store = nullptr)
      : TestNode(settings, store) {}

  ErrorCode find_coordinator();
  void wait_until_loaded() {
    run_until([&] { return node().groups.environment().image() != nullptr; });  // the coordinator has started
    run_until(
        [&] { return std::ranges::all_of(node().groups.logs(), [](const auto& log) { return log->is_loaded(); }); });
  }
  GroupLog& log_of_g() { return *node().groups.logs()[103 % 3]; }  // "g" is 103, as Java hashes it
};

}  // namespace braid::broker
