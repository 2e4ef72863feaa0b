#include "broker/tiering/store/s3/credential_chain.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/text_encoding.h"
#include "broker/config/value.h"
#include "broker/tiering/store/s3/limits.h"
#include "broker/tiering/store/s3/responses.h"

namespace braid::broker {
namespace {

/// Empty if the source does not apply.
using FoundAwsCredentials = Outcome<std::optional<AwsCredentials>>;

/// Whether the text can be sent in a header as it is.
bool is_aws_header_text(std::string_view text) {
  return text.size() <= kAwsCredentialBytesMax &&
         std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

Outcome<std::string> load_aws_token(const std::string& path) {
  const TextFile file = load_text_file(path, kAwsCredentialBytesMax);
  if (!file.problem.empty()) return Failure{file.problem};
  return std::string(trimmed(without_byte_order_mark(file.text)));
}

/// A comment after a value needs a space before it, because a secret may contain '#' or ';'.
std::string_view without_profile_comment(std::string_view line) {
  for (const std::string_view mark : {" #", " ;", "\t#", "\t;"}) line = line.substr(0, line.find(mark));
  line = trimmed(line);
  return line.starts_with('#') || line.starts_with(';') ? std::string_view() : line;
}

bool is_profile_header(std::string_view header, std::string_view name, bool is_config_file) {
  constexpr std::string_view kWord = "profile ";
  header = trimmed(header.substr(1, header.find(']') - 1));
  if (!is_config_file || header == "default") return header == name;
  return header.starts_with(kWord) && trimmed(header.substr(kWord.size())) == name;
}

class AwsCredentialLookup {
 public:
  AwsCredentialLookup(const AwsCredentialSettings& settings, HttpCaller& http, std::chrono::milliseconds timeout)
      : settings_(settings), http_(http), timeout_(timeout) {}

  Outcome<AwsCredentials> find() {
    if (settings_.configured) return *settings_.configured;
    for (const AwsCredentialSource source : settings_.sources) {
      TRY(std::optional<AwsCredentials> found, ask(source));
      if (found) return *std::move(found);
    }
    return Failure{
        "there are no credentials; set remote.storage.s3.access.key.id and remote.storage.s3.secret.access.key, "
        "or see remote.storage.s3.credentials"};
  }

 private:
  FoundAwsCredentials ask(AwsCredentialSource source) {
    switch (source) {
      case AwsCredentialSource::kEnvironment:
        return settings_.environment;
      case AwsCredentialSource::kWebIdentity:
        return settings_.web_identity ? from("STS", ask_sts(*settings_.web_identity)) : std::nullopt;
      case AwsCredentialSource::kProfile:
        return read_profile(settings_.profile);
      case AwsCredentialSource::kContainer:
        return settings_.container ? from("the container endpoint", ask_container(*settings_.container)) : std::nullopt;
      case AwsCredentialSource::kInstance:
        return settings_.instance ? from("the instance metadata service", ask_instance(*settings_.instance))
                                  : std::nullopt;
    }
    return std::nullopt;
  }

  static FoundAwsCredentials from(std::string_view source, Outcome<AwsCredentials> found) {
    if (found.has_value()) return *std::move(found);
    return Failure{fmt::format("cannot get credentials from {}: {}", source, found.error().message),
                   found.error().retriable};
  }

  /// Returns the body of a successful response. `secret` is the token that the request carries.
  Outcome<std::string> fetch(const HttpUrl& server, HttpClientRequest request, std::string_view secret) {
    const protocol::Result<HttpCallReply> reply = http_.call({server, std::move(request), timeout_});
    if (reply.has_error()) return Failure{server.authority + ": " + reply.error().message(), true};
    if (reply->status == 200) return std::string(reply->text());
    return Failure{without_secrets(describe_aws_refusal(*reply), {secret}),
                   reply->status == 429 || reply->status >= 500};
  }

  Outcome<AwsCredentials> ask_sts(const AwsCredentialSettings::WebIdentity& identity) {
    TRY(const std::string token, load_aws_token(identity.token_path));
    const std::string form = aws_query_string({{"Action", "AssumeRoleWithWebIdentity"},
                                               {"RoleArn", identity.role},
                                               {"RoleSessionName", identity.session_name},
                                               {"Version", "2011-06-15"},
                                               {"WebIdentityToken", token}});
    HttpClientRequest post{"POST", identity.sts.target, {}, form, kS3ShortResponseBytesMax};
    post.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
    TRY(const std::string body, fetch(identity.sts, std::move(post), token));
    return parse_sts_credentials(body);
  }

  Outcome<AwsCredentials> ask_container(const AwsCredentialSettings::Container& container) {
    std::string token = container.token;
    if (!container.token_path.empty()) {
      TRY(token, load_aws_token(container.token_path));
    }
    if (!is_aws_header_text(token)) return Failure{"the authorization token contains a control character"};
    HttpClientRequest get{"GET", container.url.target, {}, {}, kS3ShortResponseBytesMax};
    if (!token.empty()) get.headers.emplace_back("Authorization", token);
    TRY(const std::string body, fetch(container.url, std::move(get), token));
    return parse_json_credentials(body);
  }

  /// Uses version 2 of the service, which needs a session token.
  Outcome<AwsCredentials> ask_instance(const HttpUrl& server) {
    HttpClientRequest put{"PUT", "/latest/api/token", {}, {}, kS3ShortResponseBytesMax};
    put.headers.emplace_back("X-aws-ec2-metadata-token-ttl-seconds", "300");
    TRY(const std::string session, fetch(server, std::move(put), {}));
    const std::string_view token = trimmed(session);
    if (!is_aws_header_text(token)) return Failure{"the session token contains a control character"};
    const auto get = [&](const std::string& path) {
      return fetch(server, {"GET", path, {{"X-aws-ec2-metadata-token", token}}, {}, kS3ShortResponseBytesMax}, token);
    };
    const std::string roles_path = "/latest/meta-data/iam/security-credentials/";
    TRY(const std::string roles, get(roles_path));
    const std::string_view role = trimmed(std::string_view(roles).substr(0, roles.find('\n')));
    if (role.empty()) return Failure{"the instance has no role"};
    TRY(const std::string body, get(roles_path + aws_uri_encode(role, "+=,@")));
    return parse_json_credentials(body);
  }

  static FoundAwsCredentials read_profile(const AwsCredentialSettings::Profile& profile) {
    const std::string name = profile.name.empty() ? "default" : profile.name;
    S3Fields fields;
    for (const bool is_config_file : {false, true}) {
      const std::string& path = is_config_file ? profile.config_path : profile.credentials_path;
      if (path.empty() || path == "/dev/null" || ::access(path.c_str(), F_OK) != 0) continue;
      const TextFile file = load_text_file(path);
      if (!file.problem.empty()) return Failure{"cannot get credentials from the profile file: " + file.problem};
      fields.merge(parse_aws_profile(file.text, name, is_config_file));
    }
    if (fields.empty() && !profile.name.empty())
      return Failure{fmt::format("the profile '{}' in AWS_PROFILE is not in {}", name, profile.credentials_path)};
    AwsCredentials found{fields["aws_access_key_id"], fields["aws_secret_access_key"], fields["aws_session_token"]};
    const bool has_keys = !found.access_key_id.empty() && !found.secret_access_key.empty();
    for (const char* const other : {"role_arn", "sso_session", "sso_start_url", "credential_process"}) {
      if (fields.contains(other) && (!has_keys || std::string_view(other) == "role_arn"))
        return Failure{fmt::format("the profile '{}' uses {}, but only access keys are supported", name, other)};
    }
    if (has_keys) return found;
    if (found == AwsCredentials{}) return std::nullopt;
    return Failure{fmt::format("the profile '{}' needs both aws_access_key_id and aws_secret_access_key", name)};
  }

  const AwsCredentialSettings& settings_;
  HttpCaller& http_;
  const std::chrono::milliseconds timeout_;
};

}  // namespace

Outcome<AwsCredentials> find_aws_credentials(const AwsCredentialSettings& settings, HttpCaller& http,
                                             std::chrono::milliseconds timeout) {
  TRY(AwsCredentials found, AwsCredentialLookup(settings, http, timeout).find());
  if (!is_aws_header_text(found.access_key_id) || !is_aws_header_text(found.session_token))
    return Failure{"the access key id or the session token contains a character that is not printable ASCII"};
  return found;
}

S3Fields parse_aws_profile(std::string_view text, std::string_view name, bool is_config_file) {
  S3Fields fields;
  bool is_inside = false;
  for (text = without_byte_order_mark(text); !text.empty();) {
    const std::string_view whole = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(whole.size() + 1, text.size()));
    const std::string_view line = without_profile_comment(whole);
    const std::size_t equals = line.find('=');
    if (line.starts_with('[')) {
      is_inside = is_profile_header(line, name, is_config_file);
    } else if (is_inside && equals != std::string_view::npos) {
      std::string key(trimmed(line.substr(0, equals)));
      for (char& c : key)
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
      fields[key] = trimmed(line.substr(equals + 1));
    }
  }
  return fields;
}

}  // namespace braid::broker
