#pragma once

#include "tools/cli/admin/lockout.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

/// The SASL credentials of the session. Null if it has none.
const SaslClientCredentials* session_login(const ClientSession& session);

/// Learns what it can from the session's own settings and from a broker's configuration.
AccessPolicy load_access_policy(ClientSession& session);

}  // namespace braid::broker
