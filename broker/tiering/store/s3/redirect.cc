#include "broker/tiering/store/s3/redirect.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "broker/tiering/store/s3/responses.h"

namespace braid::broker {
namespace {

std::string aws_uri_decode(std::string_view text) {
  std::string decoded;
  while (!text.empty()) {
    unsigned char byte = 0;
    const bool is_escape = text.size() >= 3 && text.front() == '%' &&
                           std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr == text.data() + 3;
    decoded += is_escape ? static_cast<char>(byte) : text.front();
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return decoded;
}

/// Removes the text up to the first separator, and returns it decoded.
std::string take_uri_part(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return aws_uri_decode(part);
}

S3Fields parse_aws_query(std::string_view text) {
  S3Fields fields;
  while (!text.empty()) {
    std::string_view field = text.substr(0, text.find('&'));
    text.remove_prefix(std::min(field.size() + 1, text.size()));
    const std::string name = take_uri_part(field, '=');
    if (!name.empty()) fields[name] = aws_uri_decode(field);
  }
  return fields;
}

std::optional<HttpUrl> s3_redirect_location(const HttpUrl& from, const HttpCallReply& reply) {
  if (!reply.header("location").empty()) return resolve_http_url(from, reply.header("location"));
  const std::string endpoint = s3_redirect_endpoint(reply.text());
  if (endpoint.empty()) return std::nullopt;
  return resolve_http_url(from, "//" + endpoint + from.target);
}

}  // namespace

bool is_s3_redirect(const HttpCallReply& reply) { return reply.status == 307 || reply.status == 308; }

Outcome<S3Hop> follow_s3_redirect(S3Hop hop, const HttpCallReply& reply, std::string_view object_path) {
  const std::optional<HttpUrl> location = s3_redirect_location(hop.server, reply);
  if (!location) return Failure{"the redirect has no valid location"};
  if (hop.server.secure && !location->secure) return Failure{"a redirect from HTTPS to HTTP is not followed"};
  std::string_view target = location->target;
  hop.request.path = take_uri_part(target, '?');
  S3Fields query = parse_aws_query(target);
  hop.is_presigned = query.contains("X-Amz-Signature") || query.contains("Signature");
  const bool may_rename = object_path == "/" || (hop.is_presigned && hop.request.method == "GET");
  if (!may_rename && !hop.request.path.ends_with(object_path)) return Failure{"the redirect names another object"};
  hop.server = *location;
  if (!hop.is_presigned) {
    hop.request.query.merge(query);  // S3 may add a routing parameter
    hop.server.target = s3_request_target(hop.request);
  }
  if (const std::string_view region = reply.header("x-amz-bucket-region"); is_aws_region(region)) hop.region = region;
  return hop;
}

}  // namespace braid::broker
