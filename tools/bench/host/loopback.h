#pragma once

#include <string>

namespace braid::bench {

/// How the load generator reaches the brokers.
struct Loopback {
  std::string congestion_control = {};  // as a test connection reported it
  bool has_own_namespace = false;
  std::string fallback_reason = {};  // why the algorithm is not CUBIC

  /// A sentence for reports.
  std::string text() const;
};

/// Makes TCP on 127.0.0.1 use CUBIC, because an algorithm that paces with timers, such as BBR, dominates the cost of
/// sending on loopback. If the host uses another one, this process and its later children move into a network
/// namespace, in which they can reach nothing else. The host's settings do not change.
///
/// The process stays where it is if no namespace can be created, or if `refusal` gives a reason not to. Call it before
/// any thread is started and before any port is reserved.
Loopback prepare_loopback(const std::string& refusal);

}  // namespace braid::bench
