#include "broker/tiering/store/s3/signature.h"

#include <fmt/format.h>

#include <array>
#include <ctime>

#include "broker/security/sasl/crypto.h"
#include "protocol/base/hex.h"

namespace braid::broker {
namespace {

std::string aws_sha256_hex(std::string_view text) {
  return protocol::to_hex(scram_hash(ScramMechanism::kSha256, protocol::as_bytes(text)));
}

protocol::Bytes aws_hmac(protocol::ByteView key, std::string_view text) {
  return scram_hmac(ScramMechanism::kSha256, key, text);
}

/// Such as 20130524T000000Z.
std::string aws_timestamp(protocol::WallTime time) {
  const std::time_t seconds = time.milliseconds / 1000;
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%SZ", &parts)};
}

}  // namespace

std::string aws_uri_encode(std::string_view text, std::string_view kept) {
  constexpr std::string_view kUnreserved = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~";
  std::string encoded;
  for (const char c : text) {
    if (kUnreserved.find(c) != std::string_view::npos || kept.find(c) != std::string_view::npos) {
      encoded += c;
    } else {
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

std::string aws_query_string(const S3Fields& fields) {
  S3Fields encoded;
  for (const auto& [name, value] : fields) encoded.emplace(aws_uri_encode(name), aws_uri_encode(value));
  std::string text;
  for (const auto& [name, value] : encoded) text.append(text.empty() ? "" : "&").append(name).append("=").append(value);
  return text;
}

std::string s3_request_target(const S3Request& request) {
  std::string target = aws_uri_encode(request.path, "/");
  if (!request.query.empty()) target.append("?").append(aws_query_string(request.query));
  return target;
}

S3Fields sign_s3_request(const S3Request& request, std::string_view host, std::string_view region,
                         const AwsCredentials& credentials, protocol::WallTime now) {
  const std::string timestamp = aws_timestamp(now);
  const std::string day = timestamp.substr(0, timestamp.find('T'));
  const std::string payload_hash = request.streams_body ? "UNSIGNED-PAYLOAD" : aws_sha256_hex(request.body);
  S3Fields headers = request.headers;
  headers["host"] = host;
  headers["x-amz-content-sha256"] = payload_hash;
  headers["x-amz-date"] = timestamp;
  if (!credentials.session_token.empty()) headers["x-amz-security-token"] = credentials.session_token;

  std::string names;
  std::string lines;
  for (const auto& [name, value] : headers) {
    names.append(names.empty() ? "" : ";").append(name);
    lines.append(name).append(":").append(value).append("\n");
  }
  const std::string canonical = fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, aws_uri_encode(request.path, "/"),
                                            aws_query_string(request.query), lines, names, payload_hash);
  const std::string scope = fmt::format("{}/{}/{}/aws4_request", day, region, request.service);
  protocol::Bytes key = aws_hmac(protocol::as_bytes("AWS4" + credentials.secret_access_key), day);
  for (const std::string_view part : {region, request.service, std::string_view("aws4_request")})
    key = aws_hmac(key, part);
  const protocol::Bytes signature =
      aws_hmac(key, fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", timestamp, scope, aws_sha256_hex(canonical)));

  headers.erase("host");
  headers["authorization"] = fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                                         credentials.access_key_id, scope, names, protocol::to_hex(signature));
  return headers;
}

}  // namespace braid::broker
