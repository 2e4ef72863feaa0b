#include "broker/security/sasl/sasl_client_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

constexpr std::string_view kExtensionOption = "extension_";

bool is_listed_name(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, name) > 0;
}

/// RFC 7628, section 3.1.
Outcome<std::string> bearer_extensions_of(const JaasOptions& options) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const auto is_text = [](char c) { return (c >= ' ' && c <= '~') || c == '\t' || c == '\r' || c == '\n'; };
  std::string text;
  for (const auto& [option, value] : options) {
    if (!option.starts_with(kExtensionOption)) continue;
    const std::string name = option.substr(kExtensionOption.size());
    if (name.empty() || name == "auth" || !std::ranges::all_of(name, is_letter))
      return Failure{fmt::format("the option {} is invalid: the name of an extension has only letters, and is not auth",
                                 excerpt(option))};
    if (value.empty() || !std::ranges::all_of(value, is_text))
      return Failure{fmt::format("the option {} needs a value of printable ASCII characters", excerpt(option))};
    text.append(name).append("=").append(value).append("\001");
  }
  return text;
}

bool is_used_option(std::string_view name, SaslMechanism mechanism) {
  if (mechanism == SaslMechanism::kOAuthBearer)
    return is_listed_name(name, {"clientId", "clientSecret", "scope"}) || name.starts_with(kExtensionOption) ||
           (name.starts_with("ssl.") && find_config_key(name) != nullptr);
  // The last six ask for what this client does anyway, or only affect the JVM.
  if (mechanism == SaslMechanism::kGssapi)
    return is_listed_name(name, {"principal", "useKeyTab", "keyTab", "useTicketCache", "ticketCache", "serviceName",
                                 "storeKey", "doNotPrompt", "renewTGT", "refreshKrb5Config", "isInitiator", "debug"});
  return name == "username" || name == "password" || (name == "tokenauth" && as_scram(mechanism));
}

bool is_used_sasl_key(std::string_view key, std::string_view value, SaslMechanism mechanism) {
  if (key == "sasl.mechanism" || key == "sasl.jaas.config") return true;
  if (mechanism == SaslMechanism::kGssapi &&
      (value.starts_with("org.apache.kafka.common.security.kerberos.") ||
       is_listed_name(key, {"sasl.kerberos.service.name", "sasl.kerberos.ticket.renew.window.factor",
                            "sasl.kerberos.ticket.renew.jitter", "sasl.kerberos.min.time.before.relogin"})))
    return true;
  // These are the classes of Kafka whose work this client does.
  if (key.ends_with(".class"))
    return is_listed_name(
        value.substr(value.rfind('.') + 1),
        {"", "ClientCredentialsJwtRetriever", "ClientJwtValidator", "DefaultJwtRetriever", "DefaultJwtValidator",
         "DefaultLogin", "FileJwtRetriever", "OAuthBearerLoginCallbackHandler", "OAuthBearerRefreshingLogin",
         "OAuthBearerSaslClientCallbackHandler", "SaslClientCallbackHandler"});
  return mechanism == SaslMechanism::kOAuthBearer &&
         is_listed_name(
             key, {"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret",
                   "sasl.oauthbearer.scope", "sasl.oauthbearer.token.endpoint.url"});
}

}  // namespace

Outcome<std::string> sasl_extensions_of(const JaasOptions& options, SaslMechanism mechanism) {
  if (mechanism == SaslMechanism::kOAuthBearer) return bearer_extensions_of(options);
  const auto token = options.find("tokenauth");
  if (!as_scram(mechanism) || token == options.end()) return std::string();
  const auto is_token = parse_boolean(token->second);
  if (!is_token) return Failure{"the option tokenauth must be true or false"};
  return std::string(*is_token ? ",tokenauth=true" : "");
}

std::vector<std::string> ignored_sasl_settings(const Config& config, const std::string& prefix,
                                               const JaasOptions& options, SaslMechanism mechanism) {
  std::vector<std::string> warnings;
  const auto warn = [&](const std::string& what) {
    warnings.push_back(fmt::format("{} is not supported with {}, and is ignored", what, mechanism_name(mechanism)));
  };
  for (const auto& [name, value] : options)
    if (!is_used_option(name, mechanism))
      warn(fmt::format("the option {} of {}sasl.jaas.config", excerpt(name), prefix));
  for (const auto& [key, entry] : config.entries()) {
    if (!key.starts_with(prefix + "sasl.") ||
        is_used_sasl_key(std::string_view(key).substr(prefix.size()), entry.value, mechanism))
      continue;
    warn(key.ends_with(".class") ? fmt::format("{}={}", excerpt(key), excerpt(entry.value)) : excerpt(key));
  }
  return warnings;
}

}  // namespace braid::broker
