#pragma once

#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"

struct gss_ctx_id_struct;  // NOLINT(readability-identifier-naming): the library's name

namespace braid::broker {

class KerberosTicket;

/// The keys with which a service decrypts tickets.
struct ServiceKeys {
  std::string keytab;     // a path; empty for the default keytab
  std::string principal;  // empty: every HTTP/HOST of the keytab, whose tickets may also come inside SPNEGO
};

/// One GSS-API security context of the Kerberos mechanism. Its functions read files, so none may run on an event loop,
/// but they never contact a KDC. Any thread may destroy it.
class GssContext {
 public:
  struct Accepted {
    std::string client;  // the principal
    std::string reply;   // proves the service's identity; empty unless the client asked for that
  };

  GssContext() = default;
  GssContext(const GssContext&) = delete;
  GssContext& operator=(const GssContext&) = delete;
  ~GssContext();

  /// Fails if accept() could not use these keys.
  static Outcome<> check_keys(const ServiceKeys& keys);
  /// Establishes the server's side from the client's first token. The keytab is read anew, so keys can be rotated. A
  /// failure is retriable if the keytab is at fault.
  Outcome<Accepted> accept(const ServiceKeys& keys, std::string_view token);

  /// Begins the client's side, and returns the first token.
  Outcome<std::string> initiate(const KerberosTicket& ticket);
  /// Completes the client's side. Fails unless `reply` proves the service's identity.
  Outcome<> verify_service(const KerberosTicket& ticket, std::string_view reply);

  /// Signs a message, on an established context.
  Outcome<std::string> wrap(std::string_view message);
  Outcome<std::string> unwrap(std::string_view token);

 private:
  Outcome<std::string> continue_initiation(const KerberosTicket& ticket, std::string_view reply);

  gss_ctx_id_struct* context_ = nullptr;
};

}  // namespace braid::broker
