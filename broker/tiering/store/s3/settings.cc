#include "broker/tiering/store/s3/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/asio/ip/address.hpp>
#include <initializer_list>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/tiering/store/limits.h"
#include "broker/tiering/store/object_store.h"

namespace braid::broker {
namespace {

constexpr std::string_view kS3UrlKey = "remote.storage.url";
constexpr std::string_view kS3EndpointKey = "remote.storage.s3.endpoint";
constexpr std::string_view kS3PathStyleKey = "remote.storage.s3.path.style";
constexpr std::string_view kS3HostCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-";

/// A value, and the key or variable that it came from.
struct AwsSetting {
  std::string value;
  std::string origin;

  Failure problem(std::string_view why) const { return {fmt::format("{}={}: {}", origin, excerpt(value), why)}; }
};

bool is_aws_word(std::string_view text, std::string_view punctuation) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
           punctuation.find(c) != std::string_view::npos;
  });
}

std::optional<boost::asio::ip::address> literal_address_of(const HttpUrl& url) {
  boost::system::error_code is_name;
  boost::asio::ip::address address = boost::asio::ip::make_address(url.address.host, is_name);
  if (is_name) return std::nullopt;
  return address;
}

Outcome<HttpUrl> parse_aws_url(const AwsSetting& setting) {
  if (setting.value.find('@') != std::string::npos)  // problem() would print the password
    return Failure{setting.origin + ": a user name or password in the URL is not supported"};
  std::optional<HttpUrl> url = parse_http_url(setting.value);
  if (!url) return setting.problem("must be an https:// or http:// URL");
  return *std::move(url);
}

std::string aws_service_url(std::string_view service, std::string_view region) {
  return fmt::format("https://{}.{}.amazonaws.com{}", service, region, region.starts_with("cn-") ? ".cn" : "");
}

class S3SettingsReader {
 public:
  S3SettingsReader(const Config& config, const AwsVariables& variable) : config_(config), variable_(variable) {}

  Outcome<S3Settings> read() {
    if (std::ranges::count(config_.list("remote.storage.s3.credentials"), std::string_view("profile")) > 0)
      load_profile();
    const AwsSetting region =
        setting("remote.storage.s3.region", {"AWS_REGION", "AWS_DEFAULT_REGION"}, "us-east-1", {"region"});
    if (!is_aws_word(region.value, "-_.")) return region.problem("must be a region, such as eu-west-1");
    settings_.region = region.value;
    settings_.timeout = std::chrono::milliseconds(config_.integer("remote.storage.s3.timeout.ms"));
    TRY(const std::string bucket, read_url());
    TRY_DO(read_endpoint(bucket));
    TRY_DO(read_encryption());
    TRY_DO(read_credentials());
    return std::move(settings_);
  }

 private:
  /// The key if it is set, otherwise the first variable that is, otherwise the first property of the profile.
  AwsSetting setting(std::string_view key, std::initializer_list<const char*> variables, std::string fallback,
                     std::initializer_list<const char*> properties = {}) const {
    if (!key.empty() && !config_.text(key).empty()) return {std::string(config_.text(key)), std::string(key)};
    for (const char* const name : variables)
      if (std::string value = variable(name); !value.empty()) return {std::move(value), name};
    for (const char* const name : properties)
      if (profile_.contains(name)) return {profile_.at(name), fmt::format("the AWS profile's {}", name)};
    return {std::move(fallback), std::string(key)};
  }

  /// Secrets that come from files often end with a line break.
  std::string variable(const char* name) const { return std::string(trimmed(variable_(name))); }
  Failure problem(std::string_view key, std::string_view why) const { return {problem_with(config_, key, why)}; }

  /// Returns the bucket.
  Outcome<std::string> read_url() {
    std::string_view path = config_.text(kS3UrlKey).substr(std::string_view("s3://").size());
    std::string bucket(path.substr(0, path.find('/')));
    if (!is_aws_word(bucket, "-_.") || bucket.starts_with('.'))
      return problem(kS3UrlKey,
                     "must be s3://BUCKET or s3://BUCKET/PREFIX; a host belongs in remote.storage.s3.endpoint");
    path.remove_prefix(std::min(bucket.size() + 1, path.size()));
    if (path.ends_with('/')) path.remove_suffix(1);
    if (!path.empty() && (!is_object_key(path) || path.size() > kObjectPrefixBytesMax))
      return problem(kS3UrlKey,
                     "the prefix must have at most 300 ASCII characters, and no part of it may be empty or "
                     "start with a dot");
    if (!path.empty()) settings_.prefix = std::string(path) + "/";
    settings_.url = fmt::format("s3://{}{}{}", bucket, path.empty() ? "" : "/", path);
    return bucket;
  }

