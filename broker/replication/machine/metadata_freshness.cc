#include "broker/replication/machine/metadata_freshness.h"

#include <algorithm>
#include <utility>

#include "broker/replication/machine/limits.h"

namespace braid::broker {

void MetadataFreshness::fenced_in(std::int64_t version) { fenced_version_ = std::max(fenced_version_, version); }

void MetadataFreshness::replaced_in(std::int64_t version) {
  if (replaced_version_ > membership_.metadata_version) {
    // Within the grace period, a series of hand-overs must not add up to one long delay.
    if (state_ != Freshness::kCurrent) replaced_version_ = std::max(replaced_version_, version);
    return;
  }
  replaced_version_ = version;
  replaced_at_.reset();
}

bool MetadataFreshness::advance(protocol::Instant now, bool hears_majority, std::chrono::milliseconds grace,
                                bool is_slow) {
  if (is_slow) grace *= kSlowGraceFactor;
  const bool was_fenced = std::exchange(is_fenced_, fenced_version_ > version());
  const bool is_replaced = replaced_version_ > version();
  const bool lacks_etcd = membership_.lease_may_have_expired;
  if (is_replaced && (!replaced_at_ || lacks_etcd)) replaced_at_ = now;
  const bool repelled_clients = repels_clients();
  const Freshness before = std::exchange(state_, Freshness::kCurrent);
  if (is_fenced_ || (is_replaced && !lacks_etcd && now - replaced_at_.value_or(now) >= grace)) {
    state_ = Freshness::kOutdated;
  } else if (lacks_etcd && membership_.has_peers && !hears_majority) {
    state_ = Freshness::kUnknown;
  } else if ((lacks_etcd || is_slow) && is_replaced) {
    state_ = Freshness::kAmended;
  }
  if (repels_clients()) schedule_reconnects(now, !repelled_clients);
  return state_ != before || is_fenced_ != was_fenced;
}

void MetadataFreshness::schedule_reconnects(protocol::Instant now, bool is_first) {
  if (is_first) {
    reconnect_at_ = now + kFirstReconnectDelay;
    early_reconnects_left_ = kEarlyReconnects;
  }
  if (now < reconnect_at_) return;
  ++reconnect_count_;
  reconnect_at_ = now + (early_reconnects_left_ > 0 ? kEarlyReconnectInterval : kReconnectInterval);
  early_reconnects_left_ = std::max(early_reconnects_left_ - 1, 0);
}

}  // namespace braid::broker
