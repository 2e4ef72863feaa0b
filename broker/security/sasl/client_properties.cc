#include "broker/security/sasl/client_properties.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/config/config_file.h"
#include "broker/config/config_providers.h"
#include "broker/config/credential_quoting.h"
#include "broker/config/text_encoding.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

struct LibrdkafkaKey {
  std::string_view name;
  std::string_view java_name;  // empty: see translate_librdkafka_keys()
  bool is_path_of_value = false;
};

constexpr std::array kLibrdkafkaKeys{
    LibrdkafkaKey{"metadata.broker.list", "bootstrap.servers"},
    LibrdkafkaKey{"sasl.mechanisms", "sasl.mechanism"},
    LibrdkafkaKey{"sasl.username", ""},
    LibrdkafkaKey{"sasl.password", ""},
    LibrdkafkaKey{"sasl.kerberos.keytab", ""},
    LibrdkafkaKey{"sasl.kerberos.principal", ""},
    LibrdkafkaKey{"sasl.oauthbearer.method", ""},
    LibrdkafkaKey{"sasl.oauthbearer.client.id", "sasl.oauthbearer.client.credentials.client.id"},
    LibrdkafkaKey{"sasl.oauthbearer.client.secret", "sasl.oauthbearer.client.credentials.client.secret"},
    LibrdkafkaKey{"enable.ssl.certificate.verification", ""},
    LibrdkafkaKey{"ssl.ca.location", "ssl.truststore.location"},
    LibrdkafkaKey{"ssl.ca.pem", "ssl.truststore.certificates"},
    LibrdkafkaKey{"ssl.certificate.location", "ssl.keystore.certificate.chain", true},
    LibrdkafkaKey{"ssl.certificate.pem", "ssl.keystore.certificate.chain"},
    LibrdkafkaKey{"ssl.key.location", "ssl.keystore.key", true},
    LibrdkafkaKey{"ssl.key.pem", "ssl.keystore.key"}};

const LibrdkafkaKey* find_librdkafka_key(std::string_view name) {
  const auto* const found = std::ranges::find(kLibrdkafkaKeys, name, &LibrdkafkaKey::name);
  return found == kLibrdkafkaKeys.end() ? nullptr : found;
}

/// Whether the keys describe a Java client's login or certificates. That client ignores librdkafka's keys beside them.
bool has_java_security_keys(const Config& config) {
  // librdkafka knows a key store's location and password too, as an alternative to its own keys.
  const bool has_own_key = config.given("ssl.key.location") || config.given("ssl.key.pem");
  return std::ranges::any_of(config.entries(), [has_own_key](const auto& entry) {
    const std::string_view key = entry.first;
    if (key == "ssl.keystore.location") return has_own_key;
    if (key == "ssl.keystore.password") return false;
    return key == "sasl.jaas.config" || key.starts_with("ssl.truststore.") || key.starts_with("ssl.keystore.");
  });
}

Config trimmed_client_config(std::vector<ConfigEntry> entries) {
  Config config;
  for (ConfigEntry& entry : entries) {
    entry.value = std::string(trimmed(entry.value));
    config.set(std::move(entry));
  }
  return config;
}

/// Reads lines of KEY=VALUE, in which a backslash is an ordinary character. None unless the file has a key that only
/// librdkafka knows, and nothing that only Java would read.
std::optional<Config> parse_librdkafka_file(const std::string& path, std::string_view text) {
  std::vector<ConfigEntry> entries;
  LineSplitter lines(false, text.size());
  lines.append(text);
  lines.append({});
  for (auto next = lines.next(); next.has_value() && *next; next = lines.next()) {
    const std::string_view line = trimmed(**next);
    if (line.empty() || line.starts_with('#') || line.starts_with('[')) continue;
    const std::size_t equals = line.find('=');
    const std::string_view key = trimmed(line.substr(0, equals));
    if (equals == std::string_view::npos || key.starts_with("config.providers") ||
        line.find("-----BEGIN") != std::string_view::npos)
      return std::nullopt;
    entries.push_back({std::string(key), std::string(line.substr(equals + 1)), ConfigOrigin::kFile,
                       fmt::format("{}:{}", path, lines.count())});
  }
  const auto is_own = [](const ConfigEntry& entry) { return find_librdkafka_key(entry.key) != nullptr; };
  if (std::ranges::none_of(entries, is_own)) return std::nullopt;
  Config config = trimmed_client_config(std::move(entries));
  if (has_java_security_keys(config)) return std::nullopt;
  return config;
}