  Outcome<> read_endpoint(const std::string& bucket) {
    const std::string aws = aws_service_url("s3", settings_.region);
    const AwsSetting endpoint =
        setting(kS3EndpointKey, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}, aws, {"s3.endpoint_url", "endpoint_url"});
    if (endpoint.value.find('?') != std::string::npos)  // problem() would print a key in the query
      return Failure{endpoint.origin + ": a query in the URL is not supported"};
    TRY(settings_.server, parse_aws_url(endpoint));
    HttpUrl& server = settings_.server;
    if (server.target.find('%') != std::string::npos) return endpoint.problem("must not contain '%'");
    settings_.bucket_path = server.target.substr(0, server.target.find_last_not_of('/') + 1);

    const bool fits_certificate = bucket.find_first_not_of(kS3HostCharacters) == std::string::npos;
    const bool path_style =
        config_.value(kS3PathStyleKey) ? config_.boolean(kS3PathStyleKey) : endpoint.value != aws || !fits_certificate;
    if (path_style) {
      settings_.bucket_path.append("/").append(bucket);
      return {};
    }
    if (literal_address_of(server)) return problem(kS3PathStyleKey, "must be true if the endpoint is an IP address");
    server.address.host = bucket + "." + server.address.host;
    server.authority = bucket + "." + server.authority;
    return {};
  }

  Outcome<> read_encryption() {
    constexpr std::string_view kKmsKey = "remote.storage.s3.encryption.kms.key.id";
    const std::string_view method = config_.text("remote.storage.s3.encryption");
    if (method != "none") settings_.put_headers["x-amz-server-side-encryption"] = method;
    const std::string_view key_id = config_.text(kKmsKey);
    if (key_id.empty()) return {};
    if (!method.starts_with("aws:kms")) return problem(kKmsKey, "needs remote.storage.s3.encryption=aws:kms");
    if (!is_aws_word(key_id, "-_.:/")) return problem(kKmsKey, "must be the id, alias or ARN of a key");
    settings_.put_headers["x-amz-server-side-encryption-aws-kms-key-id"] = key_id;
    return {};
  }

  Outcome<> read_credentials() {
    AwsCredentials given{std::string(config_.text("remote.storage.s3.access.key.id")),
                         std::string(config_.text("remote.storage.s3.secret.access.key")),
                         std::string(config_.text("remote.storage.s3.session.token"))};
    if (given != AwsCredentials{}) {
      if (given.access_key_id.empty() || given.secret_access_key.empty())
        return Failure{"set both remote.storage.s3.access.key.id and remote.storage.s3.secret.access.key, or neither"};
      settings_.credentials.configured = std::move(given);
      return {};
    }
    constexpr std::array<std::string_view, 5> kNames{"environment", "web-identity", "profile", "container", "instance"};
    for (const std::string_view name : config_.list("remote.storage.s3.credentials")) {
      const auto source = static_cast<AwsCredentialSource>(std::ranges::find(kNames, name) - kNames.begin());
      settings_.credentials.sources.push_back(source);
      TRY_DO(read_source(source));
    }
    return {};
  }

  Outcome<> read_source(AwsCredentialSource source) {
    switch (source) {
      case AwsCredentialSource::kEnvironment:
        return read_environment();
      case AwsCredentialSource::kWebIdentity:
        return read_web_identity();
      case AwsCredentialSource::kProfile:
        return read_profile();
      case AwsCredentialSource::kContainer:
        return read_container();
      case AwsCredentialSource::kInstance:
        return read_instance();
    }
    return problem("remote.storage.s3.credentials", "names an unknown source");
  }

  Outcome<> read_environment() {
    AwsCredentials given{variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
                         variable("AWS_SESSION_TOKEN")};
    if (given.access_key_id.empty() != given.secret_access_key.empty())
      return Failure{"set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither"};
    if (!given.access_key_id.empty()) settings_.credentials.environment = std::move(given);
    return {};
  }

  Outcome<> read_web_identity() {
    AwsCredentialSettings::WebIdentity identity{.token_path = variable("AWS_WEB_IDENTITY_TOKEN_FILE"),
                                                .role = variable("AWS_ROLE_ARN"),
                                                .session_name = variable("AWS_ROLE_SESSION_NAME")};
    if (identity.token_path.empty()) return {};
    if (identity.role.empty()) return Failure{"AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN"};
    if (identity.session_name.empty()) identity.session_name = "braid";
    TRY(identity.sts, parse_aws_url(sts_endpoint()));
    settings_.credentials.web_identity = std::move(identity);
    return {};
  }

  void load_profile() {
    const auto path = [&](const char* name, std::string_view usual) {
      const std::string home = variable("HOME");
      const std::string given = variable(name).empty() ? std::string(usual) : variable(name);
      if (!given.starts_with("~/")) return std::string(given);
      return home.empty() ? std::string() : home + given.substr(1);
    };
    AwsCredentialSettings::Profile& profile = settings_.credentials.profile;
    profile.name = variable("AWS_PROFILE");
    profile.files = {path("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"),
                     path("AWS_CONFIG_FILE", "~/.aws/config")};
    // An unreadable file must not stop a broker that does not need it. The look-up of credentials reports it.
    if (auto fields = load_aws_profile(profile.files, profile.name_or_default()); fields.has_value())
      profile_ = *std::move(fields);
    if (parse_boolean(
            setting({}, {"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"}, "", {"ignore_configured_endpoint_urls"}).value) ==
        true)
      std::erase_if(profile_, [](const auto& field) { return field.first.ends_with("endpoint_url"); });
  }

  Outcome<> read_profile() {
    settings_.credentials.profile.region = settings_.region;
    if (auto sts = parse_aws_url(sts_endpoint()); sts.has_value()) settings_.credentials.profile.sts = *std::move(sts);
    return {};
  }

  AwsSetting sts_endpoint() const {
    return setting("remote.storage.s3.sts.endpoint", {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"},
                   aws_service_url("sts", settings_.region), {"sts.endpoint_url", "endpoint_url"});
  }

  Outcome<> read_container() {
    AwsSetting given{variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"), "AWS_CONTAINER_CREDENTIALS_FULL_URI"};
    const std::string relative = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    if (!relative.empty()) {
      given = setting("remote.storage.s3.container.endpoint", {}, "");
      if (given.value.ends_with('/')) given.value.pop_back();
      given.value.append(relative.starts_with('/') ? "" : "/").append(relative);
    }
    if (given.value.empty()) return {};
    TRY(HttpUrl url, parse_aws_url(given));
    if (relative.empty() && !url.secure && !is_on_this_host(url))
      return given.problem("must use https://, unless it names this host or the container agent");
    settings_.credentials.container = {std::move(url), variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
                                       variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")};
    return {};
  }

  /// The hosts to which AWS's own clients send a container's token without TLS.
  static bool is_on_this_host(const HttpUrl& url) {
    constexpr std::array<std::string_view, 4> kHosts{"localhost", "169.254.170.2", "169.254.170.23", "fd00:ec2::23"};
    const auto address = literal_address_of(url);
    return (address && address->is_loopback()) || std::ranges::find(kHosts, url.address.host) != kHosts.end();
  }

  Outcome<> read_instance() {
    const AwsSetting given =
        setting("remote.storage.s3.instance.endpoint", {"AWS_EC2_METADATA_SERVICE_ENDPOINT"}, "http://169.254.169.254");
    TRY(settings_.credentials.instance, parse_aws_url(given));
    return {};
  }

  const Config& config_;
  const AwsVariables& variable_;
  S3Fields profile_;
  S3Settings settings_;
};

}  // namespace

bool S3Settings::uses_tls() const {
  return server.secure || (credentials.web_identity && credentials.web_identity->sts.secure) ||
         (credentials.container && credentials.container->url.secure) ||
         (credentials.instance && credentials.instance->secure);
}

Outcome<S3Settings> load_s3_settings(const Config& config, const AwsVariables& variable) {
  return S3SettingsReader(config, variable).read();
}

}  // namespace braid::broker
