// Members that ask for the most extreme timeouts and do anything at random: each tick ends, and time goes on.
// BRAID_SEED repeats a run; one whose tick does not end is killed by the test's timeout.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <limits>
#include <random>

#include "broker/testing/test_world.h"
#include "storage/testing/random_seed.h"

namespace braid::broker::group_timeouts_test {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kLongest{std::numeric_limits<std::int32_t>::max()};
constexpr milliseconds kMostNegative{std::numeric_limits<std::int32_t>::min()};

/// One group, of instances and of dynamic members, who have two timeouts between them.
class RandomGroup {
 public:
  explicit RandomGroup(std::uint64_t seed) : random_(seed), world_(settings()) {
    for (milliseconds& timeout : timeouts_)
      timeout = one_of(std::array{kMostNegative, milliseconds(-1), milliseconds(0), milliseconds(1),
                                  milliseconds(30'000), kLongest});
  }

  void step() {
    const JoinAnswer member = joins_.empty() ? JoinAnswer{} : somebody();
    const std::optional<std::string> instance = one_of(instances_);
    switch (below(8)) {
      case 0:
      case 1:
        return join({}, instance);
      case 2:
        return join(member.member_id, instance);
      case 3:
        return static_cast<void>(world_.sync(member, {{member.member_id, "all"}}, instance));
      case 4:
        return static_cast<void>(world_.leave({{instance ? "" : member.member_id, instance}}));
      case 5:
        return static_cast<void>(world_.heartbeat(member, instance));
      case 6:
        if (below(20) == 0) world_.restart();
        return;
      default:
        return world_.jump(one_of(std::array{milliseconds(0), milliseconds(1), milliseconds(1'000), kLongest}));
    }
  }

  /// Timers that are due at once come to an end within one moment.
  bool time_goes_on() {
    constexpr int kTicksMax = 100;
    for (int ticks = 0; ticks < kTicksMax; ++ticks) {
      const auto due = world_.machine().next_due();
      if (!due || *due > world_.time().now) return true;
      world_.jump(milliseconds(0));
    }
    return false;
  }

 private:
  GroupSettings settings() {
    GroupSettings settings;
    settings.session_timeout_min = kMostNegative;
    settings.session_timeout_max = kLongest;
    settings.initial_rebalance_delay = one_of(std::array{milliseconds(0), milliseconds(3'000), kLongest});
    return settings;
  }
  std::size_t below(std::size_t end) { return std::uniform_int_distribution<std::size_t>(0, end - 1)(random_); }
  template <class Several>
  typename Several::value_type one_of(const Several& several) {
    return several[below(several.size())];
  }
  /// Whoever was answered.
  JoinAnswer somebody() {
    const Ticket join = one_of(joins_);
    return world_.waits(join) ? JoinAnswer{} : world_.joined(join);
  }
  void join(std::string member_id, const std::optional<std::string>& instance) {
    joins_.push_back(world_.join({.id = std::move(member_id),
                                  .instance = instance,
                                  .session = one_of(timeouts_),
                                  .rebalance = one_of(timeouts_),
                                  .id_required = below(2) == 0}));
  }

  std::mt19937_64 random_;
  std::array<milliseconds, 2> timeouts_{};
  const std::array<std::optional<std::string>, 4> instances_{"a", "b", "c", std::nullopt};
  GroupWorld world_;
  std::vector<Ticket> joins_;
};

TEST(GroupTimeouts, WhateverMembersAskForEachTickEndsAndTimeGoesOn) {
  const std::uint64_t seed = storage::test_seed();
  std::fflush(stdout);  // whoever is killed has said it
  const std::uint64_t groups = storage::test_scale(2'000, 500'000);
  constexpr int kSteps = 100;
  for (std::uint64_t i = 0; i < groups; ++i) {
    RandomGroup group(seed + i);
    for (int step = 0; step < kSteps; ++step) {
      group.step();
      ASSERT_TRUE(group.time_goes_on()) << "BRAID_SEED=" << seed + i << ", step " << step;
    }
  }
}

}  // namespace
}  // namespace braid::broker::group_timeouts_test
