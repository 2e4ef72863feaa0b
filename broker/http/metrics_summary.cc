#include "broker/http/metrics_summary.h"

#include <deque>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "broker/http/limits.h"

namespace braid::broker {
namespace {

/// The `count` items with the largest positive scores. Of equal ones the first are taken, so that the choice is stable.
template <class Items, class Score>
std::set<const typename Items::value_type*> highest_scoring(const Items& items, std::size_t count, const Score& score) {
  using Item = typename Items::value_type;
  std::multimap<double, const Item*, std::greater<>> best;
  for (const Item& item : items) {
    const auto value = static_cast<double>(score(item));
    if (value <= 0 || (best.size() == count && value <= best.rbegin()->first)) continue;
    best.emplace(value, &item);
    if (best.size() > count) best.erase(std::prev(best.end()));
  }
  std::set<const Item*> chosen;
  for (const auto& entry : best) chosen.insert(entry.second);
  return chosen;
}

bool fires_lag_alert(const LagSum& lag) { return lag.known > kAlertLagRecords || lag.has_unexplained_partitions(); }

void summarize_topics(MetricsSnapshot& snapshot) {
  const auto traffic = [](const TopicFigures& topic) { return topic.recent_bytes; };
  for (const TopicFigures* const topic : highest_scoring(snapshot.topics, kSummaryTopicsMax, traffic))
    snapshot.busiest_topics.insert(topic->name);
  std::erase_if(snapshot.topics, [&](const TopicFigures& topic) {
    return !snapshot.lists(topic.name) && !topic.has_recent_remote_errors;
  });
}

void summarize_consumer_lags(MetricsSnapshot& snapshot) {
  // BraidLagUnknown needs the members of a share group, whose lag other brokers may report.
  for (GroupFigures& group : snapshot.groups) group.is_listed = group.is_share_group && group.members > 0;
  const auto largest = highest_scoring(snapshot.group_topics, kSummaryLagsMax,
                                       [](const GroupTopicFigures& each) { return each.lag.known.value_or(0); });
  std::deque<GroupTopicFigures> kept;
  for (const GroupTopicFigures& each : snapshot.group_topics) {
    if (!fires_lag_alert(each.lag) && !largest.contains(&each)) continue;
    kept.push_back(each);
    snapshot.groups[each.group].is_listed = true;
  }
  snapshot.group_topics = std::move(kept);
}

void summarize_share_lags(ShareFigures& share) {
  const auto largest = highest_scoring(share.lags, kSummaryLagsMax,
                                       [](const auto& entry) { return entry.second.sum.known.value_or(0); });
  std::erase_if(share.lags, [&](const auto& entry) {
    // BraidShareLag adds up the parts of all brokers, so a small part may be what exceeds the threshold.
    const bool is_part_of_a_sum = entry.second.partitions_elsewhere > 0 && entry.second.sum.known > 0;
    return !fires_lag_alert(entry.second.sum) && !is_part_of_a_sum && !largest.contains(&entry);
  });
}

}  // namespace

void summarize(MetricsSnapshot& snapshot) {
  summarize_topics(snapshot);
  summarize_consumer_lags(snapshot);
  summarize_share_lags(snapshot.share);
}

}  // namespace braid::broker
