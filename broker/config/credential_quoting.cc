#include "broker/config/credential_quoting.h"

#include <algorithm>

#include "broker/config/value.h"

namespace braid::broker {
namespace {

/// `quote` is the character that opened the string.
std::string escaped_for_jaas(std::string_view text, char quote) {
  std::string escaped;
  for (const char c : text) {
    if (c == quote || c == '\\' || c == '\n' || c == '\r') escaped += '\\';
    escaped += c == '\n' ? 'n' : c == '\r' ? 'r' : c;
  }
  return escaped;
}

std::string with_doubled_quotes(std::string_view text) {
  std::string doubled;
  for (const char c : text) doubled.append(c == '"' ? 2 : 1, c);
  return doubled;
}

/// The quote of the string in which the JAAS text ends, or 0.
char open_jaas_quote(std::string_view text) {
  char quote = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (quote != 0) {
      if (text[i] == quote) quote = 0;
      if (text[i] == '\\') ++i;
    } else if (text[i] == '"' || text[i] == '\'') {
      quote = text[i];
    } else if (text.substr(i).starts_with("//")) {
      i = std::min(text.find_first_of("\r\n", i), text.size());
    } else if (text.substr(i).starts_with("/*")) {
      i = std::min(text.find("*/", i + 2), text.size()) + 1;
    }
  }
  return quote;
}

/// A quote is an ordinary character unless it begins a value. A doubled one closes the value and opens it again.
bool ends_in_quoted_user_attribute(std::string_view text) {
  bool is_quoted = false;
  bool is_unquoted_value = false;
  bool expects_value = false;
  for (const char c : text) {
    if (is_quoted) {
      is_quoted = c != '"';
    } else if (c == ',' || c == ']' || (c == '[' && !is_unquoted_value)) {
      is_unquoted_value = expects_value = false;
    } else if (!expects_value) {
      expects_value = c == '=';
    } else if (!is_unquoted_value && !trimmed({&c, 1}).empty()) {
      is_quoted = c == '"';
      is_unquoted_value = !is_quoted;
    }
  }
  return is_quoted;
}

}  // namespace

std::string quoted_for_jaas(std::string_view text) {
  return std::string("\"").append(escaped_for_jaas(text, '"')).append("\"");
}

std::string quoted_for_bootstrap_users(std::string_view text) {
  return std::string("\"").append(with_doubled_quotes(text)).append("\"");
}

void append_to_setting(std::string_view key, std::string_view text, std::string& value) {
  if (const char quote = key.ends_with("sasl.jaas.config") ? open_jaas_quote(value) : '\0'; quote != 0) {
    value += escaped_for_jaas(text, quote);
  } else if (key == "sasl.scram.bootstrap.users" && ends_in_quoted_user_attribute(value)) {
    value += with_doubled_quotes(text);
  } else {
    value += text;
  }
}

}  // namespace braid::broker
