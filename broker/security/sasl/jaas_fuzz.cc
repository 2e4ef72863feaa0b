// The parsers of configuration text that holds credentials.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/config/value.h"
#include "broker/security/sasl/bootstrap_users.h"
#include "broker/security/sasl/jaas.h"
#include "broker/security/sasl/jaas_file.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

void append_quoted(std::string_view word, std::string& text) {
  text += '"';
  for (const char c : word) {
    if (c == '"' || c == '\\' || c == '\n' || c == '\r') text += '\\';
    text += c;
  }
  text += '"';
}

void check_round_trip(const JaasEntry& entry) {
  std::string text;
  append_quoted(entry.login_module, text);
  text += " required ";
  for (const auto& [name, value] : entry.options) {
    append_quoted(name, text);
    text += '=';
    append_quoted(value, text);
  }
  const auto again = parse_jaas_entry(text + ';');
  protocol::check(again.has_value() && again->login_module == entry.login_module && again->options == entry.options,
                  "an entry that is written back parses to the same value");
}

/// The first line is KAFKA_OPTS, and the rest an option's value.
void check_expansion(std::string_view text) {
  const std::string_view options = text.substr(0, text.find('\n'));
  const std::string_view value = text.substr(options.size());
  const auto expanded = expand_system_properties(value, parse_system_properties(options));
  if (value.find("${") == std::string_view::npos)
    protocol::check(expanded.has_value() && *expanded == value, "a value without placeholders stays");
  const auto without_properties = expand_system_properties(value, {});
  if (without_properties.has_value() && value.find("${/}") == std::string_view::npos)
    protocol::check(without_properties->find('}', without_properties->find("${")) == std::string::npos,
                    "no placeholder survives");
}

/// The text as a variable of Kafka's container image.
void check_environment(std::string_view text) {
  for (const char* const key :
       {"sasl.jaas.config", "ssl.principal.mapping.rules", "ssl.keystore.key", "num.partitions"}) {
    const LoadedConfig loaded =
        load_config({{}, {{key, std::string(text), ConfigOrigin::kEnvironment, "KAFKA_X"}}, {}});
    if (text.find('\\') == std::string_view::npos)
      protocol::check(loaded.config.text(key) == trimmed(text), "a value without backslashes stays");
  }
}

void parse_all(std::string_view text) {
  check_expansion(text);
  check_environment(text);
  if (const auto entry = parse_jaas_entry(text); entry.has_value()) check_round_trip(*entry);
  if (const auto sections = parse_jaas_file(text); sections.has_value()) {
    for (const JaasSection& section : *sections)
      for (const JaasEntry& entry : section.entries) check_round_trip(entry);
    if (const auto found = find_jaas_section(*sections, "A"); found.has_value() && *found != nullptr)
      protocol::check(!(*found)->entries.empty(), "an empty section is not chosen");
  }
  constexpr std::size_t kUsersBytesMax = 120;  // each user costs a PBKDF2
  if (const auto users = parse_bootstrap_users(text.substr(0, kUsersBytesMax)); users.has_value())
    for (const BootstrapUser& user : *users)
      protocol::check(!user.name.empty() && user.credential.iterations >= kScramIterationsMin, "a user is complete");
}

}  // namespace
}  // namespace braid::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  braid::broker::parse_all({reinterpret_cast<const char*>(data), size});
  return 0;
}
