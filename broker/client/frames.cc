#include "broker/client/frames.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "protocol/messages/header_request.h"
#include "protocol/messages/header_response.h"

namespace braid::client {

std::size_t PreparedRequest::size_bytes() const {
  std::size_t bytes = own_.size();
  for (const protocol::Hole& hole : holes_) bytes += hole.bytes.size();
  return bytes;
}

void PreparedRequest::set_correlation_id(std::int32_t id) {
  constexpr std::size_t kCorrelationIdAt = 8;  // after the length, the API key and the version
  protocol::Writer(protocol::MutableBytes(own_).subspan(kCorrelationIdAt)).i32(id);
}

void PreparedRequest::add_pieces(std::size_t skip, std::vector<ByteView>& to) const {
  const auto add = [&](ByteView piece) {
    const std::size_t skipped = std::min(skip, piece.size());
    skip -= skipped;
    if (skipped < piece.size()) to.push_back(piece.subspan(skipped));
  };
  std::size_t at = 0;
  for (const protocol::Hole& hole : holes_) {
    add(ByteView(own_).subspan(at, hole.at - at));
    add(hole.bytes);
    at = hole.at;
  }
  add(ByteView(own_).subspan(at));
}

protocol::Bytes request_header(std::int16_t api_key, std::int16_t version, std::string_view client_id) {
  protocol::RequestHeader header;
  header.request_api_key = api_key;
  header.request_api_version = version;
  header.client_id = client_id;
  return protocol::encode_to_bytes(header, protocol::find_api(api_key)->request_header_version(version));
}

bool skip_response_header(protocol::Reader& in, std::int16_t header_version, protocol::Arena& arena) {
  protocol::ResponseHeader header;
  return protocol::decode(in, header_version, arena, header).has_value();
}

Outcome<> require_no_error(std::string_view action, protocol::ErrorCode code, std::optional<std::string_view> message) {
  if (code == protocol::ErrorCode::kNone) return {};
  std::string text = name(code).empty() ? fmt::format("cannot {}: error {}", action, static_cast<int>(code))
                                        : fmt::format("cannot {}: {}", action, name(code));
  if (message && !message->empty()) text += fmt::format(" ({})", *message);
  // Sending the same corrupt batch again cannot help.
  return Failure{text, is_retriable(code) && code != protocol::ErrorCode::kCorruptMessage, code};
}

}  // namespace braid::client
