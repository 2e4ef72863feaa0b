#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <string_view>
#include <utility>

#include "broker/api/node.h"
#include "broker/api/request.h"
#include "broker/partition/deadlines.h"

namespace braid::broker {

inline constexpr std::string_view kRequestTimedOutMessage = "The request timed out, and may still take effect.";

/// A shorter timeout would fail requests that only wait for an ordinary fsync.
inline constexpr std::chrono::milliseconds kRequestTimeoutMin{1000};
/// For a timeout of 0 or less, which some clients send by default. Clients wait for at least 30 s by default.
inline constexpr std::chrono::milliseconds kRequestTimeoutDefault{25'000};

/// Responds to a request if its timeout_ms passes while this object exists, whatever the handler is waiting for. The
/// handler continues, and its own response is dropped. Lane only.
class ResponseDeadline final : public Deadline {
 public:
  /// The request must outlive this object. `respond` must reply to it with REQUEST_TIMED_OUT.
  template <class Message>
  ResponseDeadline(Node& broker, KeptRequest<Message>& request, std::function<void()> respond)
      : promise_(request.promise), respond_(std::move(respond)) {
    const std::chrono::milliseconds timeout(request.message.timeout_ms);
    const auto allowed = timeout.count() > 0 ? std::max(timeout, kRequestTimeoutMin) : kRequestTimeoutDefault;
    broker.lane.deadlines().add(*this, broker.clock.now() + allowed);
  }

  void passed() override {
    respond_();
    promise_ = {};
  }

 private:
  ReplyPromise& promise_;
  const std::function<void()> respond_;
};

/// The same for a response whose own error code covers the whole request.
template <class Response, class Message>
ResponseDeadline response_deadline(Node& node, KeptRequest<Message>& request) {
  return {node, request, [&request] {
            Response response;
            response.error_code = protocol::ErrorCode::kRequestTimedOut;
            response.error_message = kRequestTimedOutMessage;
            request.reply(response);
          }};
}

}  // namespace braid::broker
