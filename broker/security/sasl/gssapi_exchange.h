#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/security/kerberos/gss_context.h"
#include "broker/security/kerberos/kerberos_ticket.h"
#include "broker/security/sasl/sasl_exchange.h"

/// Both sides of the SASL mechanism GSSAPI (RFC 4752). Like Kafka, they negotiate no security layer. Every step reads
/// files, so none may run on an event loop.
namespace braid::broker {

std::unique_ptr<SaslExchange> start_gssapi_exchange(std::shared_ptr<const KerberosAcceptor> acceptor);

/// The client's side of one login.
class GssapiClient {
 public:
  explicit GssapiClient(KerberosTicket::Pointer ticket) : ticket_(std::move(ticket)) {}

  /// Returns the next message. The first challenge is empty.
  Outcome<std::string> respond(std::string_view challenge);
  bool has_sent_last_message() const { return state_ == State::kDone; }

 private:
  enum class State { kTicket, kProof, kLayers, kDone };

  const KerberosTicket::Pointer ticket_;
  GssContext context_;
  State state_ = State::kTicket;
};

}  // namespace braid::broker
