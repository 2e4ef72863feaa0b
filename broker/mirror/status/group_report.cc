#include "broker/mirror/status/group_report.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "broker/mirror/status/causes.h"
#include "broker/mirror/status/mirror_report.h"

namespace braid::broker {
namespace {

void list_group_in_order(const MirrorGroupReport& group, std::vector<MirrorGroupReport>& listed) {
  const auto rank = [](const MirrorGroupReport& each) { return std::pair(each.state(), std::string_view(each.id)); };
  const auto place = std::ranges::lower_bound(listed, rank(group), {}, rank);
  if (std::cmp_greater_equal(place - listed.begin(), kMirrorGroupsListedMax)) return;
  listed.insert(place, group);
  if (listed.size() > kMirrorGroupsListedMax) listed.pop_back();
}

}  // namespace

MirrorGroupState MirrorGroupReport::state() const {
  if (!error.empty()) return is_transient(error) ? MirrorGroupState::kWaiting : MirrorGroupState::kFailed;
  return has_moved ? MirrorGroupState::kMoved : MirrorGroupState::kCopied;
}

std::int64_t MirrorGroupsReport::total() const {
  return std::accumulate(counts.begin(), counts.end(), std::int64_t{0});
}

void MirrorGroupsReport::add(const MirrorGroupReport& group) {
  ++counts[static_cast<std::size_t>(group.state())];
  list_group_in_order(group, listed);
}

void MirrorGroupsReport::merge(const MirrorGroupsReport& other) {
  for (const MirrorGroupReport& group : other.listed) list_group_in_order(group, listed);
  for (std::size_t i = 0; i < counts.size(); ++i) counts[i] += other.counts[i];
  if (other.refresh_age_ms > refresh_age_ms) progress = 0;
  if (other.refresh_age_ms >= refresh_age_ms) progress += other.progress;
  refresh_age_ms = std::max(refresh_age_ms, other.refresh_age_ms);
  if (notice.empty()) notice = other.notice;
}

boost::json::object mirror_group_json(const MirrorGroupReport& group) {
  boost::json::object row;
  row["group"] = group.id;
  row["type"] = nullptr;
  if (!group.type.empty()) row["type"] = group.type;
  row["state"] = kMirrorGroupStateNames[static_cast<std::size_t>(group.state())];
  row["offsets"] = group.offset_count;
  row["error"] = mirror_error_json(group.error);
  return row;
}

boost::json::object mirror_group_counts_json(const MirrorGroupsReport& groups) {
  boost::json::object counts;
  counts["total"] = groups.total();
  for (std::size_t i = 0; i < groups.counts.size(); ++i) counts[kMirrorGroupStateNames[i]] = groups.counts[i];
  return counts;
}

}  // namespace braid::broker
