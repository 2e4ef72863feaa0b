#pragma once

#include <chrono>
#include <cstdint>
#include <map>

#include "broker/cluster/model/partition_state.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Finds the brokers that hold a lease but send nothing to this one. Such a broker is first *silent*, and a little
/// later *lost*. The time in between lets the controller fence a dead one, and lets each broker publish whether it is
/// isolated. A broker that is heard passes through the same two steps if requests fail in either direction, but that
/// shows only in unreachable() and lost_routes().
class PeerContacts {
 public:
  /// Starts to watch a broker that shares a partition or a stream with this one.
  void watch(BrokerId peer) { contacts_.try_emplace(peer); }
  void heard(BrokerId peer) { contacts_[peer].heard = true; }
  /// The outcome of the latest request that tested the connection to the peer.
  void probed(BrokerId peer, bool responded);
  /// What the peer has reported about its own requests to this broker.
  void set_peer_cannot_call(BrokerId peer, bool cannot_call) { contacts_[peer].peer_cannot_call = cannot_call; }
  /// Returns whether a broker has become unreachable or lost, is back, or has another status in the metadata.
  bool advance(protocol::Instant now, std::chrono::milliseconds silence_max, const BrokerStatuses& brokers);

  /// Rises whenever advance() returns true.
  std::uint64_t version() const { return version_; }
  bool empty() const { return contacts_.empty(); }
  /// Includes the lost brokers.
  BrokerIds silent() const;
  /// The brokers that have missed heartbeats, including the silent ones. That is too little evidence for any change to
  /// the metadata.
  BrokerIds overdue(std::chrono::milliseconds heartbeat_interval) const;
  /// Whether the peer has sent nothing for longer than kPresumedDeadTimeMax.
  bool is_long_overdue(BrokerId peer) const;
  bool is_silent(BrokerId peer) const { return contacts_.contains(peer) && contacts_.at(peer).level != Level::kHeard; }
  /// Empty while another broker is silent and not lost yet, so that one network fault leads to one decision.
  const BrokerIds& lost() const { return lost_; }
  /// Whether the peer is heard, but this broker's requests to it keep failing.
  bool cannot_call(BrokerId peer) const { return contacts_.contains(peer) && contacts_.at(peer).cannot_call; }
  /// The silent brokers, and those with which requests fail in either direction.
  BrokerIds unreachable() const;
  /// Is to unreachable() what lost() is to silent().
  const BrokerIds& lost_routes() const { return lost_routes_; }
  /// Whether there are several live brokers, and all are unreachable. Of two brokers, neither is more likely at fault.
  bool reaches_no_broker() const;
  /// Whether there are live brokers, and all of them are silent.
  bool is_isolated() const;
  /// Whether any broker is heard, and those that are form a majority of the live ones together with this one.
  bool hears_majority() const { return hears_majority_; }

 private:
  enum class Level : std::uint8_t { kHeard, kSilent, kLost };
  struct Contact {
    BrokerStatus status = {};
    std::chrono::nanoseconds silence{0};
    std::chrono::nanoseconds unheard{0};  // like `silence`, but whatever the metadata says about the broker
    Level level = Level::kHeard;
    bool heard = true;  // since the last call of advance()

    std::chrono::nanoseconds since_response{0};
    std::chrono::nanoseconds calls_failing{0};  // in either direction
    Level route = Level::kHeard;                // `level`, or that of the requests while the broker is heard
    bool probe_failed = false;
    bool cannot_call = false;
    bool peer_cannot_call = false;

    /// Returns the new `route`. `level` must be up to date.
    Level advance_route(std::chrono::nanoseconds elapsed, std::chrono::milliseconds silence_max);
  };

  std::map<BrokerId, Contact> contacts_;
  BrokerIds lost_;
  BrokerIds lost_routes_;
  bool hears_majority_ = false;
  std::uint64_t version_ = 0;
  protocol::Instant advanced_at_;
};

}  // namespace braid::broker
