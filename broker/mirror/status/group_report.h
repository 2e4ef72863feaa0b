#pragma once

#include <array>
#include <boost/json/object.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/partition/mirror_state.h"

namespace braid::broker {

/// The groups that a report lists one by one. The broker's log names every group that has an error.
inline constexpr std::size_t kMirrorGroupsListedMax = 100;

/// In the order in which groups are listed. The numbers are sent to other brokers.
enum class MirrorGroupState : std::uint8_t { kWaiting, kFailed, kMoved, kCopied };
inline constexpr std::array<std::string_view, 4> kMirrorGroupStateNames = {"waiting", "failed", "moved", "copied"};

/// What the last round did with one group of the source.
struct MirrorGroupReport {
  std::string id = {};
  std::string type = {};          // as the source lists it; empty if it does not
  std::int64_t offset_count = 0;  // on the source, in topics that are being mirrored
  bool has_moved = false;         // it has members here
  MirrorError error = {};

  MirrorGroupState state() const;
};

/// The state of the groups that one broker copies, or several. Its size is bounded.
struct MirrorGroupsReport {
  std::vector<MirrorGroupReport> listed = {};  // the first ones by state and id
  std::array<std::int64_t, kMirrorGroupStateNames.size()> counts = {};
  /// It changes while the broker whose refresh is oldest gets further, and stands still while rounds fail alike.
  std::int64_t progress = 0;
  std::int64_t refresh_age_ms = 0;  // as in MirrorReport, but of the groups alone
  std::string notice = {};          // what is not copied, apart from the errors of single groups

  std::int64_t count(MirrorGroupState state) const { return counts[static_cast<std::size_t>(state)]; }
  std::int64_t total() const;
  /// Counts a group, and lists it if it is among the first.
  void add(const MirrorGroupReport& group);
  void merge(const MirrorGroupsReport& other);
};

/// As `braid mirror status` shows them.
boost::json::object mirror_group_json(const MirrorGroupReport& group);
boost::json::object mirror_group_counts_json(const MirrorGroupsReport& groups);

}  // namespace braid::broker
