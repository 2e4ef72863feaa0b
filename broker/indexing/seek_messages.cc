#include "broker/indexing/seek_messages.h"

#include <cstddef>
#include <string_view>

#include "protocol/base/errc.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

std::size_t seek_text_bytes(const std::optional<std::string>& text) { return 4 + (text ? text->size() : 0); }

void write_seek_text(const std::optional<std::string>& text, protocol::Writer& out) {
  out.i32(text ? static_cast<std::int32_t>(text->size()) : -1);
  if (text) out.bytes(protocol::as_bytes(*text));
}

std::optional<std::string> read_seek_text(protocol::Reader& in) {
  const std::int32_t size_bytes = in.i32();
  if (size_bytes < 0) return std::nullopt;
  return std::string(protocol::as_text(in.bytes(static_cast<std::size_t>(size_bytes))));
}

}  // namespace

protocol::Bytes encode_seek_request(const SeekRequest& request) {
  protocol::Bytes body(seek_text_bytes(request.topic) + 4 + 8 + seek_text_bytes(request.key) +
                       seek_text_bytes(request.tag));
  protocol::Writer out(body);
  write_seek_text(request.topic, out);
  out.i32(request.partition);
  out.i64(request.offset);
  write_seek_text(request.key, out);
  write_seek_text(request.tag, out);
  return body;
}

protocol::Result<SeekRequest> decode_seek_request(protocol::ByteView body) {
  protocol::Reader in(body);
  SeekRequest request{read_seek_text(in).value_or(""), in.i32(), in.i64(), read_seek_text(in), read_seek_text(in)};
  if (!in.ok() || request.partition < 0 || request.offset < 0) return make_error_code(protocol::Errc::malformed);
  return request;
}

protocol::Bytes encode_seek_response(const SeekResponse& response) {
  protocol::Bytes body(2 + 8 + 1);
  protocol::Writer out(body);
  out.i16(static_cast<std::int16_t>(response.error));
  out.i64(response.offset);
  out.boolean(response.has_scanned);
  return body;
}

protocol::Result<SeekResponse> decode_seek_response(protocol::ByteView body) {
  protocol::Reader in(body);
  const SeekResponse response{static_cast<protocol::ErrorCode>(in.i16()), in.i64(), in.boolean()};
  if (!in.ok()) return make_error_code(protocol::Errc::malformed);
  return response;
}

}  // namespace braid::broker
