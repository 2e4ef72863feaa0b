#include "broker/tiering/store/s3/responses.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cstdlib>
#include <ctime>
#include <pugixml.hpp>
#include <utility>

#include "broker/config/time_text.h"
#include "broker/config/value.h"
#include "broker/tiering/store/object_checks.h"
#include "broker/tiering/store/s3/limits.h"
#include "protocol/base/printable.h"

namespace braid::broker {
namespace {

/// The root element, or a null node if the text is not well-formed XML. pugixml never expands or fetches entities.
pugi::xml_node load_aws_xml(pugi::xml_document& document, std::string_view text) {
  if (!document.load_buffer(text.data(), text.size(), pugi::parse_default, pugi::encoding_utf8)) return {};
  return document.document_element();
}

bool is_xml_element(pugi::xml_node node, std::string_view name) { return node.name() == name; }

std::optional<ObjectErrorCause> cause_of_s3_code(std::string_view code) {
  using enum ObjectErrorCause;
  constexpr std::array<std::pair<std::string_view, ObjectErrorCause>, 25> kCauses{{
      {"NoSuchKey", kNotFound},
      {"NoSuchBucket", kBucket},
      {"InvalidBucketName", kBucket},
      {"AccessDenied", kCredentials},
      {"ExpiredToken", kCredentials},
      {"InvalidAccessKeyId", kCredentials},
      {"InvalidToken", kCredentials},
      {"InvalidTokenId", kCredentials},
      {"SignatureDoesNotMatch", kCredentials},
      {"TokenRefreshRequired", kCredentials},
      {"XAdminUserNotFound", kCredentials},  // versitygw's code for an unknown access key id
      {"IllegalLocationConstraintException", kRegion},
      {"InvalidRegion", kRegion},
      {"PermanentRedirect", kRegion},
      {"RequestTimeTooSkewed", kClock},
      {"BadDigest", kUnavailable},  // the body was damaged on its way
      {"ConditionalRequestConflict", kUnavailable},
      {"IncompleteBody", kUnavailable},
      {"InternalError", kUnavailable},
      {"KMS.ThrottlingException", kUnavailable},
      {"OperationAborted", kUnavailable},
      {"RequestTimeout", kUnavailable},
      {"ServiceUnavailable", kUnavailable},
      {"SlowDown", kUnavailable},
      {"ThrottlingException", kUnavailable},
  }};
  for (const auto& [known, cause] : kCauses)
    if (known == code) return cause;
  return std::nullopt;
}

/// A 404 without the code NoSuchKey may come from a proxy, so it never means that an object is missing.
ObjectErrorCause cause_of_http_status(unsigned status) {
  if (status == 401 || status == 403) return ObjectErrorCause::kCredentials;
  // A 409 is a lost race, such as that of a put with a removal in the same folder of a gateway to a file system.
  const bool transient =
      status == 200 || status == 408 || status == 409 || status == 429 || (status >= 500 && status != 501);
  return transient ? ObjectErrorCause::kUnavailable : ObjectErrorCause::kRejected;
}

/// AWS has no quota, so each server reports one in its own way, some as AccessDenied or InternalError.
bool reports_full_store(unsigned status, pugi::xml_node error) {
  const std::string code = error.child_value("Code");
  const std::string text = upper_case(code + " " + error.child_value("Message"));
  const auto has = [&](std::string_view word) { return text.find(word) != std::string::npos; };
  const bool limits_rate = status == 429 || code == "SlowDown" || has("THROTTL");
  if (!limits_rate && has("QUOTA") && (has("EXCEED") || has("REACHED"))) return true;
  return status == 507 || has("STORAGEFULL") || has("INSUFFICIENTSTORAGE") || has("NO SPACE LEFT") ||
         has("STORAGE CAP EXCEEDED");
}

/// How far `now` is ahead of the Date header.
std::optional<std::int64_t> clock_lead_ms(const HttpCallReply& reply, protocol::WallTime now) {
  const std::string date(reply.header("date"));
  std::tm parts{};
  if (::strptime(date.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &parts) == nullptr) return std::nullopt;
  return now.milliseconds - std::int64_t{::timegm(&parts)} * 1000;
}

std::string s3_advice(ObjectErrorCause cause, std::string_view region, std::optional<std::int64_t> lead_ms) {
  if (cause == ObjectErrorCause::kBucket) return "the bucket in remote.storage.url does not exist";
  if (cause == ObjectErrorCause::kCredentials) return "the credentials are wrong or lack a permission";
  if (cause == ObjectErrorCause::kRegion && !is_aws_region(region)) return "remote.storage.s3.region is wrong";
  if (cause == ObjectErrorCause::kRegion) return fmt::format("set remote.storage.s3.region to '{}'", region);
  if (cause != ObjectErrorCause::kClock) return "the request failed";
  if (!lead_ms) return "this host's clock differs too much from the store's";
  return fmt::format("this host's clock is {} s {} the store's", std::abs(*lead_ms) / 1000,
                     *lead_ms > 0 ? "ahead of" : "behind");
}

std::string describe_aws_error(unsigned status, pugi::xml_node error) {
  std::string text = fmt::format("HTTP {}", status);
  if (const std::string_view code = error.child_value("Code"); !code.empty()) text.append(" ").append(code);
  if (const std::string_view why = error.child_value("Message"); !why.empty()) text.append(": ").append(why);
  return text;
}

struct S3ContentRange {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::uint64_t object_bytes = 0;
};

/// Parses "bytes FIRST-LAST/SIZE".
std::optional<S3ContentRange> parse_content_range(std::string_view text) {
  constexpr std::string_view kUnit = "bytes ";
  if (!text.starts_with(kUnit)) return std::nullopt;
  text.remove_prefix(kUnit.size());
  const std::size_t dash = text.find('-');
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos || dash > slash) return std::nullopt;
  const auto first = parse_integer(text.substr(0, dash));
  const auto last = parse_integer(text.substr(dash + 1, slash - dash - 1));
  const auto size = parse_integer(text.substr(slash + 1));
  if (!first || !last || !size || *first > *last || *last >= *size) return std::nullopt;
  return S3ContentRange{static_cast<std::uint64_t>(*first), static_cast<std::uint64_t>(*last),
                        static_cast<std::uint64_t>(*size)};
}

Outcome<AwsCredentials> with_expiry(AwsCredentials credentials, std::string_view expiration) {
  if (credentials.access_key_id.empty() || credentials.secret_access_key.empty())
    return Failure{"the response has no credentials"};
  if (expiration.empty()) return credentials;
  const Outcome<std::int64_t> time_ms = parse_time_ms(expiration, 0);
  if (time_ms.has_error()) return Failure{"the expiration in the response is malformed"};
  credentials.expires_at = protocol::WallTime{*time_ms};
  return credentials;
}

Outcome<AwsCredentials> aws_credentials_in_json(std::string_view body, std::string_view token_name) {
  boost::system::error_code error;
  const boost::json::value document = boost::json::parse(body, error);
  if (error || !document.is_object()) return Failure{"the response is not a JSON object"};
  const boost::json::value* const version = document.get_object().if_contains("Version");
  if (version != nullptr && version->is_int64() && version->get_int64() != 1)
    return Failure{"the Version of the response is not 1"};
  const auto text = [&](std::string_view name) {
    const boost::json::value* const member = document.get_object().if_contains(name);
    return member != nullptr && member->is_string() ? std::string(member->get_string()) : std::string();
  };
  return with_expiry({text("AccessKeyId"), text("SecretAccessKey"), text(token_name)}, text("Expiration"));
}

}  // namespace

