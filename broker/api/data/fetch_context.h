#pragma once

#include <memory>

#include "broker/partition/read/fetch_session.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

/// The fetch session that serves one request (KIP-227). A request without a session gets a private one with id 0, so
/// that the rest of the handler has a single case.
struct FetchContext {
  /// If this is set, it is the top-level error of the response, and there is no session.
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::shared_ptr<FetchSession> session = nullptr;
  /// The response to a full fetch lists every partition. An incremental one lists only those that have changed.
  bool is_full = true;
};

}  // namespace braid::broker
