#include "broker/api/request.h"

#include <algorithm>

#include "broker/config/resource_plan.h"
#include "protocol/base/limits.h"

namespace braid::broker {

const AdvertisedAddress& BrokerFacts::address_for(std::string_view listener) const {
  protocol::check(!addresses.empty(), "a broker that answers has an address");
  const auto found = std::ranges::find(addresses, listener, &AdvertisedAddress::listener);
  return found != addresses.end() ? *found : addresses.front();
}

std::size_t response_bytes_max() { return resource_plan().response_bytes; }

std::size_t request_arena_bytes_max() { return std::min(protocol::kArenaBytesMax, response_bytes_max()); }

std::size_t reply_header_bytes(const ReplyHead& head) {
  const bool with_tags = head.api->response_header_version(head.version) == 1;
  return protocol::kFramePrefixBytes + sizeof head.correlation_id + (with_tags ? 1 : 0);
}

Reply make_encoded_reply(const ReplyHead& head, protocol::ByteView body) {
  const std::size_t size = reply_header_bytes(head) + body.size();
  Reply reply = new_reply(size);
  protocol::Writer out(reply.frame);
  write_reply_header(head, size - protocol::kFramePrefixBytes, out);
  out.bytes(body);
  return reply;
}

void write_reply_header(const ReplyHead& head, std::size_t frame_bytes, protocol::Writer& out) {
  out.i32(static_cast<std::int32_t>(frame_bytes));
  out.i32(head.correlation_id);
  if (head.api->response_header_version(head.version) == 1) out.unsigned_varint(0);
}

}  // namespace braid::broker