bool is_s3_error_document(std::string_view body) {
  pugi::xml_document document;
  return is_xml_element(load_aws_xml(document, body), "Error");
}

std::string s3_redirect_endpoint(std::string_view body) {
  pugi::xml_document document;
  return load_aws_xml(document, body).child_value("Endpoint");
}

bool is_aws_region(std::string_view text) {
  return !text.empty() && text.size() <= kS3RegionBytesMax &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

S3Problem s3_problem(const HttpCallReply& reply, protocol::WallTime now, std::string_view signed_region) {
  pugi::xml_document document;
  pugi::xml_node error = load_aws_xml(document, reply.text());
  if (!is_xml_element(error, "Error")) error = {};
  const std::string code = reply.status == 416 ? "InvalidRange" : error.child_value("Code");
  const auto rejection = [&](std::string_view remedy, std::string usual_code) {
    return S3Problem{ObjectErrorCause::kRejected,
                     std::string(remedy),
                     std::move(usual_code),
                     {},
                     describe_aws_error(reply.status, error)};
  };
  if (code != "NoSuchKey" && reports_full_store(reply.status, error))
    return rejection(kObjectStoreIsFull, "QuotaExceeded");
  if (reply.status == 413 || code == "EntityTooLarge" || code == "MaxMessageLengthExceeded")
    return rejection(kObjectIsTooLarge, "EntityTooLarge");
  ObjectErrorCause cause = cause_of_s3_code(code).value_or(cause_of_http_status(reply.status));

  std::string_view region = error.child_value("Region");
  if (region.empty()) region = reply.header("x-amz-bucket-region");
  const bool mentions_region = !region.empty() ||
                               upper_case(error.child_value("Message")).find("REGION") != std::string::npos ||
                               std::string_view(error.child_value("Message")).find("scope") != std::string_view::npos;
  if (code == "AuthorizationHeaderMalformed" && mentions_region) cause = ObjectErrorCause::kRegion;
  if (reply.status / 100 == 3 && !region.empty()) cause = ObjectErrorCause::kRegion;
  if (cause == ObjectErrorCause::kRegion && !region.empty() && region == signed_region)
    return rejection(
        "the region is right, but this endpoint does not serve the bucket; check remote.storage.s3.endpoint", code);

  // Not every server has a code for a wrong clock.
  const std::optional<std::int64_t> lead_ms = clock_lead_ms(reply, now);
  const bool refused = cause == ObjectErrorCause::kCredentials || reply.status == 400;
  if (refused && lead_ms && std::abs(*lead_ms) > kS3ClockSkewMsMax) cause = ObjectErrorCause::kClock;

  std::string advice = s3_advice(cause, region, lead_ms);
  if (cause == ObjectErrorCause::kRejected && code.empty())
    advice = "the response is not one of S3; check remote.storage.s3.endpoint and remote.storage.s3.path.style";
  return {cause, std::move(advice), code, {}, describe_aws_error(reply.status, error)};
}

std::optional<S3Problem> s3_removal_problem(std::string_view body) {
  pugi::xml_document document;
  const pugi::xml_node result = load_aws_xml(document, body);
  if (!is_xml_element(result, "DeleteResult"))
    return S3Problem{ObjectErrorCause::kUnavailable, "the response is malformed"};
  for (const pugi::xml_node error : result.children("Error")) {
    const std::string code = error.child_value("Code");
    const ObjectErrorCause cause = cause_of_s3_code(code).value_or(ObjectErrorCause::kRejected);
    if (cause == ObjectErrorCause::kNotFound) continue;
    return S3Problem{cause, s3_advice(cause, {}, {}), code, error.child_value("Key"), describe_aws_error(200, error)};
  }
  return std::nullopt;
}

std::string s3_removal_document(std::string_view prefix, std::span<const std::string> keys) {
  struct Text final : pugi::xml_writer {
    void write(const void* data, std::size_t size) override { text.append(static_cast<const char*>(data), size); }
    std::string text;
  } output;
  pugi::xml_document document;
  pugi::xml_node root = document.append_child("Delete");
  root.append_attribute("xmlns") = "http://s3.amazonaws.com/doc/2006-03-01/";
  root.append_child("Quiet").text() = "true";
  for (const std::string& key : keys)
    root.append_child("Object").append_child("Key").text() = std::string(prefix).append(key).c_str();
  document.save(output, "", pugi::format_raw | pugi::format_no_declaration);
  return std::move(output.text);
}

Outcome<ObjectPart> s3_object_part(HttpCallReply reply, ObjectRange range) {
  // Some servers, such as rclone, send a range with status 200.
  const std::string_view header = reply.header("content-range");
  const std::optional<S3ContentRange> sent = parse_content_range(header);
  const bool is_whole = header.empty() || (sent && sent->object_bytes == reply.body.size()) ||
                        (reply.body.empty() && header.ends_with("/0"));
  if (reply.status == 200 && is_whole) {  // the server ignored the range, as S3 may for an empty object
    protocol::ByteView bytes = reply.body;
    bytes = bytes.subspan(std::min<std::uint64_t>(range.at, bytes.size()));
    bytes = bytes.first(std::min<std::uint64_t>(range.bytes, bytes.size()));
    return ObjectPart{{bytes.begin(), bytes.end()}, reply.body.size(), bytes.size() < reply.body.size()};
  }
  if (!sent || sent->first != range.at || reply.body.size() != sent->last - sent->first + 1 ||
      reply.body.size() != std::min(range.bytes, sent->object_bytes - range.at))
    return Failure{"the response does not have the requested range"};
  return ObjectPart{std::move(reply.body), sent->object_bytes};
}

Outcome<ObjectPage> s3_object_page(std::string_view body, std::string_view store_prefix, const ObjectQuery& query) {
  pugi::xml_document document;
  const pugi::xml_node result = load_aws_xml(document, body);
  if (!is_xml_element(result, "ListBucketResult")) return Failure{"the response is not a listing"};
  const std::string wanted = std::string(store_prefix).append(query.prefix);
  ObjectPage page;
  for (const pugi::xml_node entry : result.children("Contents")) {
    const std::string_view key = entry.child_value("Key");
    if (!key.starts_with(wanted) || !is_object_key(key.substr(store_prefix.size()))) continue;
    const std::optional<std::int64_t> size = parse_integer(entry.child_value("Size"));
    if (!size || *size < 0) return Failure{"the listing has a malformed size"};
    page.objects.push_back({std::string(key.substr(store_prefix.size())), static_cast<std::uint64_t>(*size)});
  }
  for (const pugi::xml_node entry : result.children("CommonPrefixes")) {
    std::string_view folder = entry.child_value("Prefix");
    if (!folder.starts_with(wanted) || folder.size() == wanted.size() || !folder.ends_with('/')) continue;
    folder.remove_prefix(store_prefix.size());
    if (is_object_key(folder.substr(0, folder.size() - 1))) page.folders.emplace_back(folder);
  }
  if (parse_boolean(result.child_value("IsTruncated")) == true) {
    page.continuation = result.child_value("NextContinuationToken");
    if (page.continuation.empty() || page.continuation == query.continuation)
      return Failure{"the listing is truncated, but does not say how to continue"};
  }
  return page;
}

Outcome<AwsCredentials> parse_sts_credentials(std::string_view body) {
  pugi::xml_document document;
  const pugi::xml_node root = load_aws_xml(document, body);
  const char* const result =
      is_xml_element(root, "AssumeRoleResponse") ? "AssumeRoleResult" : "AssumeRoleWithWebIdentityResult";
  const pugi::xml_node given = root.child(result).child("Credentials");
  return with_expiry(
      {given.child_value("AccessKeyId"), given.child_value("SecretAccessKey"), given.child_value("SessionToken")},
      given.child_value("Expiration"));
}

Outcome<AwsCredentials> parse_json_credentials(std::string_view body) { return aws_credentials_in_json(body, "Token"); }

Outcome<AwsCredentials> parse_process_credentials(std::string_view output) {
  return aws_credentials_in_json(output, "SessionToken");
}

std::string describe_aws_refusal(const HttpCallReply& reply) {
  pugi::xml_document document;
  const pugi::xml_node root = load_aws_xml(document, reply.text());
  return describe_aws_error(reply.status, is_xml_element(root, "ErrorResponse") ? root.child("Error") : root);
}

std::string without_secrets(std::string text, std::initializer_list<std::string_view> secrets) {
  constexpr std::string_view kHidden = "[hidden]";
  for (const std::string_view secret : secrets) {
    if (secret.empty()) continue;
    std::string kept;
    std::size_t begin = 0;
    for (std::size_t at = text.find(secret); at != std::string::npos; at = text.find(secret, begin)) {
      kept.append(text, begin, at - begin).append(kHidden);
      begin = at + secret.size();
    }
    text = std::move(kept.append(text, begin));
  }
  if (text.size() > kS3ExplanationBytesMax) text.replace(kS3ExplanationBytesMax, std::string::npos, "...");
  return protocol::printable(text);
}

}  // namespace braid::broker
