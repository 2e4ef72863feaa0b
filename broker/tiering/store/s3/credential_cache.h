#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>

#include "broker/runtime/outcome.h"
#include "broker/tiering/store/s3/signature.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Keeps credentials and renews them when a call needs them, so an idle broker sends no requests. One caller renews
/// while the others continue with the previous credentials, which also stay in use after a failed renewal until they
/// expire. Any thread.
class AwsCredentialCache {
 public:
  using Lookup = std::function<Outcome<AwsCredentials>()>;

  /// The clock must outlive this object.
  AwsCredentialCache(Lookup lookup, const protocol::Clock& clock) : lookup_(std::move(lookup)), clock_(clock) {}

  Outcome<AwsCredentials> get();
  /// Renews credentials that the store has refused. Returns whether there are different ones to try.
  bool replace(const AwsCredentials& refused);

 private:
  bool usable() const;
  void renew(std::unique_lock<std::mutex>& lock);

  const Lookup lookup_;
  const protocol::Clock& clock_;
  std::mutex mutex_;
  std::condition_variable renewed_;
  // Guarded by mutex_.
  std::optional<AwsCredentials> current_;
  std::optional<Failure> failure_;  // of the last look-up
  bool renewing_ = false;
  protocol::Instant renew_at_ = protocol::Instant::min();
  protocol::Instant quiet_until_ = protocol::Instant::min();
};

}  // namespace braid::broker
