// Copies groups while the source, the local clients and the faults change at random, and checks what each round and
// each expiry may do.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <random>

#include "broker/testing/scripted_groups.h"
#include "storage/testing/random_seed.h"

namespace braid::broker::group_simulation_test {
namespace {

using protocol::ErrorCode;
using Place = std::pair<std::string, GroupPartition>;  // with its group

constexpr std::array kTopics = {"t", "u", "view"};
constexpr std::array kGroups = {"a", "b", "share-a", "share-b"};
constexpr std::int32_t kPartitions = 2;

class Simulation : private GroupCopyWorld {
 public:
  explicit Simulation(std::uint64_t seed) : random_(seed) {
    add_topic("t", kPartitions);
    add_topic("u", kPartitions);
    add_topic("view", kPartitions, "t");
    write_fails = [this] { return has_faults_ && below(8) == 0; };
  }

  /// Returns whether the copy is complete once the faults have ended.
  bool run() {
    for (int i = 0; i < 120 && !testing::Test::HasFailure(); ++i) {
      change_source();
      if (below(3) == 0) change_faults();
      if (below(12) == 0) commit_here();
      if (below(10) == 0) restart();
      if (below(10) == 0) expire();
      if (below(2) == 0) checked_round();
      if (i > 60 && below(10) == 0) try_promote("t");
    }
    has_faults_ = false;
    change_faults();
    for (int i = 0; i < 4; ++i) checked_round();
    expect_copied("u");
    for (const auto& [place, at] : snapshot())
      EXPECT_TRUE(place.second.first != "u" || is_own(place) || is_on_source(place)) << place.first;
    for (int i = 0; i < 4; ++i) check_rewind();
    return rounds.is_complete();
  }

 private:
  std::size_t below(std::size_t count) { return random_() % count; }
  Place any_place() {
    return {kGroups[below(kGroups.size())], {kTopics[below(kTopics.size())], static_cast<int>(below(kPartitions))}};
  }
  static bool is_share(const std::string& id) { return id.starts_with("share"); }
  /// A client takes over a share group's whole topic.
  static Place unit_of(Place place) {
    if (is_share(place.first)) place.second.second = 0;
    return place;
  }
  bool is_own(const Place& place) const { return own_.contains(unit_of(place)); }
  bool is_on_source(const Place& place) const {
    const auto found = source.find(place.first);
    return found != source.end() && std::ranges::any_of(found->second.offsets, [&](const auto& entry) {
             return unit_of({place.first, entry.first}) == unit_of(place);
           });
  }
  std::map<Place, std::int64_t> snapshot() {
    std::map<Place, std::int64_t> all;
    for (const char* id : kGroups)
      for (const auto& [partition, ours] : group(id).offsets) all[{id, partition}] = ours.offset;
    return all;
  }

  void change_source() {
    const auto [id, partition] = any_place();
    source[id].is_share = is_share(id);
    source[id].offsets[partition] = is_share(id) && below(4) == 0 ? -1 : static_cast<std::int64_t>(below(120));
    if (below(6) == 0) source[id].offsets.erase(partition);
    if (below(12) == 0) source.erase(id);
  }

  void change_faults() {
    const auto happens = [this] { return has_faults_ && below(7) == 0; };
    for (auto& entry : source) {
      ScriptedGroup& each = entry.second;
      each = {each.is_share, each.offsets, !happens()};
      const ErrorCode code = below(2) == 0 ? ErrorCode::kNotCoordinator : ErrorCode::kGroupAuthorizationFailed;
      if (happens()) each.failure = client::require_no_error("fetch", code).error();
      if (happens()) each.errors[any_place().second] = ErrorCode::kUnstableOffsetCommit;
    }
    for (auto& entry : topics) entry.second.is_hidden = happens();
  }

  void commit_here() {
    const Place place = any_place();
    commit_at(place, static_cast<std::int64_t>(below(100)));
  }

