// SaslAuthenticate, key 36, versions 0-2: one round of the exchange that SaslHandshake began.
//
// - Invalid credentials: SASL_AUTHENTICATION_FAILED after connection.failed.authentication.delay.ms, and the connection
//   closes. Only the log has the cause.
// - GSSAPI while the keytab is unusable: the connection closes without a response, so that the client tries again.
// - On a listener without SASL, or after the login: ILLEGAL_SASL_STATE.
// - From 1 on, the last response says when the session expires. Sessions of version 0 expire too.
#include "broker/api/handlers.h"

#include "broker/api/security/sasl_round.h"
#include "broker/security/sasl/sasl_session.h"
#include "protocol/messages/36_sasl_authenticate.h"

namespace braid::broker {
namespace {

Reply sasl_authenticate_reply(const ReplyHead& head, const SaslResponse& outcome) {
  protocol::SaslAuthenticateResponse response;
  response.error_code = outcome.error;
  response.error_message = outcome.error_message;
  response.auth_bytes = protocol::as_bytes(outcome.token);
  response.session_lifetime_ms = outcome.session_lifetime.count();
  return make_reply(head, response);
}

}  // namespace

protocol::Result<Answer> answer_sasl_authenticate(RequestContext& context) {
  protocol::SaslAuthenticateRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));

  SaslSession* const sasl = context.client.sasl;
  if (sasl != nullptr && sasl->needs_worker()) {
    authenticate_on_worker(
        *sasl, protocol::as_text(request.auth_bytes), context.address, context.slot,
        [head = context.head](const SaslResponse& later) { return sasl_authenticate_reply(head, later); });
    return Answer(Later{});
  }
  const SaslResponse outcome =
      sasl != nullptr ? sasl->authenticate(protocol::as_text(request.auth_bytes))
                      : SaslResponse{protocol::ErrorCode::kIllegalSaslState, "This listener does not use SASL"};
  return sasl_authenticate_reply(context.head, outcome);
}

}  // namespace braid::broker
