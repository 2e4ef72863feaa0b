#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "broker/runtime/outcome.h"
#include "broker/security/kerberos/kerberos_ticket.h"
#include "broker/security/kerberos/renewal_policy.h"

namespace braid::broker {

/// Where a client's tickets come from. If it has both sources, it prefers the ticket cache.
struct KerberosLoginSettings {
  std::string principal = {};                    // may be empty without a keytab
  std::optional<std::string> keytab = {};        // empty: the default one
  std::optional<std::string> ticket_cache = {};  // empty: the default one
  std::string service_name = {};
  RenewalPolicy renewal = {};
  bool logs = false;  // whether renewals and failures go to the log, which a command does not have
};

/// Keeps a client's ticket-granting ticket and its ticket for each broker current. Only its own thread, which starts at
/// the first request, waits for the KDC, so logins continue during an outage until the tickets expire. Any thread.
class KerberosLogin {
 public:
  /// Fails if the library is missing or the keytab is unusable. It does not contact the KDC.
  static Outcome<std::shared_ptr<KerberosLogin>> load(KerberosLoginSettings settings);
  explicit KerberosLogin(KerberosLoginSettings settings);
  KerberosLogin(const KerberosLogin&) = delete;
  KerberosLogin& operator=(const KerberosLogin&) = delete;
  /// Does not wait for a request to the KDC.
  ~KerberosLogin();

  /// The ticket for the broker on `host`, or why the last attempt failed, or nothing while the first attempt is in
  /// progress. It never blocks.
  std::optional<Outcome<KerberosTicket::Pointer>> find_ticket(const std::string& host);
  /// As find_ticket(), but waits for the first attempt, at most kKdcWaitMax.
  Outcome<KerberosTicket::Pointer> await_ticket(const std::string& host, std::chrono::milliseconds timeout);
  /// The same for the ticket-granting ticket.
  Outcome<> await_login();
  /// For a login that failed with the ticket. It is replaced soon, because the broker's key may have changed.
  void note_rejection(const std::string& host, const std::string& cause);

 private:
  class Renewer;

  const std::shared_ptr<Renewer> renewer_;
};

}  // namespace braid::broker
