#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/client/outcome.h"
#include "protocol/base/arena.h"
#include "protocol/base/bytes.h"
#include "protocol/messages/api.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"
#include "protocol/messages/error_code.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/writer.h"

namespace braid::client {

using protocol::ByteView;

/// The frame of a request. Its record batches are borrowed, so many requests can share one batch without copying it.
class PreparedRequest {
 public:
  PreparedRequest() = default;
  PreparedRequest(protocol::Bytes own, std::vector<protocol::Hole> holes)
      : own_(std::move(own)), holes_(std::move(holes)) {}

  std::size_t size_bytes() const;
  void set_correlation_id(std::int32_t id);
  /// Appends the pieces of the frame to `to`, without its first `skip` bytes.
  void add_pieces(std::size_t skip, std::vector<ByteView>& to) const;

 private:
  protocol::Bytes own_;
  std::vector<protocol::Hole> holes_;
};

protocol::Bytes request_header(std::int16_t api_key, std::int16_t version, std::string_view client_id);

template <class Request>
PreparedRequest prepare(const Request& request, std::int16_t version, std::string_view client_id) {
  const protocol::Bytes header = request_header(Request::kApiKey, version, client_id);
  protocol::Bytes own(protocol::kFramePrefixBytes + header.size() + protocol::own_size(request, version));
  std::vector<protocol::Hole> holes;
  protocol::Writer out(own, &holes);
  out.i32(static_cast<std::int32_t>(header.size() + encoded_size(request, version)));
  out.bytes(header);
  encode(request, version, out);
  return {std::move(own), std::move(holes)};
}

/// Reads past the header of a response. False if it is malformed.
bool skip_response_header(protocol::Reader& in, std::int16_t header_version, protocol::Arena& arena);

/// Decodes a frame without its length prefix. The response borrows from the frame and the arena.
template <class Response>
Outcome<Response> decode_response(ByteView frame, std::int16_t version, protocol::Arena& arena) {
  const protocol::Api& api = *protocol::find_api(Response::kApiKey);
  protocol::Reader in(frame);
  Response response;
  if (!skip_response_header(in, api.response_header_version(version), arena) ||
      protocol::decode(in, version, arena, response).has_error())
    return Failure{"malformed " + std::string(api.name) + " response"};
  return response;
}

/// Fails with "cannot ACTION: ERROR_NAME (message)" unless the code is NONE. The failure is retriable if Kafka's
/// clients retry the code.
Outcome<> require_no_error(std::string_view action, protocol::ErrorCode code,
                           std::optional<std::string_view> message = std::nullopt);

}  // namespace braid::client
