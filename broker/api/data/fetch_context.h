#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "broker/partition/read/fetch_session.h"
#include "protocol/base/clock.h"
#include "protocol/messages/error_code.h"

namespace braid::protocol {
struct FetchRequest;
}  // namespace braid::protocol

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

/// Creates, continues or closes the session that the request names, and applies the request's partitions to it. A
/// session of another principal is treated as unknown. Must be called on the lane.
FetchContext open_fetch_context(FetchSessions& sessions, const protocol::FetchRequest& request, std::int16_t version,
                                const std::string& principal, protocol::Instant now);

}  // namespace braid::broker
