#include "tools/rebalance/execution/throttles.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/config/value.h"

namespace braid::rebalance {
namespace {

constexpr std::int64_t kRateMark = 773;
constexpr std::int64_t kRateMarkModulus = 1000;
constexpr std::string_view kBeginMark = "2147483647:0";
constexpr std::string_view kEndMark = "2147483647:1";

bool is_marked_rate(const std::optional<std::string>& value) {
  return value && broker::parse_integer(*value).value_or(0) % kRateMarkModulus == kRateMark;
}

bool is_marked_list(const std::optional<std::string>& value) {
  return value && value->find(kBeginMark) != std::string::npos;
}

/// A value of PARTITION:BROKER entries, or *.
struct ReplicaList {
  std::vector<std::string> operators;
  std::set<std::string> marked;

  explicit ReplicaList(const ConfigValue& value) {
    const std::string text = value.own.value_or("");
    bool inside = false;
    for (const std::string_view entry : broker::split_list(text)) {
      if (entry == kBeginMark || entry == kEndMark) {
        inside = entry == kBeginMark;
      } else if (inside) {
        marked.emplace(entry);
      } else if (!entry.empty()) {
        operators.emplace_back(entry);
      }
    }
  }

  bool operator_covers(const std::string& entry) const {
    return std::ranges::any_of(operators, [&](const std::string& each) { return each == entry || each == "*"; });
  }

