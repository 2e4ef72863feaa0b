#include "broker/security/sasl/jaas.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/config/value.h"
#include "broker/limits.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

/// Follows Java's StreamTokenizer in comments, quotes and escapes. It accepts more characters in unquoted words.
class JaasParser {
 public:
  explicit JaasParser(std::string_view text) : size_(text.size()), rest_(text) {}

  bool at_end() {
    skip_blanks();
    return rest_.empty();
  }

  Failure expected(std::string_view what) const {
    std::string text = "invalid JAAS syntax at character ";
    return {text.append(std::to_string(size_ - rest_.size() + 1)).append(": expected ").append(what)};
  }

  Outcome<JaasEntry> entry() {
    JaasEntry parsed;
    TRY(parsed.login_module, word("a login module"));
    constexpr std::string_view kFlags = "required, requisite, sufficient or optional";
    TRY(std::string flag, word(kFlags));
    flag = upper_case(flag);
    if (flag != "REQUIRED" && flag != "REQUISITE" && flag != "SUFFICIENT" && flag != "OPTIONAL")
      return expected(kFlags);
    while (!take(';')) {
      TRY(const std::string name, word("an option or the closing ';'"));
      if (!take('=')) return expected("'='");
      TRY(parsed.options[name], word("a value"));
    }
    return parsed;
  }

  Outcome<JaasSection> section() {
    JaasSection parsed;
    TRY(parsed.name, word("a section name"));
    if (!take('{')) return expected("'{'");
    while (!take('}')) {
      TRY(parsed.entries.emplace_back(), entry());
    }
    if (!take(';')) return expected("';'");
    return parsed;
  }

 private:
  static bool is_blank(char c) { return static_cast<unsigned char>(c) <= ' '; }

  void skip_past(std::size_t at, std::size_t size) {
    rest_.remove_prefix(at == std::string_view::npos ? rest_.size() : at + size);
  }

  void skip_blanks() {
    while (!rest_.empty()) {
      if (rest_.starts_with("//")) {
        skip_past(rest_.find_first_of("\r\n"), 1);
      } else if (rest_.starts_with("/*")) {
        skip_past(rest_.find("*/", 2), 2);
      } else if (is_blank(rest_.front())) {
        next();
      } else {
        return;
      }
    }
  }

  char next() {
    const char c = rest_.front();
    rest_.remove_prefix(1);
    return c;
  }

  bool take(char punctuation) {
    if (at_end() || rest_.front() != punctuation) return false;
    next();
    return true;
  }

  Outcome<std::string> word(std::string_view what) {
    for (const char quote : {'"', '\''})
      if (take(quote)) return quoted(quote);
    constexpr std::string_view kDelimiters = "=;{}\"'/";
    std::string text;
    while (!rest_.empty() && !is_blank(rest_.front()) && kDelimiters.find(rest_.front()) == std::string_view::npos)
      text += next();
    if (text.empty()) return expected(what);
    return text;
  }

  Outcome<std::string> quoted(char quote) {
    std::string text;
    while (!rest_.empty() && rest_.front() != '\n' && rest_.front() != '\r') {
      const char c = next();
      if (c == quote) return text;
      if (c == '\\' && !rest_.empty()) {
        append_escape(text);
      } else {
        text += c;
      }
    }
    return expected("a closing quote");
  }

  void append_escape(std::string& text) {
    const auto at_octal = [this] { return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '7'; };
    if (at_octal()) {
      char32_t code = 0;
      for (int digits = rest_.front() <= '3' ? 3 : 2; digits > 0 && at_octal(); --digits)
        code = code * 8 + static_cast<char32_t>(next() - '0');
      return protocol::append_utf8(code, text);
    }
    const char c = next();
    const std::size_t control = std::string_view("abfnrtv").find(c);
    text += control == std::string_view::npos ? c : "\a\b\f\n\r\t\v"[control];
  }

  const std::size_t size_;
  std::string_view rest_;
};

}  // namespace

Outcome<JaasEntry> parse_jaas_entry(std::string_view text) {
  JaasParser parser(text);
  TRY(JaasEntry entry, parser.entry());
  if (!parser.at_end()) return parser.expected("the end, because only one login module is allowed");
  return entry;
}

Outcome<std::vector<JaasSection>> parse_jaas_file(std::string_view text) {
  JaasParser parser(text);
  std::vector<JaasSection> sections;
  std::set<std::string> names;
  while (!parser.at_end()) {
    TRY(sections.emplace_back(), parser.section());
    if (!names.insert(sections.back().name).second) return parser.expected("each section name only once");
  }
  return sections;
}

Outcome<std::string> expand_system_properties(std::string_view text, const SystemProperties& properties) {
  std::string expanded;
  while (true) {
    const std::size_t begin = text.find("${");
    const std::size_t end = text.find('}', begin);
    if (end == std::string_view::npos) return expanded.append(text);
    const std::string_view name = text.substr(begin + 2, end - begin - 2);
    const auto found = properties.find(name);
    if (name != "/" && (found == properties.end() || name.empty() || name.starts_with('{')))
      return Failure{"contains a ${NAME} placeholder for which KAFKA_OPTS has no -DNAME=VALUE"};
    expanded.append(text.substr(0, begin)).append(name == "/" ? name : found->second);
    text.remove_prefix(end + 1);
    if (expanded.size() > kConfigFileBytesMax) return Failure{"is too large with its placeholders replaced"};
    if (expanded.empty() && text.empty()) return Failure{"is empty with its placeholders replaced"};
  }
}

}  // namespace braid::broker
