#include "broker/tiering/store/s3/credential_chain.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/text_encoding.h"
#include "broker/config/value.h"
#include "broker/tiering/store/s3/credential_process.h"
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

Outcome<> require_sendable_credentials(const AwsCredentials& credentials) {
  if (is_aws_header_text(credentials.access_key_id) && is_aws_header_text(credentials.session_token)) return {};
  return Failure{"the access key id or the session token contains a character that is not printable ASCII"};
}

Outcome<std::string> load_aws_token(const std::string& path) {
  const TextFile file = load_text_file(path, kAwsCredentialBytesMax);
  if (!file.problem.empty()) return Failure{file.problem};
  return std::string(trimmed(without_byte_order_mark(file.text)));
}

class AwsCredentialLookup {
 public:
  AwsCredentialLookup(const AwsCredentialSettings& settings, HttpCaller& http, std::chrono::milliseconds timeout,
                      const protocol::Clock& clock)
      : settings_(settings), http_(http), timeout_(timeout), clock_(clock) {}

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
        return read_profile(settings_.profile.name_or_default(), 0);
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

  /// Returns the body of a successful response. `secrets` are removed from the text of a refusal.
  Outcome<std::string> fetch(const HttpUrl& server, HttpClientRequest request,
                             std::initializer_list<std::string_view> secrets) {
    const protocol::Result<HttpCallReply> reply = http_.call({server, std::move(request), timeout_});
    if (reply.has_error()) return Failure{server.authority + ": " + reply.error().message(), true};
    if (reply->status == 200) return std::string(reply->text());
    return Failure{without_secrets(describe_aws_refusal(*reply), secrets),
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
    TRY(const std::string body, fetch(identity.sts, std::move(post), {token}));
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
    TRY(const std::string body, fetch(container.url, std::move(get), {token}));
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
      return fetch(server, {"GET", path, {{"X-aws-ec2-metadata-token", token}}, {}, kS3ShortResponseBytesMax}, {token});
    };
    const std::string roles_path = "/latest/meta-data/iam/security-credentials/";
    TRY(const std::string roles, get(roles_path));
    const std::string_view role = trimmed(std::string_view(roles).substr(0, roles.find('\n')));
    if (role.empty()) return Failure{"the instance has no role"};
    TRY(const std::string body, get(roles_path + aws_uri_encode(role, "+=,@")));
    return parse_json_credentials(body);
  }

  /// `depth` counts the profiles that have led to this one through source_profile.
  FoundAwsCredentials read_profile(const std::string& name, int depth) {
    const AwsProfileFiles& files = settings_.profile.files;
    TRY(S3Fields fields, load_aws_profile(files, name));
    if (fields.empty() && (depth > 0 || !settings_.profile.name.empty())) {
      return Failure{fmt::format("the profile '{}' in {} is not in {} or {}", name,
                                 depth > 0 ? "source_profile" : "AWS_PROFILE", files.credentials_path,
                                 files.config_path)};
    }
    AwsCredentials found{fields["aws_access_key_id"], fields["aws_secret_access_key"], fields["aws_session_token"]};
    const bool has_keys = !found.access_key_id.empty() && !found.secret_access_key.empty();
    // The keys of a source profile win over its role, so a profile may be its own source.
    if (fields.contains("role_arn") && (depth == 0 || !has_keys)) return assume_role(name, std::move(fields), depth);
    if (has_keys) return found;
    if (fields.contains("credential_process")) {
      const auto is_cancelled = [this] { return !http_.pause({}); };
      return from(fmt::format("the credential_process of the profile '{}'", name),
                  run_credential_process(fields["credential_process"], timeout_, is_cancelled));
    }
    if (fields.contains("sso_session") || fields.contains("sso_start_url"))
      return Failure{fmt::format("the profile '{}' uses single sign-on, which needs a credential_process", name)};
    if (found == AwsCredentials{} && depth == 0) return std::nullopt;
    return Failure{fmt::format("the profile '{}' needs both aws_access_key_id and aws_secret_access_key", name)};
  }