Outcome<ConfigEntry> jaas_entry_of_login(const Config& given) {
  const ConfigEntry* const user = given.find("sasl.username");
  const ConfigEntry* const password = given.find("sasl.password");
  if (user == nullptr || password == nullptr || user->value.empty() || password->value.empty())
    return Failure{fmt::format("{}: librdkafka's sasl.username and sasl.password must both be set",
                               (user != nullptr ? user : password)->where)};
  // A client takes the same two options from the modules of PLAIN and SCRAM.
  return ConfigEntry{
      "sasl.jaas.config",
      fmt::format("org.apache.kafka.common.security.plain.PlainLoginModule required username={} password={};",
                  quoted_for_jaas(user->value), quoted_for_jaas(password->value)),
      ConfigOrigin::kFile, user->where + ", from librdkafka's sasl.username"};
}

/// Without a keytab, librdkafka uses the default ticket cache, whatever its principal is.
ConfigEntry jaas_entry_of_kerberos(const Config& given, const ConfigEntry& source) {
  const ConfigEntry* const keytab = given.find("sasl.kerberos.keytab");
  const ConfigEntry* const principal = given.find("sasl.kerberos.principal");
  std::string options = "useTicketCache=true";
  if (keytab != nullptr && !keytab->value.empty())
    options = fmt::format("useKeyTab=true keyTab={} principal={}", quoted_for_jaas(keytab->value),
                          quoted_for_jaas(principal != nullptr ? principal->value : "kafkaclient"));
  return {"sasl.jaas.config", fmt::format("com.sun.security.auth.module.Krb5LoginModule required {};", options),
          ConfigOrigin::kFile, fmt::format("{}, from librdkafka's {}", source.where, source.key)};
}

bool selects_gssapi(const Config& given) {
  for (const std::string_view key : {"sasl.mechanism", "sasl.mechanisms"})
    if (const ConfigEntry* const entry = given.find(key)) return entry->value == "GSSAPI";
  return true;
}

Outcome<ConfigEntry> renamed_entry(const ConfigEntry& entry, const LibrdkafkaKey& key) {
  ConfigEntry renamed{std::string(key.java_name), entry.value, entry.origin,
                      fmt::format("{}, from librdkafka's {}", entry.where, key.name)};
  if (!key.is_path_of_value) return renamed;
  TextFile file = load_text_file(entry.value);
  if (!file.problem.empty()) return Failure{fmt::format("{} ({}): {}", key.name, entry.where, file.problem)};
  renamed.value = std::move(file.text);
  return renamed;
}

Outcome<Config> translate_librdkafka_keys(const Config& given) {
  const ConfigEntry* const protocol_entry = given.find("security.protocol");
  const std::string security = protocol_entry == nullptr ? "" : upper_case(protocol_entry->value);
  const bool is_java = has_java_security_keys(given);
  const bool needs_login = security.starts_with("SASL") && !given.given("sasl.jaas.config");
  Config translated;
  for (const auto& [name, entry] : given.entries()) {
    const LibrdkafkaKey* const key = find_librdkafka_key(name);
    const auto is = [&current = entry](std::string_view wanted_key, std::string_view wanted_value) {
      return current.key == wanted_key && equal_ignoring_case(current.value, wanted_value);
    };
    // This client behaves so anyway.
    if (is("ssl.ca.location", "probe") || is("sasl.oauthbearer.method", "oidc") ||
        is("enable.ssl.certificate.verification", "true"))
      continue;
    ConfigEntry result = entry;
    if (is("ssl.endpoint.identification.algorithm", "none")) {
      result.value.clear();
    } else if ((name == "sasl.kerberos.keytab" || name == "sasl.kerberos.principal") && needs_login &&
               selects_gssapi(given)) {
      result = jaas_entry_of_kerberos(given, entry);
    } else if ((name == "sasl.username" || name == "sasl.password") && needs_login) {
      TRY(result, jaas_entry_of_login(given));
    } else if (key != nullptr && !key->java_name.empty() && !given.given(key->java_name) && !is_java &&
               (!key->java_name.starts_with("ssl.keystore.") ||
                (security.ends_with("SSL") && !given.given("ssl.keystore.location")))) {
      TRY(result, renamed_entry(entry, *key));
    }
    translated.set(std::move(result));
  }
  return translated;
}

}  // namespace

Outcome<Config> load_client_properties(const std::string& path) {
  const TextFile text = load_typed_file(path);
  if (!text.problem.empty()) return Failure{text.problem};
  std::optional<Config> config = parse_librdkafka_file(path, text.text);
  if (!config) {
    ConfigFile file = parse_config_file(path, text.text);
    if (!file.problem.empty()) return Failure{file.problem};
    config = trimmed_client_config(std::move(file.entries));
  }
  ConfigProblems problems;
  resolve_config_providers(*config, problems);
  if (!problems.empty()) return Failure{problems.front()};
  return translate_librdkafka_keys(*config);
}

bool is_librdkafka_key(std::string_view key) {
  // Braid has ssl.key.location too, for a key store that holds only the certificates.
  return key != "ssl.key.location" && find_librdkafka_key(key) != nullptr;
}

}  // namespace braid::broker
