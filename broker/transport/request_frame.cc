#include "broker/transport/request_frame.h"

#include "broker/transport/transport_errc.h"
#include "protocol/messages/api.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/header_request.h"
#include "protocol/messages/header_response.h"
#include "protocol/wire/frame.h"

namespace braid::broker {

protocol::Bytes frame_request(std::int16_t api_key, std::int16_t version, protocol::ByteView body) {
  const protocol::Api* const api = protocol::find_api(api_key);
  const std::int16_t header_version = api != nullptr ? api->request_header_version(version) : std::int16_t{1};
  protocol::RequestHeader header;
  header.request_api_key = api_key;
  header.request_api_version = version;
  header.correlation_id = api_key;
  header.client_id = "braid";
  const std::size_t size = encoded_size(header, header_version) + body.size();
  protocol::Bytes frame(protocol::kFramePrefixBytes + size);
  protocol::Writer out(frame);
  out.i32(static_cast<std::int32_t>(size));
  encode(header, header_version, out);
  out.bytes(body);
  return frame;
}

protocol::Result<protocol::ByteView> unframe_response(std::int16_t api_key, std::int16_t version,
                                                      protocol::ByteView frame) {
  const protocol::Api* const api = protocol::find_api(api_key);
  const std::int16_t header_version = api != nullptr ? api->response_header_version(version) : std::int16_t{0};
  protocol::Reader in(frame);
  protocol::Arena arena;
  protocol::ResponseHeader header;
  if (protocol::decode(in, header_version, arena, header).has_error() || header.correlation_id != api_key)
    return make_error_code(TransportErrc::unexpected_response);
  return frame.last(in.remaining());
}

}  // namespace braid::broker
