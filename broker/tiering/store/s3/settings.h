#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/runtime/outcome.h"
#include "broker/tiering/store/s3/profile_file.h"
#include "broker/tiering/store/s3/signature.h"
#include "broker/transport/http_client.h"

namespace braid::broker {

/// Returns the value of an environment variable, which is empty if it is not set.
using AwsVariables = std::function<std::string(const char* name)>;

enum class AwsCredentialSource { kEnvironment, kWebIdentity, kProfile, kContainer, kInstance };

/// Where credentials come from. A source whose members are empty does not apply.
struct AwsCredentialSettings {
  struct WebIdentity {
    HttpUrl sts = {};
    std::string token_path = {};
    std::string role = {};
    std::string session_name = {};
  };
  struct Profile {
    std::string name = {};  // empty: "default", which may be missing
    AwsProfileFiles files = {};
    std::optional<HttpUrl> sts = {};  // for a role; none if the URL is not valid
    std::string region = {};          // of STS

    std::string name_or_default() const { return name.empty() ? "default" : name; }
  };
  struct Container {
    HttpUrl url = {};
    std::string token = {};
    std::string token_path = {};
  };

  std::optional<AwsCredentials> configured = {};  // replaces all sources
  std::vector<AwsCredentialSource> sources = {};  // in the order in which they are tried
  std::optional<AwsCredentials> environment = {};
  std::optional<WebIdentity> web_identity = {};
  Profile profile = {};
  std::optional<Container> container = {};
  std::optional<HttpUrl> instance = {};
};

/// Immutable.
struct S3Settings {
  std::string url = {};
  HttpUrl server = {};           // with the bucket in its host name, unless the path has it
  std::string bucket_path = {};  // such as "/bucket"; empty if the host name alone addresses the bucket
  std::string prefix = {};       // empty, or ends in a slash
  std::string region = {};
  S3Fields put_headers = {};
  std::chrono::milliseconds timeout{};
  AwsCredentialSettings credentials = {};

  bool uses_tls() const;
};

/// Reads `remote.storage.url`, which starts with s3://, the keys `remote.storage.s3.*`, the AWS_* variables, and the
/// region and endpoints of the profile. It contacts no server.
Outcome<S3Settings> load_s3_settings(const Config& config, const AwsVariables& variable);

}  // namespace braid::broker
