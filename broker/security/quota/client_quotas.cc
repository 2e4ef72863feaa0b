#include "broker/security/quota/client_quotas.h"

#include <algorithm>
#include <functional>

#include "broker/security/quota/limits.h"

namespace braid::broker {

// Kafka measures a rate over all windows but the current one, so a client that was idle may use that much at once.
ClientQuotas::ClientQuotas(const Config& config)
    : window_seconds_(static_cast<double>(config.integer("quota.window.size.seconds"))),
      burst_seconds_(window_seconds_ * std::max(1.0, static_cast<double>(config.integer("quota.window.num") - 1))),
      mutation_burst_seconds_(static_cast<double>(config.integer("controller.quota.window.size.seconds") *
                                                  config.integer("controller.quota.window.num"))) {}

void ClientQuotas::update(const std::shared_ptr<const QuotaSet>& quotas) {
  const std::lock_guard lock(mutex_);
  if (quotas == quotas_) return;
  quotas_ = quotas;
  unsigned kinds = 0;
  for (const auto& entity : *quotas)
    for (const auto& [kind, limit] : entity->limits) kinds |= bit(kind);
  kinds_.store(kinds, std::memory_order_relaxed);
  std::erase_if(buckets_, [this](const auto& entry) { return !any(std::get<QuotaKind>(entry.first)); });
}

double ClientQuotas::Bucket::level_at(protocol::Instant now) const {
  const double elapsed_seconds = std::max(0.0, std::chrono::duration<double>(now - updated_at).count());
  return std::max(0.0, level - limit * elapsed_seconds);
}

ClientQuotas::Bucket& ClientQuotas::find_bucket(QuotaKind kind, const EntityQuotas& quota, const QuotaEntity& client,
                                                protocol::Instant now) {
  if (now - swept_at_ >= kQuotaSweepInterval) {
    swept_at_ = now;
    std::erase_if(buckets_, [now](const auto& entry) { return entry.second.level_at(now) <= 0; });
  }
  // Clients share a bucket if they agree in the types that the quota names. A default gives each name its own.
  const std::hash<std::optional<std::string_view>> hash;
  const std::size_t user = quota.user ? hash(client.user) : 0;
  const BucketKey key{kind, user, hash(quota.client_id ? client.client_id : client.ip)};
  if (buckets_.size() < kQuotaBucketsMax || buckets_.contains(key)) return buckets_[key];
  auto own = buckets_.lower_bound({kind, user, 0});
  for (std::size_t count = 0; count < kQuotaBucketsPerUserMin; ++count, ++own) {
    if (own == buckets_.end() || std::get<0>(own->first) != kind || std::get<1>(own->first) != user)
      return buckets_[key];
  }
  return buckets_[{kind, user, 0}];
}

ClientQuotas::Delay ClientQuotas::record(QuotaKind kind, const QuotaEntity& client, double amount,
                                         protocol::Instant now) {
  if (!any(kind)) return {};
  const std::lock_guard lock(mutex_);
  const EntityQuotas* const quota = quotas_->resolve(kind, client);
  if (quota == nullptr) return {};
  Bucket& bucket = find_bucket(kind, *quota, client, now);
  bucket = {std::max(0.0, bucket.level_at(now) + amount), quota->limits.at(kind), std::max(now, bucket.updated_at)};

  double seconds =
      bucket.level / bucket.limit - (kind == QuotaKind::kMutation ? mutation_burst_seconds_ : burst_seconds_);
  if (seconds <= 0) return {};
  if (amount > 0 && kind != QuotaKind::kRequest) ++violation_counts_[static_cast<std::size_t>(kind)];
  // As in Kafka, request time delays by at most one window: a pause of the broker must not cost a client its session.
  if (kind == QuotaKind::kRequest) seconds = std::min(seconds, window_seconds_);
  using Seconds = std::chrono::duration<double>;
  return std::chrono::ceil<Delay>(std::min<Seconds>(Seconds(seconds), kQuotaThrottleMax));
}

std::optional<double> ClientQuotas::window_allowance(QuotaKind kind, const QuotaEntity& client) const {
  const std::lock_guard lock(mutex_);
  const EntityQuotas* const quota = quotas_->resolve(kind, client);
  if (quota == nullptr) return std::nullopt;
  return quota->limits.at(kind) * window_seconds_;
}

void ClientQuotas::count_throttled_request() {
  const std::lock_guard lock(mutex_);
  ++violation_counts_[static_cast<std::size_t>(QuotaKind::kRequest)];
}

std::uint64_t ClientQuotas::violation_count(QuotaKind kind) const {
  const std::lock_guard lock(mutex_);
  return violation_counts_[static_cast<std::size_t>(kind)];
}

}  // namespace braid::broker