  void commit_at(const Place& place, std::int64_t at) {
    const auto& [topic, index] = place.second;
    if (is_share(place.first)) {
      set_starts(place.first, {{place.second, at}});
    } else {
      ASSERT_EQ(local.commit({place.first, {}, std::nullopt, false, {{topic, index, at, -1, ""}}}), ErrorCode::kNone);
    }
    own_.insert(unit_of(place));
  }

  void expire() {
    const auto before = snapshot();
    local.jump(kRetention / 2);
    local.expire();
    const auto after = snapshot();
    for (const auto& [place, at] : before) {
      if (after.contains(place) || own_.erase(place) > 0) continue;
      EXPECT_FALSE(is_mirrored(place.second.first)) << "a mirrored offset expired";
      EXPECT_GE(local.time().now - promoted_at_, kRetention);
    }
  }

  /// Once the mirror has seen the source's offset, neither a round nor a restart may undo a rewind.
  void check_rewind() {
    const Place place = any_place();
    const auto& [topic, index] = place.second;
    if (!is_mirrored(topic) || offset(place.first, topic, index) <= 0) return;
    commit_at(place, 0);
    restart();
    checked_round();
    EXPECT_EQ(offset(place.first, topic, index), 0) << "a rewind was undone";
  }

  void checked_round() {
    const auto before = snapshot();
    round(true);
    const auto after = snapshot();
    for (const auto& [place, at] : before) {
      const bool has_changed = !after.contains(place) || after.at(place) != at;
      if (!has_changed) continue;
      // A later call on the group completes an interrupted one, whose offsets the snapshot did not show.
      EXPECT_TRUE(is_mirrored(place.second.first) || at < 0) << "a promoted topic changed";
      if (after.contains(place) && !is_share(place.first)) own_.erase(place);
      if (after.contains(place) || at < 0) continue;
      EXPECT_FALSE(is_own(place)) << "a local commit was deleted";
      EXPECT_FALSE(is_on_source(place)) << "an offset of the source was deleted";
    }
  }

  /// Each group is copied, or has progress of its own, or is named. A hidden group or topic cannot be known.
  void expect_copied(const std::string& stored) {
    for (const auto& [id, theirs] : source) {
      if (!theirs.is_listed || status(id).state() == MirrorGroupState::kFailed) continue;
      for (const auto& [partition, at] : theirs.offsets) {
        const ScriptedTopic& topic = topics.at(partition.first);
        if (topic.stored_name != stored || topic.is_hidden) continue;
        for (std::int32_t index = 0; theirs.is_share && index < kPartitions; ++index)
          EXPECT_GE(offset(id, partition.first, index), 0) << "share.auto.offset.reset could skip jobs";
        if (is_own({id, partition})) continue;
        EXPECT_EQ(offset(id, partition.first, partition.second), std::clamp<std::int64_t>(at, 0, topic.end)) << id;
      }
    }
  }

  void try_promote(const std::string& topic) {
    checked_round();
    if (!is_mirrored(topic) || !rounds.is_complete() || rounds.topic_errors().contains(topic)) return;
    expect_copied(topic);
    promote(topic);
    promoted_at_ = local.time().now;
  }

  std::mt19937_64 random_;
  bool has_faults_ = true;
  std::set<Place> own_;
  protocol::Instant promoted_at_ = {};
};

TEST(GroupCopySimulation, NothingIsLostOrSkippedUnderFaults) {
  // The short form always does the same runs, so that it cannot fail by chance. The long form looks for new ones.
  const bool is_random = std::getenv("BRAID_SEED") != nullptr || std::getenv("BRAID_FULL") != nullptr;
  const std::uint64_t first = is_random ? storage::test_seed() : 1;
  for (std::uint64_t seed = first; seed - first < storage::test_scale(10, 500) && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    EXPECT_TRUE(Simulation(seed).run());
  }
}

}  // namespace
}  // namespace braid::broker::group_simulation_test
