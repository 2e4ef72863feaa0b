#include "broker/tiering/store/s3/credential_cache.h"

#include <algorithm>
#include <chrono>

#include "broker/logging/log.h"
#include "broker/tiering/store/s3/limits.h"

namespace braid::broker {
namespace {

std::chrono::milliseconds aws_renewal_delay(const AwsCredentials& credentials, protocol::WallTime now) {
  constexpr std::int64_t kDelayMsMax = 12 * 60 * 60 * 1000;  // the longest session of a role
  if (!credentials.expires_at) return std::chrono::milliseconds(kAwsReloadIntervalMs);
  const std::int64_t left_ms =
      std::clamp(credentials.expires_at->milliseconds, now.milliseconds, now.milliseconds + kDelayMsMax) -
      now.milliseconds;
  return std::chrono::milliseconds(std::max({left_ms - kAwsRenewalLeadMs, left_ms / 2, kAwsLookupPauseMs}));
}

}  // namespace

Outcome<AwsCredentials> AwsCredentialCache::get() {
  std::unique_lock lock(mutex_);
  if (!usable()) renewed_.wait(lock, [this] { return !renewing_; });
  const protocol::Instant now = clock_.now();
  if (!renewing_ && (now >= renew_at_ || (!usable() && now >= quiet_until_))) renew(lock);
  // Credentials that a source has just issued are tried even if they look expired, because the clock may be wrong.
  if (usable() || !failure_) return *current_;
  return *failure_;
}

bool AwsCredentialCache::replace(const AwsCredentials& refused) {
  std::unique_lock lock(mutex_);
  renewed_.wait(lock, [this] { return !renewing_; });
  if (current_ == refused && clock_.now() >= quiet_until_) renew(lock);
  return current_ != refused;
}

bool AwsCredentialCache::usable() const {
  return current_ && (!current_->expires_at || clock_.wall_now() < *current_->expires_at);
}

void AwsCredentialCache::renew(std::unique_lock<std::mutex>& lock) {
  renewing_ = true;
  lock.unlock();
  Outcome<AwsCredentials> found = lookup_();
  lock.lock();
  renewing_ = false;
  renewed_.notify_all();
  const protocol::Instant now = clock_.now();
  quiet_until_ = now + std::chrono::milliseconds(kAwsLookupPauseMs);
  if (found.has_value()) {
    current_ = *std::move(found);
    failure_.reset();
  } else {
    if (usable() && !failure_)
      log(LogLevel::kWarning, "tiering", "the previous S3 credentials stay in use: " + found.error().message);
    failure_ = found.error();
  }
  renew_at_ = current_ ? now + aws_renewal_delay(*current_, clock_.wall_now()) : quiet_until_;
}

}  // namespace braid::broker
