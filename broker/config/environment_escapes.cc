#include "broker/config/environment_escapes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "broker/config/excerpt.h"
#include "broker/config/properties.h"
#include "broker/config/value.h"
#include "broker/config/value_rule.h"

namespace braid::broker {
namespace {

bool is_one_of(std::string_view text, std::size_t index, std::string_view characters) {
  return index < text.size() && characters.find(text[index]) != std::string_view::npos;
}

bool has_continued_line(std::string_view value) {
  for (std::size_t i = value.find('\\'); i < value.size(); i = value.find('\\', i + 2))
    if (is_one_of(value, i + 1, "\r\n")) return true;
  return false;
}

/// Outside its quoted strings, JAAS has no use for a backslash that starts a word or precedes punctuation.
bool is_escaped_jaas(std::string_view value) {
  char quote = 0;
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (value[i] == '\\') {
      if (quote == 0 && (is_one_of(value, i + 1, "\"'=") || is_one_of(value, i - 1, " \t\n\"';"))) return true;
      ++i;
    } else if (value[i] == quote) {
      quote = 0;
    } else if (quote == 0 && is_one_of(value, i, "\"'")) {
      quote = value[i];
    }
  }
  return false;
}

/// Rules were written for a properties file if all their backslashes are doubled, and one pair would otherwise match a
/// backslash where no subject has one. `\\,` proves nothing, and neither does the idiom `(\\.|[^,])`.
bool is_escaped_rule_list(std::string_view value) {
  bool proven = false;
  bool in_pattern = false;
  for (std::size_t i = 0; i < value.size();) {
    const std::size_t end = std::min(value.find_first_not_of('\\', i), value.size());
    if (end == i) {
      in_pattern = value.substr(i).starts_with("RULE:") || (in_pattern && value[i] != '/');
      ++i;
      continue;
    }
    if ((end - i) % 2 == 1) return false;
    const bool is_pair = end - i == 2;
    const bool is_escape =
        is_one_of(value, end, "dDsSwWbpPQ-_@:") || (is_one_of(value, end, ".") && !is_one_of(value, end + 1, "|)"));
    proven = proven || (is_pair && (is_one_of(value, end, "/") || (in_pattern && is_escape)));
    i = end;
  }
  return proven;
}

/// No accepted Kerberos principal has a backslash, so a rule that could only match one was written for a properties
/// file.
bool has_only_doubled_backslashes(std::string_view value) {
  for (std::size_t i = value.find('\\'); i < value.size(); i = value.find('\\', i + 2))
    if (!is_one_of(value, i + 1, "\\")) return false;
  return true;
}

bool needs_escapes(const ConfigKey& key, std::string_view value) {
  if (has_continued_line(value) || objection(key, value)) return true;
  if (key.name == "sasl.jaas.config") return is_escaped_jaas(value);
  if (key.name == "ssl.principal.mapping.rules") return is_escaped_rule_list(value);
  if (key.name == "sasl.kerberos.principal.to.local.rules") return has_only_doubled_backslashes(value);
  if (key.name == "ssl.keystore.key" || key.name.ends_with(".certificate.chain") || key.name.ends_with(".certificates"))
    return value.find("-----\\") != std::string_view::npos;
  return key.name.ends_with("listeners") || key.name == "listener.security.protocol.map" ||
         key.name.starts_with("controller.quorum.");
}

}  // namespace

void resolve_environment_escapes(ConfigEntry& entry, ConfigNotices& notices) {
  const ConfigKey* const key = find_setting(entry.key).key;
  if (key == nullptr || entry.where == "KAFKA_OPTS" || entry.value.find('\\') == std::string::npos) return;
  const std::optional<std::string> resolved = unescape_property_value(entry.value);
  if (resolved && needs_escapes(*key, entry.value)) {
    entry.value = trimmed(*resolved);
    return;
  }
  notices.add({true, excerpt(entry.key),
               "has backslashes that are read literally, although Kafka's container images read them as escapes (" +
                   entry.where + "); a configuration file has no such ambiguity"});
}

}  // namespace braid::broker
