#include "tools/cli/client/mirror_call.h"

#include <utility>

#include "broker/transport/request_frame.h"

namespace braid::broker {

Outcome<MirrorResponse> call_mirror_once(ClientSession& session, const MirrorRequest& request,
                                         const client::Deadline& deadline, int& closed) {
  constexpr std::size_t kCorrelationIdBytes = 4;
  TRY(client::Connection* const broker, session.cluster.any_broker(deadline));
  client::PreparedRequest prepared(frame_request(kMirrorApiKey, 0, encode_mirror_request(request)), {});
  const double seconds = client::kRequestSecondsMax + static_cast<double>(request.check_timeout_ms) / 1000;
  const auto frame = broker->exchange(std::move(prepared), deadline.within(seconds));
  // A broker closes the connection if it does not know a request.
  if (frame.has_error() && ++closed == 3)
    return Failure{frame.error().message + "; the server must be a Braid that supports mirroring"};
  if (frame.has_error()) return frame.error();
  auto response = decode_mirror_response(frame->subspan(kCorrelationIdBytes));
  if (response.has_error()) return Failure{"malformed mirror response"};
  const bool promotes = request.action == MirrorRequest::Action::kPromote || request.refresh;
  const char* const action = promotes                       ? "promote"
                             : request.check_timeout_ms > 0 ? "compare the clusters"
                                                            : "get the mirror's status";
  TRY_DO(client::require_no_error(action, response->error_code, response->error_message));
  return *std::move(response);
}

}  // namespace braid::broker