  std::optional<std::string> text() const {
    std::vector<std::string_view> entries(operators.begin(), operators.end());
    if (!marked.empty()) {
      entries.push_back(kBeginMark);
      entries.insert(entries.end(), marked.begin(), marked.end());
      entries.push_back(kEndMark);
    }
    return entries.empty() ? std::nullopt : std::optional(broker::join_list(entries));
  }
};

/// The brokers whose replicas a list must name: any old one may lead, and the new ones follow.
BrokerIds throttled_brokers(std::string_view key, const Move& move, const PartitionState& partition) {
  BrokerIds followers = without(move.to, partition.replicas);
  followers.insert(followers.end(), partition.adding.begin(), partition.adding.end());
  return key == kFollowerReplicasKey || followers.empty() ? followers : partition.original();
}

std::string entry_for(const Move& move, BrokerId id) { return fmt::format("{}:{}", move.partition.index, id); }

std::set<ConfigKey> rates_for(const Move& move, const PartitionState& partition) {
  std::set<ConfigKey> keys;
  for (const BrokerId id : throttled_brokers(kLeaderReplicasKey, move, partition))
    keys.insert({id, "", kLeaderRateKey});
  for (const BrokerId id : throttled_brokers(kFollowerReplicasKey, move, partition))
    keys.insert({id, "", kFollowerRateKey});
  for (const DirectoryMove& each : move.directories) keys.insert({each.broker, "", kDirectoryRateKey});
  return keys;
}

}  // namespace

std::string ConfigKey::text() const {
  return broker == kNoBroker ? fmt::format("{} of topic {}", name, topic)
                             : fmt::format("{} of broker {}", name, broker);
}

Throttles::Throttles(std::optional<std::int64_t> bytes_per_second) {
  if (bytes_per_second) rate_ = *bytes_per_second / kRateMarkModulus * kRateMarkModulus + kRateMark;
}

bool Throttles::are_marked(const Move& move, const ClusterState& state) {
  const Configs& configs = state.topics.at(move.partition.topic).configs;
  for (const std::string_view key : {kLeaderReplicasKey, kFollowerReplicasKey}) {
    const ReplicaList list(configs.find(key));
    for (const BrokerId id : state.find(move.partition)->replicas)
      if (list.marked.contains(entry_for(move, id))) return true;
  }
  return !state.find(move.partition)->is_reassigning() &&
         std::ranges::any_of(move.directories, [&](const DirectoryMove& each) {
           return is_marked_rate(state.brokers.at(each.broker).configs.find(kDirectoryRateKey).own);
         });
}

bool Throttles::needs_rate(const ConfigValue& value) const {
  if (value.own) return is_marked_rate(value.own) && *value.own != std::to_string(*rate_);
  return broker::parse_integer(value.inherited.value_or("")).value_or(INT64_MAX) > *rate_;
}

bool Throttles::cover(const Move& move, const ClusterState& state) const {
  if (!rate_) return true;
  const PartitionState& partition = *state.find(move.partition);
  for (const std::string_view key : {kLeaderReplicasKey, kFollowerReplicasKey}) {
    const ReplicaList list(state.topics.at(move.partition.topic).configs.find(key));
    for (const BrokerId id : throttled_brokers(key, move, partition))
      if (!list.marked.contains(entry_for(move, id)) && !list.operator_covers(entry_for(move, id))) return false;
  }
  return std::ranges::none_of(rates_for(move, partition), [&](const ConfigKey& key) {
    return state.is_reachable(key.broker) && needs_rate(state.brokers.at(key.broker).configs.find(key.name));
  });
}

std::vector<ConfigChange> Throttles::reconcile(const std::vector<const Move*>& moves, const ClusterState& state,
                                               bool end) {
  std::vector<ConfigChange> changes;
  std::erase_if(marked_,
                [&](const ConfigKey& key) { return key.broker == kNoBroker && !state.topics.contains(key.topic); });
  bool others_are_running = false;
  for (const auto& [name, topic] : state.topics) {
    for (const std::string_view key : {kLeaderReplicasKey, kFollowerReplicasKey})
      if (reconcile_list({kNoBroker, name, key}, topic, moves, changes)) others_are_running = true;
  }
  std::set<ConfigKey> needed;
  for (const Move* const move : moves)
    if (rate_) needed.merge(rates_for(*move, *state.find(move->partition)));
  for (const auto& [id, seen] : state.brokers) {
    if (!state.is_reachable(id)) continue;
    for (const std::string_view name : {kLeaderRateKey, kFollowerRateKey, kDirectoryRateKey}) {
      const ConfigKey key{id, "", name};
      const bool removable = (end || !rate_) && (!others_are_running || name == kDirectoryRateKey);
      reconcile_rate(key, seen.configs.find(name), needed.contains(key), removable, changes);
    }
  }
  topics_.clear();
  for (const ConfigKey& key : marked_)
    if (key.broker == kNoBroker) topics_.insert(key.topic);
  return changes;
}

void Throttles::reconcile_rate(const ConfigKey& key, const ConfigValue& value, bool needed, bool removable,
                               std::vector<ConfigChange>& changes) {
  if (is_marked_rate(value.own)) {
    marked_.insert(key);
  } else if (value.own) {
    marked_.erase(key);  // the operator has replaced it
  }
  if (needed && needs_rate(value)) {
    marked_.insert(key);
    request(key, std::to_string(*rate_), changes);
  } else if (needed && !is_marked_rate(value.own)) {
    kept_rates_.insert(fmt::format("{} is {}", key.text(), value.own.value_or(value.inherited.value_or(""))));
  } else if (removable && marked_.contains(key)) {
    request(key, std::nullopt, changes);
  }
}

bool Throttles::reconcile_list(const ConfigKey& key, const TopicState& topic, const std::vector<const Move*>& moves,
                               std::vector<ConfigChange>& changes) {
  const ConfigValue value = topic.configs.find(key.name);
  ReplicaList list(value);
  const std::set<std::string> before = list.marked;
  const auto is_ours = [&](std::int64_t index) {
    return std::ranges::any_of(
        moves, [&](const Move* move) { return move->partition.index == index && move->partition.topic == key.topic; });
  };
  std::erase_if(list.marked, [&](std::string_view entry) {
    const std::int64_t index = broker::parse_integer(entry.substr(0, entry.find(':'))).value_or(-1);
    return index < 0 || index >= std::ssize(topic.partitions) || is_ours(index) ||
           !topic.partitions[static_cast<std::size_t>(index)].is_reassigning();
  });
  const bool others_are_running = !list.marked.empty();
  for (const Move* const move : moves) {
    if (!rate_ || move->partition.topic != key.topic) continue;
    const PartitionState& partition = topic.partitions[static_cast<std::size_t>(move->partition.index)];
    for (const BrokerId id : throttled_brokers(key.name, *move, partition))
      if (!list.operator_covers(entry_for(*move, id))) list.marked.insert(entry_for(*move, id));
  }
  if (is_marked_list(value.own) || !list.marked.empty()) marked_.insert(key);
  if (list.marked != before || (list.marked.empty() && marked_.contains(key))) request(key, list.text(), changes);
  return others_are_running;
}

void Throttles::request(const ConfigKey& key, std::optional<std::string> value, std::vector<ConfigChange>& changes) {
  if (!abandoned_.contains(key)) changes.push_back({key, std::move(value)});
}

void Throttles::confirm(const ConfigChange& change) {
  if (!(change.key.broker == kNoBroker ? is_marked_list(change.value) : change.value.has_value()))
    marked_.erase(change.key);
}

void Throttles::abandon(const ConfigChange& change) {
  abandoned_.insert(change.key);
  marked_.erase(change.key);  // it returns if the cluster shows a marked value
}

}  // namespace braid::rebalance
