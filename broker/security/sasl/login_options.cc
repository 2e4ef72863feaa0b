#include "broker/security/sasl/login_options.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/security/sasl/jaas_file.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

constexpr std::string_view kJaasKey = "sasl.jaas.config";
constexpr std::string_view kKafkaSecurityPackage = "org.apache.kafka.common.security.";

/// Indexed by SaslMechanism.
constexpr std::array<std::string_view, 5> kLoginModules{
    "org.apache.kafka.common.security.plain.PlainLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
    "com.sun.security.auth.module.Krb5LoginModule"};

std::string unknown_module_message(const JaasEntry& entry) {
  return "the login module must be Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule, or the JDK's "
         "Krb5LoginModule, not " +
         excerpt(entry.login_module);
}

bool is_known_module(const JaasEntry& entry) { return std::ranges::count(kLoginModules, entry.login_module) > 0; }

Outcome<> reject_plug_ins(const SecurityConfig& config) {
  for (const std::string_view key :
       {"sasl.server.callback.handler.class", "sasl.client.callback.handler.class", "sasl.login.callback.handler.class",
        "sasl.login.class", "sasl.oauthbearer.jwt.validator.class", "sasl.oauthbearer.jwt.retriever.class"}) {
    const std::string_view name = config.text(key);
    if (!name.empty() && !name.starts_with(kKafkaSecurityPackage))
      return config.problem(key, "is not supported: Java classes cannot be loaded");
  }
  return {};
}

/// As in Kafka, the first entry of the mechanism's module that has an option supplies it.
Outcome<JaasOptions> options_of_section(const std::vector<JaasEntry>& entries, SaslMechanism mechanism) {
  if (const auto other = std::ranges::find_if_not(entries, is_known_module); other != entries.end())
    return Failure{unknown_module_message(*other)};
  JaasOptions options;
  for (const JaasEntry& entry : entries)
    if (entry.login_module == kLoginModules[static_cast<std::size_t>(mechanism)])
      options.insert(entry.options.begin(), entry.options.end());
  const SystemProperties properties = jvm_system_properties();
  for (auto& [name, value] : options) {
    auto expanded = expand_system_properties(value, properties);
    if (expanded.has_error()) return Failure{"the option " + excerpt(name) + " " + expanded.error().message};
    if (!protocol::is_utf8(name) || !protocol::is_utf8(value)) return Failure{"the file must be UTF-8 text"};
    value = *std::move(expanded);
  }
  return options;
}

/// None if the file has no section for the listener.
Outcome<std::optional<JaasOptions>> options_from_file(std::string_view location, SaslMechanism mechanism,
                                                      std::string_view listener) {
  TRY(const std::vector<JaasSection> sections, load_jaas_file(location));
  TRY(const JaasSection* const section, find_jaas_section(sections, listener));
  if (section == nullptr) return std::nullopt;
  TRY(JaasOptions options, options_of_section(section->entries, mechanism));
  return options;
}

Outcome<JaasOptions> options_from_setting(const SecurityConfig& config, SaslMechanism mechanism) {
  auto entry = parse_jaas_entry(config.text(kJaasKey));
  if (entry.has_error()) return config.problem(kJaasKey, entry.error().message);
  if (!is_known_module(*entry)) return config.problem(kJaasKey, unknown_module_message(*entry));
  if (entry->login_module == kLoginModules[static_cast<std::size_t>(mechanism)]) return std::move(entry->options);
  if (mechanism == SaslMechanism::kGssapi)
    return config.problem(kJaasKey,
                          "GSSAPI, the default of sasl.mechanism and sasl.enabled.mechanisms, needs a "
                          "Krb5LoginModule, not " +
                              excerpt(entry->login_module));
  // Kafka takes PLAIN's users from no other module.
  std::erase_if(entry->options, [](const auto& option) { return option.first.starts_with("user_"); });
  return std::move(entry->options);
}

}  // namespace

Outcome<JaasOptions> load_login_options(const SecurityConfig& config, SaslMechanism mechanism,
                                        std::string_view listener) {
  constexpr std::string_view kFileKey = "java.security.auth.login.config";
  TRY_DO(reject_plug_ins(config));
  const ConfigEntry* const setting = config.text(kJaasKey).empty() ? nullptr : config.find(kJaasKey);
  std::string full_key = "listener.name.";
  full_key.append(listener).append(".").append(mechanism_name(mechanism)).append(".").append(kJaasKey);
  const bool setting_wins = setting != nullptr && (listener.empty() || equal_ignoring_case(setting->key, full_key));
  if (setting_wins || config.text(kFileKey).empty())
    return setting == nullptr ? JaasOptions{} : options_from_setting(config, mechanism);

  auto from_file = options_from_file(config.text(kFileKey), mechanism, listener);
  if (from_file.has_error()) return config.problem(kFileKey, from_file.error().message);
  if (!*from_file)
    return setting == nullptr ? config.problem(kFileKey, listener.empty() ? "has no KafkaClient section"
                                                                          : "has no KafkaServer section")
                              : options_from_setting(config, mechanism);
  if (setting != nullptr)
    log(LogLevel::kWarning, "config",
        "sasl.jaas.config is ignored, because it lacks the prefix listener.name.NAME.MECHANISM and the JAAS file has a "
        "section for this listener",
        {{"listener", excerpt(listener)}, {"mechanism", std::string(mechanism_name(mechanism))}});
  return **std::move(from_file);
}

std::string_view jaas_option(const JaasOptions& options, std::string_view name) {
  const auto found = options.find(name);
  return found == options.end() ? std::string_view{} : found->second;
}

}  // namespace braid::broker
