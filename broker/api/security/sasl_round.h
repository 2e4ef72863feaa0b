#pragma once

#include <functional>
#include <string_view>

#include "broker/api/reply.h"
#include "broker/security/sasl/sasl_session.h"

namespace braid::broker {

/// Handles a SASL message on a worker, for a session that needs_worker(), and then completes `slot` on the connection's
/// loop with what `encode` makes of the response. The connection at `address` must own `session`.
void authenticate_on_worker(SaslSession& session, std::string_view message, ReplyAddress address, ReplySlot slot,
                            std::function<Completion(const SaslResponse&)> encode);

}  // namespace braid::broker
