#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/base/clock.h"

/// AWS Signature Version 4, as S3 uses it. All functions are pure.
namespace braid::broker {

struct AwsCredentials {
  std::string access_key_id = {};
  std::string secret_access_key = {};
  std::string session_token = {};  // empty for a long-term key
  std::optional<protocol::WallTime> expires_at = {};

  bool operator==(const AwsCredentials&) const = default;
};

using S3Fields = std::map<std::string, std::string>;

struct S3Request {
  std::string method = {};
  std::string path = {};  // not encoded
  S3Fields query = {};    // not encoded
  S3Fields headers = {};  // with names in lower case, and values without leading, trailing or repeated spaces
  std::string body = {};
  bool streams_body = false;  // the signature then covers the Content-MD5 header instead of the body
  std::string_view service = "s3";
};

/// Percent-encodes everything except letters, digits, "-._~" and the characters in `kept`.
std::string aws_uri_encode(std::string_view text, std::string_view kept = {});
/// The fields as a query string or form, sorted by their encoded names.
std::string aws_query_string(const S3Fields& fields);
/// The encoded path and query for the request line.
std::string s3_request_target(const S3Request& request);

/// The headers of the request, and those that authenticate it. `host` is signed, but not returned.
S3Fields sign_s3_request(const S3Request& request, std::string_view host, std::string_view region,
                         const AwsCredentials& credentials, protocol::WallTime now);

}  // namespace braid::broker
