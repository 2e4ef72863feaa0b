#pragma once

#include <algorithm>
#include <chrono>

#include "broker/security/kerberos/limits.h"

namespace braid::broker {

/// When a client replaces a ticket. The defaults are Kafka's.
struct RenewalPolicy {
  double window_factor = 0.8;                 // sasl.kerberos.ticket.renew.window.factor
  double jitter = 0.05;                       // sasl.kerberos.ticket.renew.jitter
  std::chrono::milliseconds age_min{60'000};  // sasl.kerberos.min.time.before.relogin

  /// The age from which a ticket is replaced. No setting puts it into the last twentieth of the lifetime, which is left
  /// for the request. `random` is between 0 and 1.
  std::chrono::milliseconds renewal_age(std::chrono::milliseconds lifetime, double random) const {
    const auto latest = lifetime - lifetime / 20;
    const auto age =
        std::min(latest, std::chrono::round<std::chrono::milliseconds>(lifetime * (window_factor + jitter * random)));
    return age_min < latest ? std::max(age, age_min) : age;
  }

  /// How long to wait before replacing a ticket. One that is overdue could not be extended, but kinit may replace it.
  std::chrono::milliseconds renewal_delay(std::chrono::milliseconds lifetime, std::chrono::milliseconds remaining,
                                          double random) const {
    const auto until_due = renewal_age(lifetime, random) - (lifetime - remaining);
    const auto until_retry = std::min<std::chrono::milliseconds>(remaining / 2, kKdcRetryLongest);
    return std::max<std::chrono::milliseconds>(until_due.count() > 0 ? until_due : until_retry, kKdcRetryFirst);
  }
};

}  // namespace braid::broker
