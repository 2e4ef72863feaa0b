#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "protocol/base/clock.h"

namespace braid::broker {

enum class Freshness : std::uint8_t {
  kCurrent,   // nothing suggests that other brokers have newer metadata
  kAmended,   // it is not fenced, but has lost etcd or is slow; peers have reported who leads in its place
  kUnknown,   // this broker hears neither etcd nor enough other brokers
  kOutdated,  // another broker has reported that this one was fenced or replaced
};

/// What a broker knows about its own membership.
struct MembershipReport {
  std::int64_t metadata_version = 0;  // of the metadata that it has applied; later metadata has a higher one
  bool lease_may_have_expired = false;
  bool has_peers = false;  // other brokers are registered
  bool operator==(const MembershipReport&) const = default;
};

/// Decides whether this broker's metadata can be trusted, from what its peers report about theirs. A report stops
/// counting as soon as this broker has applied the same version, so no decision depends on the order of arrival.
class MetadataFreshness {
 public:
  void report(const MembershipReport& membership) { membership_ = membership; }
  /// In this version of a peer's metadata, this broker is fenced.
  void fenced_in(std::int64_t version);
  /// In this version, a partition that this broker leads has another leader. The news usually arrives just before the
  /// metadata does, so the metadata counts as outdated only after a grace period. Without a lease it does not: this
  /// broker is then about to be fenced, unless etcd is down for all brokers.
  void replaced_in(std::int64_t version);
  /// Returns whether state() or is_fenced() has changed. With `is_slow`, the metadata is known to lag behind the news.
  bool advance(protocol::Instant now, bool hears_majority, std::chrono::milliseconds grace, bool is_slow);

  std::int64_t version() const { return membership_.metadata_version; }
  Freshness state() const { return state_; }
  /// Whether a peer's newer metadata leaves this broker no leadership.
  bool is_fenced() const { return is_fenced_; }
  /// Rises whenever clients should be made to reconnect, so that they look for newer metadata.
  std::uint64_t reconnect_count() const { return reconnect_count_; }

 private:
  bool repels_clients() const { return state_ == Freshness::kUnknown || state_ == Freshness::kOutdated; }
  void schedule_reconnects(protocol::Instant now, bool is_first);

  MembershipReport membership_;
  std::int64_t fenced_version_ = 0;
  std::int64_t replaced_version_ = 0;
  std::optional<protocol::Instant> replaced_at_;
  Freshness state_ = Freshness::kCurrent;
  bool is_fenced_ = false;
  protocol::Instant reconnect_at_;
  int early_reconnects_left_ = 0;
  std::uint64_t reconnect_count_ = 0;
};

}  // namespace braid::broker
