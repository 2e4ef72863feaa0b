#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <tuple>

#include "broker/config/config.h"
#include "broker/security/quota/quota_set.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Meters this broker's clients against their quotas, with one leaky bucket per quota. It can be used on any thread,
/// because connections on different loops share a quota. A kind without any quota costs one atomic load.
///
/// Amounts are bytes, partitions or connections. Request time is in hundredths of a second, which makes its rate a
/// percentage.
class ClientQuotas {
 public:
  using Delay = std::chrono::milliseconds;

  explicit ClientQuotas(const Config& config);

  /// Replaces the configured quotas. Recorded usage is kept.
  void update(const std::shared_ptr<const QuotaSet>& quotas);

  bool any() const { return kinds_.load(std::memory_order_relaxed) != 0; }
  bool any(QuotaKind kind) const { return (kinds_.load(std::memory_order_relaxed) & bit(kind)) != 0; }

  /// Records usage, or refunds it if `amount` is negative. Returns how long the client must pause to be within its
  /// quota.
  Delay record(QuotaKind kind, const QuotaEntity& client, double amount, protocol::Instant now);
  Delay delay(QuotaKind kind, const QuotaEntity& client, protocol::Instant now) { return record(kind, client, 0, now); }

  /// What the client may use in one quota window. None if it has no quota.
  std::optional<double> window_allowance(QuotaKind kind, const QuotaEntity& client) const;

  /// Request time is recorded in many pieces, so record() does not count its violations. This counts one.
  void count_throttled_request();
  /// The requests and connections that have exceeded a quota.
  std::uint64_t violation_count(QuotaKind kind) const;

 private:
  struct Bucket {
    double level = 0;
    double limit = 0;  // drains by this much per second
    protocol::Instant updated_at = {};

    double level_at(protocol::Instant now) const;
  };
  using BucketKey = std::tuple<QuotaKind, std::size_t, std::size_t>;  // names are hashed, because they can be long

  static unsigned bit(QuotaKind kind) { return 1U << static_cast<unsigned>(kind); }
  Bucket& find_bucket(QuotaKind kind, const EntityQuotas& quota, const QuotaEntity& client, protocol::Instant now);

  const double window_seconds_;
  const double burst_seconds_;
  const double mutation_burst_seconds_;
  std::atomic<unsigned> kinds_ = 0;

  mutable std::mutex mutex_;  // guards the members below
  std::shared_ptr<const QuotaSet> quotas_ = std::make_shared<QuotaSet>();
  std::map<BucketKey, Bucket> buckets_;
  protocol::Instant swept_at_ = {};
  std::array<std::uint64_t, kQuotaKeys.size()> violation_counts_ = {};
};

}  // namespace braid::broker
