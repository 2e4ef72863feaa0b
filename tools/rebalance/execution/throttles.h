#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/rebalance/plan/move.h"

namespace braid::rebalance {

inline constexpr std::string_view kLeaderRateKey = "leader.replication.throttled.rate";
inline constexpr std::string_view kFollowerRateKey = "follower.replication.throttled.rate";
inline constexpr std::string_view kDirectoryRateKey = "replica.alter.log.dirs.io.max.bytes.per.second";
inline constexpr std::string_view kLeaderReplicasKey = "leader.replication.throttled.replicas";
inline constexpr std::string_view kFollowerReplicasKey = "follower.replication.throttled.replicas";

struct ConfigKey {
  BrokerId broker = kNoBroker;  // none for a key of the topic
  std::string topic = {};
  std::string_view name = {};  // a constant

  std::string text() const;
  friend auto operator<=>(const ConfigKey&, const ConfigKey&) = default;
};

struct ConfigChange {
  ConfigKey key = {};
  std::optional<std::string> value = {};  // none deletes the key
};

/// Sets and removes the throttles of moves, and leaves those of the operator alone. It keeps no record outside the
/// cluster, so that any later command can clean up after one that was killed. Instead its values carry marks:
///
/// - Its rates end in the digits 773. It never replaces another rate that is set on the same broker.
/// - Its entries in a list of replicas stand between 2147483647:0 and 2147483647:1, which name no partition.
class Throttles {
 public:
  /// Without a rate it only removes throttles.
  explicit Throttles(std::optional<std::int64_t> bytes_per_second);

  /// Whether a running move has marked throttles.
  static bool are_marked(const Move& move, const ClusterState& state);

  /// Whether the cluster shows all throttles that the move needs.
  bool cover(const Move& move, const ClusterState& state) const;
  /// The changes after which exactly these moves are throttled, and other running moves as before. Rates are removed
  /// only at the `end`. The state must have all topics(), and those of the moves.
  std::vector<ConfigChange> reconcile(const std::vector<const Move*>& moves, const ClusterState& state, bool end);
  /// The cluster has applied a change, or will never accept it. Nothing needs to be told about other outcomes.
  void confirm(const ConfigChange& change);
  void abandon(const ConfigChange& change);

  /// The topics that may have marked throttles.
  const std::set<std::string>& topics() const { return topics_; }
  /// The operator's rates that apply to the moves instead of the requested one.
  const std::set<std::string>& kept_rates() const { return kept_rates_; }
  /// The keys that may still have marked values.
  std::vector<ConfigKey> leftovers() const { return {marked_.begin(), marked_.end()}; }

 private:
  bool needs_rate(const ConfigValue& value) const;
  void reconcile_rate(const ConfigKey& key, const ConfigValue& value, bool needed, bool removable,
                      std::vector<ConfigChange>& changes);
  /// Returns whether entries stay for moves of another command.
  bool reconcile_list(const ConfigKey& key, const TopicState& topic, const std::vector<const Move*>& moves,
                      std::vector<ConfigChange>& changes);
  void request(const ConfigKey& key, std::optional<std::string> value, std::vector<ConfigChange>& changes);

  std::optional<std::int64_t> rate_;  // with its mark
  std::set<std::string> topics_;
  /// A key stays here until its removal is confirmed, because a broker may describe an outdated value.
  std::set<ConfigKey> marked_;
  std::set<ConfigKey> abandoned_;
  std::set<std::string> kept_rates_;
};

}  // namespace braid::rebalance
