#include "broker/security/sasl/login_options.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

constexpr std::string_view kKafkaSecurityPackage = "org.apache.kafka.common.security.";

/// Indexed by SaslMechanism.
constexpr std::array<std::string_view, 4> kLoginModules{
    "org.apache.kafka.common.security.plain.PlainLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"};

constexpr std::string_view kUnknownLoginModule =
    "the login module must be Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule";

bool is_known_module(const JaasEntry& entry) { return std::ranges::count(kLoginModules, entry.login_module) > 0; }

OrProblem<> reject_plug_ins(const SecurityConfig& config) {
  for (const std::string_view key :
       {"sasl.server.callback.handler.class", "sasl.client.callback.handler.class", "sasl.login.callback.handler.class",
        "sasl.login.class", "sasl.oauthbearer.jwt.validator.class", "sasl.oauthbearer.jwt.retriever.class"}) {
    const std::string_view name = config.text(key);
    if (!name.empty() && !name.starts_with(kKafkaSecurityPackage))
      return config.problem(key, "is not supported: Java classes cannot be loaded");
  }
  return {};
}

OrProblem<JaasOptions> options_from_file(const SecurityConfig& config, SaslMechanism mechanism,
                                         std::string_view listener) {
  constexpr std::string_view kKey = "java.security.auth.login.config";
  if (config.text(kKey).empty()) return JaasOptions{};
  const TextFile file = load_text_file(std::string(config.text(kKey)));
  if (!file.problem.empty()) return config.problem(kKey, file.problem);
  const auto sections = parse_jaas_file(file.text);
  if (sections.has_error()) return config.problem(kKey, sections.error().text);
  for (const std::string& name : {std::string(listener) + ".KafkaServer", std::string("KafkaServer")}) {
    const auto section =
        std::ranges::find_if(*sections, [&](const JaasSection& each) { return equal_ignoring_case(each.name, name); });
    if (section == sections->end()) continue;
    if (!std::ranges::all_of(section->entries, is_known_module)) return config.problem(kKey, kUnknownLoginModule);
    for (const JaasEntry& entry : section->entries)
      if (entry.login_module == kLoginModules[static_cast<std::size_t>(mechanism)]) return entry.options;
    return JaasOptions{};
  }
  return config.problem(kKey, "has no KafkaServer section");
}

}  // namespace

OrProblem<JaasOptions> load_login_options(const SecurityConfig& config, SaslMechanism mechanism,
                                          std::string_view listener) {
  constexpr std::string_view kKey = "sasl.jaas.config";
  TRY_DO(reject_plug_ins(config));
  if (config.text(kKey).empty()) return options_from_file(config, mechanism, listener);
  auto entry = parse_jaas_entry(config.text(kKey));
  if (entry.has_error()) return config.problem(kKey, entry.error().text);
  if (!is_known_module(*entry)) return config.problem(kKey, kUnknownLoginModule);
  return std::move(entry->options);
}

std::string_view jaas_option(const JaasOptions& options, std::string_view name) {
  const auto found = options.find(name);
  return found == options.end() ? std::string_view{} : found->second;
}

}  // namespace braid::broker
