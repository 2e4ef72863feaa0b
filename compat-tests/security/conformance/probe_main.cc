// Reads one JSON case per line, and prints what Braid's parsers make of it: {"value": ...} or {"refused": "why"}.
// KafkaProbe.java does the same with Kafka's classes.
#include <openssl/x509.h>

#include <boost/json.hpp>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/config_file.h"
#include "broker/config/environment.h"
#include "broker/config/java_regex.h"
#include "broker/config/value.h"
#include "broker/coordinator/consumer/topic_pattern.h"
#include "broker/security/kerberos/name_rules.h"
#include "broker/security/sasl/login_options.h"
#include "broker/transport/distinguished_name.h"
#include "broker/transport/principal_rules.h"

namespace braid::broker {
namespace {

namespace json = boost::json;

std::string field(const json::object& given, std::string_view name) { return std::string(given.at(name).as_string()); }

/// The "settings" stand for a properties file, and the "variables" for the environment.
Outcome<Config> config_of(const json::object& given) {
  ConfigLayers layers;
  for (const auto& [key, value] : given.at("settings").as_object())
    layers.file.push_back({key, std::string(value.as_string()), ConfigOrigin::kFile, "test"});
  std::vector<std::string> variables;
  ::unsetenv("KAFKA_OPTS");
  for (const auto& [name, value] : given.at("variables").as_object()) {
    variables.push_back(std::string(name).append("=").append(value.as_string()));
    if (name == "KAFKA_OPTS") ::setenv("KAFKA_OPTS", value.as_string().c_str(), 1);
  }
  layers.environment = environment_entries(std::vector<std::string_view>(variables.begin(), variables.end()));
  LoadedConfig loaded = load_config(std::move(layers));
  if (!loaded.problems.empty()) return Failure{loaded.problems.front()};
  return std::move(loaded.config);
}

Outcome<json::value> properties(const json::object& given) {
  const ConfigFile file = load_config_file(field(given, "file"));
  if (!file.problem.empty()) return Failure{file.problem};
  json::object all;
  for (const ConfigEntry& entry : file.entries) all[entry.key] = entry.value;
  all.erase("");  // sets nothing
  return json::value(all);
}

Outcome<json::value> setting(const json::object& given) {
  TRY(const Config config, config_of(given));
  const SecurityConfig own = SecurityConfig::for_listener(config, field(given, "listener"));
  return json::value(own.text(field(given, "key")));
}

Outcome<json::value> login(const json::object& given) {
  TRY(const Config config, config_of(given));
  const std::string listener = field(given, "listener");
  const std::string name = field(given, "mechanism");
  const auto mechanism = find_sasl_mechanism(name);
  if (!mechanism) return Failure{"unknown mechanism"};
  const SecurityConfig own = SecurityConfig::for_listener(config, listener).for_mechanism(name);
  TRY(const JaasOptions options, load_login_options(own, *mechanism, listener));
  json::object all;
  for (const auto& [key, value] : options) all[key] = value;
  return json::value(all);
}

Outcome<json::value> rules(const json::object& given) {
  TRY(const PrincipalRules parsed, PrincipalRules::parse(field(given, "rules")));
  json::array names;
  for (const json::value& subject : given.at("subjects").as_array()) {
    const auto name = parsed.user_name(std::string(subject.as_string()));
    names.push_back(name ? json::value(*name) : json::value());
  }
  return json::value(names);
}

Outcome<json::value> kerberos_rules(const json::object& given) {
  const std::string text = field(given, "rules");
  TRY(const KerberosNameRules parsed, KerberosNameRules::parse(split_list(text), field(given, "realm")));
  json::array names;
  for (const json::value& principal : given.at("subjects").as_array()) {
    const Outcome<std::string> name = parsed.user_name(principal.as_string());
    names.push_back(name.has_value() ? json::value(*name) : json::value());
  }
  return json::value(names);
}

Outcome<json::value> client_match(const json::object& given) {
  const JavaRegex pattern(field(given, "pattern"));
  if (!pattern.problem().empty()) return Failure{pattern.problem()};
  return json::value(true);
}

Outcome<json::value> subscription(const json::object& given) {
  std::vector<std::string_view> names;
  for (const json::value& topic : given.at("topics").as_array()) names.emplace_back(topic.as_string());
  const ResolvedPattern resolved = resolve_pattern(field(given, "pattern"), names, 0);
  if (!resolved.problem.empty()) return Failure{resolved.problem};
  return json::value(json::array(resolved.topics.begin(), resolved.topics.end()));
}

Outcome<json::value> subject(const json::object& given) {
  const auto der = json::value_to<std::vector<unsigned char>>(given.at("der"));
  const unsigned char* next = der.data();
  const std::unique_ptr<X509_NAME, decltype(&X509_NAME_free)> name(d2i_X509_NAME(nullptr, &next, std::ssize(der)),
                                                                   &X509_NAME_free);
  if (!name) return Failure{"OpenSSL rejects the name"};
  return json::value(distinguished_name(*name));
}

void answer_all() {
  const std::map<std::string, Outcome<json::value> (*)(const json::object&)> kinds{{"properties", properties},
                                                                                   {"setting", setting},
                                                                                   {"login", login},
                                                                                   {"rules", rules},
                                                                                   {"client_match", client_match},
                                                                                   {"subscription", subscription},
                                                                                   {"subject", subject},
                                                                                   {"kerberos_rules", kerberos_rules}};
  for (std::string line; std::getline(std::cin, line);) {
    const json::object given = json::parse(line).as_object();
    const Outcome<json::value> outcome = kinds.at(field(given, "kind"))(given);
    json::object answer;
    answer[outcome.has_value() ? "value" : "refused"] =
        outcome.has_value() ? *outcome : json::value(outcome.error().message);
    std::cout << answer << '\n';
  }
}

}  // namespace
}  // namespace braid::broker

int main() try {
  braid::broker::answer_all();
  return 0;
} catch (const std::exception& failure) {
  std::cerr << "config_probe: " << failure.what() << '\n';
  return 1;
}
