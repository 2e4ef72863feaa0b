#include "broker/mirror/groups/group_rounds.h"

#include <algorithm>
#include <utility>

#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"

namespace braid::broker {
namespace {

/// The groups that may have a configuration on the source, or had one.
std::set<std::string> config_candidates(const GroupListing& listing, const LocalCopies& copies) {
  if (!listing.has_configs) return {};
  std::set<std::string> ids = listing.configured.value_or(std::set<std::string>());
  ids.insert(copies.configured.begin(), copies.configured.end());
  for (const auto& [id, listed] : listing.groups)
    if (!listing.configured || listed.type == "share") ids.insert(id);
  return ids;
}

}  // namespace

void GroupRounds::begin(bool is_refresh, const GroupListing& listing, const LocalCopies& copies) {
  round_ = {};
  round_.error = listing.error;
  report_.notice = listing.notice;
  const std::set<std::string> candidates = config_candidates(listing, copies);
  const std::set<std::string> chosen = choose_configs(is_refresh, candidates);
  std::set<std::string> ids = candidates;
  for (const auto& entry : listing.groups) ids.insert(entry.first);
  for (const auto& entry : copies.unlisted) ids.insert(entry.first);
  std::erase_if(groups_, [&](const auto& entry) { return !ids.contains(entry.first); });

  std::multimap<std::int32_t, GroupQuery> by_broker;
  for (const std::string& id : ids) {
    Group& group = groups_[id];
    const auto listed = listing.groups.find(id);
    const auto copied = copies.unlisted.find(id);
    const bool is_listed = listed != listing.groups.end();
    const bool is_copied = copied != copies.unlisted.end();
    if (!is_listed && !is_copied) group = {.report = {.error = group.report.error}, .config_error = group.config_error};
    if (!candidates.contains(id)) group.config_error = {};
    group.report.id = id;
    group.report.type = is_listed ? listed->second.type : "";
    group.has_use_for_config = group.report.type != "classic" || listing.configured || copies.configured.contains(id);
    GroupQuery query{id, is_listed ? group.report.type == "share" : is_copied && copied->second, is_listed || is_copied,
                     chosen.contains(id)};
    if (query.reads_offsets || query.reads_config)
      by_broker.emplace(is_listed ? listed->second.broker : -1, std::move(query));
  }
  for (auto& entry : by_broker) round_.queries.push_back(std::move(entry.second));
}

std::set<std::string> GroupRounds::choose_configs(bool is_refresh, const std::set<std::string>& candidates) {
  if (is_refresh || candidates.size() <= kMirrorGroupConfigsPerRound) return candidates;
  std::set<std::string> chosen;
  for (auto next = candidates.upper_bound(last_config_); chosen.size() < kMirrorGroupConfigsPerRound; ++next) {
    if (next == candidates.end()) next = candidates.begin();
    last_config_ = *chosen.insert(*next).first;
  }
  return chosen;
}

std::vector<GroupQuery> GroupRounds::next_step() {
  std::vector<GroupQuery> step;
  while (round_.taken < round_.queries.size() && step.size() < kMirrorGroupsPerStep)
    step.push_back(std::move(round_.queries[round_.taken++]));
  return step;
}

void GroupRounds::offsets_done(const std::string& id, GroupPlan plan, const MirrorError& error) {
  Group& group = groups_.at(id);
  group.offsets_error = is_transient(error) || plan.error.empty() ? error : plan.error;
  group.topic_error = plan.topic_errors.empty() ? MirrorError() : plan.topic_errors.begin()->second;
  group.report.offset_count = plan.offset_count;
  group.report.has_moved = plan.has_moved;
  if (!is_transient(error)) group.memory = std::move(plan.memory);
  round_.topic_errors.merge(plan.topic_errors);
  count(group.offsets_error);
}

void GroupRounds::config_done(const std::string& id, const MirrorError& error) {
  Group& group = groups_.at(id);
  const bool is_unreadable = error.cause == MirrorCause::kNotAuthorized || error.cause == MirrorCause::kSourceRefused;
  group.config_error = is_unreadable && !group.has_use_for_config ? MirrorError() : error;
  count(group.config_error);
}

void GroupRounds::count(const MirrorError& error) {
  if (is_transient(error)) {
    round_.must_retry = true;
  } else if (++round_.settled > settled_max_) {
    settled_max_ = round_.settled;
    ++report_.progress;
  }
}

void GroupRounds::fail(const MirrorError& error) { keep_worse(round_.error, error); }

std::vector<MirrorGroupReport> GroupRounds::end() {
  Round round = std::exchange(round_, {});
  is_complete_ = round.error.empty() && !round.must_retry;
  error_ = std::move(round.error);
  topic_errors_ = std::move(round.topic_errors);
  if (is_complete_) settled_max_ = 0;
  report_.listed.clear();
  report_.counts = {};
  std::vector<MirrorGroupReport> changed;
  for (auto& entry : groups_) {
    Group& group = entry.second;
    // What holds up a promotion is shown first.
    MirrorError error =
        is_transient(group.config_error) || group.offsets_error.empty() ? group.config_error : group.offsets_error;
    if (error.empty()) error = group.topic_error;
    const bool is_new = !error.empty() && error.cause != group.report.error.cause;
    group.report.error = std::move(error);
    if (is_new) changed.push_back(group.report);
    report_.add(group.report);
  }
  return changed;
}

}  // namespace braid::broker
