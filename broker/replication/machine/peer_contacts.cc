#include "broker/replication/machine/peer_contacts.h"

#include <algorithm>
#include <utility>

#include "broker/replication/machine/limits.h"

namespace braid::broker {

void PeerContacts::probed(BrokerId peer, bool responded) {
  Contact& contact = contacts_[peer];
  contact.probe_failed = !responded;
  if (responded) contact.since_response = {};
}

PeerContacts::Level PeerContacts::Contact::advance_route(std::chrono::nanoseconds elapsed,
                                                         std::chrono::milliseconds silence_max) {
  since_response += elapsed;
  if (level != Level::kHeard || !status.alive) {  // failures from this time say nothing about the time after its return
    since_response = {};
    peer_cannot_call = false;
  }
  cannot_call = probe_failed && since_response > silence_max;
  if (!cannot_call && !peer_cannot_call) {
    calls_failing = {};
    return level;
  }
  calls_failing += elapsed;
  return calls_failing > std::min(silence_max, kSilenceGraceMax) ? Level::kLost : Level::kSilent;
}

bool PeerContacts::advance(protocol::Instant now, std::chrono::milliseconds silence_max,
                           const BrokerStatuses& brokers) {
  // While this process was paused, it could not have heard anybody.
  const auto elapsed =
      std::min<std::chrono::nanoseconds>(now - std::exchange(advanced_at_, now), 2 * kHeartbeatIntervalMax);
  bool changed = false;
  int heard_count = 0;
  int live_count = 0;
  for (auto& [id, contact] : contacts_) {
    const BrokerStatus status = brokers.status(id);
    const bool is_heard = std::exchange(contact.heard, false);
    contact.unheard = is_heard ? std::chrono::nanoseconds{} : contact.unheard + elapsed;
    if (contact.unheard <= silence_max) ++heard_count;
    if (status.alive) ++live_count;
    contact.silence += elapsed;
    if (is_heard || !status.alive || status.epoch != contact.status.epoch) contact.silence = {};
    Level level = contact.silence > silence_max ? Level::kSilent : Level::kHeard;
    if (contact.silence > silence_max + std::min(silence_max, kSilenceGraceMax)) level = Level::kLost;
    changed = changed || level != contact.level || status != contact.status;
    contact.level = level;
    contact.status = status;
    const Level route = contact.advance_route(elapsed, silence_max);
    if (std::exchange(contact.route, route) != route) changed = true;
  }
  hears_majority_ = heard_count > 0 && 2 * (heard_count + 1) > live_count + 1;
  if (!changed) return false;
  ++version_;
  lost_ = silent();
  if (std::ranges::any_of(lost_, [&](BrokerId id) { return contacts_.at(id).level == Level::kSilent; })) lost_.clear();
  lost_routes_ = unreachable();
  if (std::ranges::any_of(lost_routes_, [&](BrokerId id) { return contacts_.at(id).route == Level::kSilent; }))
    lost_routes_.clear();
  return true;
}

BrokerIds PeerContacts::silent() const {
  BrokerIds ids;
  for (const auto& [id, contact] : contacts_)
    if (contact.level != Level::kHeard) ids.push_back(id);
  return ids;
}

BrokerIds PeerContacts::overdue(std::chrono::milliseconds heartbeat_interval) const {
  BrokerIds ids;
  for (const auto& [id, contact] : contacts_)
    if (contact.silence >= kOverdueHeartbeats * heartbeat_interval) ids.push_back(id);
  return ids;
}

bool PeerContacts::is_long_overdue(BrokerId peer) const {
  return contacts_.contains(peer) && contacts_.at(peer).silence > kPresumedDeadTimeMax;
}

BrokerIds PeerContacts::unreachable() const {
  BrokerIds ids;
  for (const auto& [id, contact] : contacts_)
    if (contact.route != Level::kHeard) ids.push_back(id);
  return ids;
}

bool PeerContacts::reaches_no_broker() const {
  const auto live = std::ranges::count_if(contacts_, [](const auto& each) { return each.second.status.alive; });
  return live > 1 && live == std::ssize(unreachable());
}

bool PeerContacts::is_isolated() const {
  const auto live = std::ranges::count_if(contacts_, [](const auto& each) { return each.second.status.alive; });
  return live > 0 && live == std::ssize(silent());
}

}  // namespace braid::broker
