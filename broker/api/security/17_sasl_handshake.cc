// SaslHandshake, key 17, versions 0-1: selects the mechanism for a login or a re-authentication.
//
// - After version 0 the SASL messages follow as bare frames. After version 1 they travel in SaslAuthenticate.
// - A mechanism that is not enabled: UNSUPPORTED_SASL_MECHANISM with those that are, and the connection closes.
// - On a listener without SASL, or in a session that does not expire: ILLEGAL_SASL_STATE.
#include "broker/api/handlers.h"

#include <string_view>
#include <vector>

#include "broker/security/sasl/sasl_session.h"
#include "protocol/messages/17_sasl_handshake.h"

namespace braid::broker {

protocol::Result<Answer> answer_sasl_handshake(RequestContext& context) {
  using protocol::ErrorCode;
  protocol::SaslHandshakeRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));

  SaslSession* const sasl = context.client.sasl;
  protocol::SaslHandshakeResponse response;
  response.error_code =
      sasl != nullptr ? sasl->handshake(request.mechanism, context.version()) : ErrorCode::kIllegalSaslState;
  std::vector<std::string_view> enabled;
  if (response.error_code != ErrorCode::kIllegalSaslState)
    for (const auto& [mechanism, session_max] : sasl->listener().mechanisms)
      enabled.push_back(mechanism_name(mechanism));
  response.mechanisms = enabled;
  return make_reply(context.head, response);
}

}  // namespace braid::broker