  FoundAwsCredentials assume_role(const std::string& name, S3Fields fields, int depth) {
    const auto problem = [&](std::string_view why) {
      return Failure{fmt::format("the profile '{}' uses role_arn, but {}", name, why)};
    };
    if (fields.contains("mfa_serial")) return problem("a broker cannot enter a code for mfa_serial");
    if (depth == kAwsSourceProfilesMax) return problem("its chain of source_profile does not end");
    if (fields.count("source_profile") + fields.count("credential_source") + fields.count("web_identity_token_file") !=
        1)
      return problem("needs exactly one of source_profile, credential_source and web_identity_token_file");
    if (!settings_.profile.sts) return problem("the URL of STS is not valid; set remote.storage.s3.sts.endpoint");
    const HttpUrl& sts = *settings_.profile.sts;
    fields.try_emplace("role_session_name", "braid");
    if (fields.contains("web_identity_token_file"))
      return from("STS",
                  ask_sts({sts, fields["web_identity_token_file"], fields["role_arn"], fields["role_session_name"]}));
    TRY(const std::optional<AwsCredentials> source, fields.contains("source_profile")
                                                        ? read_profile(fields["source_profile"], depth + 1)
                                                        : ask_credential_source(fields["credential_source"]));
    if (!source)
      return problem("its credential_source is unknown, not set up, or not listed in remote.storage.s3.credentials");
    return from("STS", ask_sts_for_role(sts, fields, *source));
  }

  FoundAwsCredentials ask_credential_source(std::string_view name) {
    if (equal_ignoring_case(name, "Environment")) return ask(AwsCredentialSource::kEnvironment);
    if (equal_ignoring_case(name, "EcsContainer")) return ask(AwsCredentialSource::kContainer);
    if (equal_ignoring_case(name, "Ec2InstanceMetadata")) return ask(AwsCredentialSource::kInstance);
    return std::nullopt;
  }

  Outcome<AwsCredentials> ask_sts_for_role(const HttpUrl& sts, const S3Fields& profile, const AwsCredentials& source) {
    TRY_DO(require_sendable_credentials(source));
    S3Fields form{{"Action", "AssumeRole"},
                  {"RoleArn", profile.at("role_arn")},
                  {"RoleSessionName", profile.at("role_session_name")},
                  {"Version", "2011-06-15"}};
    if (profile.contains("external_id")) form["ExternalId"] = profile.at("external_id");
    if (profile.contains("duration_seconds")) form["DurationSeconds"] = profile.at("duration_seconds");
    S3Request request{.method = "POST", .path = sts.target, .body = aws_query_string(form), .service = "sts"};
    request.headers["content-type"] = "application/x-www-form-urlencoded";
    const S3Fields headers =
        sign_s3_request(request, sts.authority, settings_.profile.region, source, clock_.wall_now());
    HttpClientRequest post{
        "POST", sts.target, {headers.begin(), headers.end()}, request.body, kS3ShortResponseBytesMax};
    TRY(const std::string body,
        fetch(sts, std::move(post), {source.session_token, source.secret_access_key, source.access_key_id}));
    return parse_sts_credentials(body);
  }

  const AwsCredentialSettings& settings_;
  HttpCaller& http_;
  const std::chrono::milliseconds timeout_;
  const protocol::Clock& clock_;
};

}  // namespace

Outcome<AwsCredentials> find_aws_credentials(const AwsCredentialSettings& settings, HttpCaller& http,
                                             std::chrono::milliseconds timeout, const protocol::Clock& clock) {
  TRY(AwsCredentials found, AwsCredentialLookup(settings, http, timeout, clock).find());
  TRY_DO(require_sendable_credentials(found));
  return found;
}

}  // namespace braid::broker
