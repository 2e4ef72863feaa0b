#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "broker/tiering/store/object_store.h"
#include "broker/tiering/store/s3/signature.h"
#include "broker/transport/http_caller.h"

/// What the responses of S3 and of the credential services mean. All functions are pure, and accept any input.
namespace braid::broker {

/// Why a request failed.
struct S3Problem {
  ObjectErrorCause cause = ObjectErrorCause::kUnavailable;
  std::string reason = {};
  std::string code = {};         // such as NoSuchKey; empty if the response has none
  std::string key = {};          // the whole key that a DeleteObjects request could not remove
  std::string explanation = {};  // the server's own words, which need without_secrets()
};

/// Whether the body is an error document, which S3 may also send with status 200.
bool is_s3_error_document(std::string_view body);
/// Explains a response that is not a success. `now` is this host's time, and `signed_region` the request's region.
S3Problem s3_problem(const HttpCallReply& reply, protocol::WallTime now, std::string_view signed_region = {});
/// The host that the body of a redirect names, or nothing.
std::string s3_redirect_endpoint(std::string_view body);
/// Whether text from a server can be the name of a region.
bool is_aws_region(std::string_view text);
/// The first key that the body of a DeleteObjects response reports as not removed, or a problem with the body itself.
std::optional<S3Problem> s3_removal_problem(std::string_view body);
/// The body of a DeleteObjects request.
std::string s3_removal_document(std::string_view prefix, std::span<const std::string> keys);

/// Takes the requested range from a response with status 200 or 206. It fails if the server sent another one.
Outcome<ObjectPart> s3_object_part(HttpCallReply reply, ObjectRange range);
/// Parses a ListObjectsV2 response, and removes `store_prefix` from its keys. It omits entries that are outside of the
/// query or not valid keys, such as the folder markers of other programs.
Outcome<ObjectPage> s3_object_page(std::string_view body, std::string_view store_prefix, const ObjectQuery& query);

/// Parse the XML of STS, and the JSON of the container endpoint, the instance metadata service and a process.
Outcome<AwsCredentials> parse_sts_credentials(std::string_view body);
Outcome<AwsCredentials> parse_json_credentials(std::string_view body);
Outcome<AwsCredentials> parse_process_credentials(std::string_view output);
/// The status, and the code and message of an XML error if there is one.
std::string describe_aws_refusal(const HttpCallReply& reply);

/// Replaces each secret in text from a server, and then shortens the text.
std::string without_secrets(std::string text, std::initializer_list<std::string_view> secrets);

}  // namespace braid::broker
