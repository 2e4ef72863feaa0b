#include "broker/cluster/service/lease_guard.h"

#include <pthread.h>

#include <utility>

#include "broker/cluster/service/broker_leases.h"
#include "broker/cluster/service/limits.h"
#include "broker/logging/log.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/env/start_thread.h"

namespace braid::broker {

bool LeaseReport::needs_renewal(protocol::Instant now, std::chrono::seconds session_timeout) const {
  return lease != 0 && now - renewed_at >= std::chrono::milliseconds(session_timeout) / kLateRenewalDivisor &&
         now - reported_at < session_timeout * kLaneStallSessionsMax;
}

LeaseGuard::LeaseGuard(const ClusterSettings& settings, std::shared_ptr<const TlsContext> tls,
                       const protocol::Clock& clock)
    : settings_(settings), clock_(clock), etcd_(loop_.context(), settings.etcd_endpoints, std::move(tls)) {
  spawn(loop_.context(), run());
  thread_ = storage::start_thread<std::jthread>([this] { loop_.run(); });
  static_cast<void>(::pthread_setname_np(thread_.native_handle(), "braid-lease"));  // only for profiling
}

LeaseGuard::~LeaseGuard() { loop_.stop(); }

void LeaseGuard::report(const LeaseReport& latest) {
  post_to(loop_.context(), [this, latest] { report_ = latest; });
}

boost::asio::awaitable<void> LeaseGuard::run() {
  etcd_.monitor(clock_);
  while (true) {
    co_await delay(settings_.heartbeat_interval);
    if (!report_.needs_renewal(clock_.now(), settings_.session_timeout)) continue;
    const auto seconds_left = co_await etcd_.renew_lease(report_.lease, renewal_timeout(settings_.session_timeout));
    // The lane notices and logs a lost lease or an outage.
    if (seconds_left.has_value() && *seconds_left > 0)
      log(LogLevel::kDebug, "cluster", "renewed the lease for the first event loop, which is late");
  }
}

}  // namespace braid::broker
