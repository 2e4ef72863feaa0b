#include "broker/api/consumer_lag.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string_view>

#include "broker/coordinator/groups/group.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/coordinator/groups/live_consumer_group.h"
#include "broker/coordinator/streams/streams_group.h"
#include "broker/share/state/share_state.h"

namespace braid::broker {
namespace {

std::optional<std::int64_t> lag_without_offset(const HighWatermarks& watermarks, const TopicImage& topic,
                                               std::int32_t index) {
  return watermarks.is_empty(topic, index) ? std::optional<std::int64_t>(0) : std::nullopt;
}

std::optional<std::int64_t> committed_lag(const HighWatermarks& watermarks, const TopicImage& topic, std::int32_t index,
                                          const CommittedOffset* committed) {
  if (committed == nullptr || committed->offset < 0) return lag_without_offset(watermarks, topic, index);
  const std::optional<std::int64_t> end = watermarks.find(topic, index);
  if (!end || watermarks.is_beyond_end(topic, index, committed->offset, committed->commit_timestamp))
    return std::nullopt;
  return std::max<std::int64_t>(0, *end - committed->offset);
}

/// The first names of several sorted sets or maps that follow a given name.
class FirstTopicNames {
 public:
  static constexpr std::size_t kCountMax = 256;

  explicit FirstTopicNames(const std::optional<std::string>& after) : after_(after) {}

  template <class Sorted>
  void merge(const Sorted& sorted) {
    for (auto next = after_ ? sorted.upper_bound(*after_) : sorted.begin(); next != sorted.end(); ++next) {
      const std::string_view name = key_of(*next);
      if (names_.size() == kCountMax && name >= *names_.rbegin()) return;
      names_.insert(name);
      if (names_.size() > kCountMax) names_.erase(std::prev(names_.end()));
    }
  }
  /// They borrow from what was merged.
  const std::set<std::string_view>& names() const { return names_; }

 private:
  static std::string_view key_of(std::string_view name) { return name; }
  template <class Value>
  static std::string_view key_of(const std::pair<const std::string, Value>& entry) {
    return entry.first;
  }

  const std::optional<std::string>& after_;
  std::set<std::string_view> names_;
};

}  // namespace

std::optional<std::int64_t> share_lag(const HighWatermarks& watermarks, const TopicImage& topic, std::int32_t index,
                                      const ShareState& state) {
  if (state.start_offset < 0) return lag_without_offset(watermarks, topic, index);
  const std::int64_t lag = state.lag(watermarks.find(topic, index).value_or(-1));
  if (lag < 0 || watermarks.is_beyond_end(topic, index, state.start_offset, INT64_MIN)) return std::nullopt;
  return lag;
}

TopicLag::TopicLag(const HighWatermarks& watermarks, const GroupMachine& machine, const std::string& group,
                   const std::string& name, const TopicImage& stored)
    : watermarks_(watermarks), stored_(stored) {
  const DurableGroups::DurableGroup* const durable = machine.durable().find(group);
  if (durable == nullptr || durable->offsets.empty()) return;
  const auto starts = durable->subscription_starts.find(name);
  if (starts != durable->subscription_starts.end()) starts_ = &starts->second;
  if (const auto found = durable->offsets.find(name); found != durable->offsets.end()) offsets_ = &found->second;
}

const CommittedOffset* TopicLag::committed(std::int32_t index) const {
  if (offsets_ == nullptr) return nullptr;
  const auto found = offsets_->find(index);
  return found == offsets_->end() ? nullptr : &found->second;
}

std::optional<std::int64_t> TopicLag::add_to(LagSum& sum, std::int32_t index) const {
  const std::optional<std::int64_t> lag = committed_lag(watermarks_, stored_, index, committed(index));
  sum.add(lag);
  if (!lag && is_idle(index)) ++sum.idle_partitions;
  return lag;
}

/// A partition that has no recorded start was created later, and so was a topic with another id.
bool TopicLag::is_idle(std::int32_t index) const {
  const CommittedOffset* const offset = committed(index);
  if (starts_ == nullptr || (offset != nullptr && offset->offset >= 0)) return false;
  const auto block = starts_->find(index / kSubscriptionBlockPartitions);
  if (block == starts_->end() || block->second.topic_id != stored_.id) return false;
  const auto place = static_cast<std::size_t>(index % kSubscriptionBlockPartitions);
  const std::optional<std::int64_t> now = end(index);
  return now && place < block->second.ends.size() && *now <= block->second.ends[place];
}

std::optional<std::string> ConsumedTopics::next() {
  if (names_.empty() && has_more_) refill();
  if (names_.empty()) return std::nullopt;
  std::string name = std::move(names_.back());
  names_.pop_back();
  return name;
}

void ConsumedTopics::refill() {
  FirstTopicNames first(last_);
  if (const Group* const classic = machine_.groups().find_as<Group>(group_)) {
    if (classic->subscribed_topics()) first.merge(*classic->subscribed_topics());
  } else if (const ConsumerGroup* const consumer = machine_.groups().find_as<LiveConsumerGroup>(group_)) {
    first.merge(consumer->topic_subscribers());
    for (const auto& pattern : consumer->stored().patterns) first.merge(pattern.second.topics);
  } else if (const StreamsGroup* const streams = machine_.groups().find_as<StreamsGroup>(group_)) {
    std::set<std::string_view> topics = streams->stored().topology.topics();
    std::erase_if(topics, [&](std::string_view topic) { return !streams->is_subscribed(topic); });
    first.merge(topics);
  }
  const DurableGroups::DurableGroup* const durable = machine_.durable().find(group_);
  if (durable != nullptr && scope_ == kAll) first.merge(durable->offsets);
  names_ = std::vector<std::string>(first.names().rbegin(), first.names().rend());
  has_more_ = names_.size() == FirstTopicNames::kCountMax;
  if (has_more_) last_ = names_.front();
}

}  // namespace braid::broker
