// The first line of the input is a list of mapping rules and also a Java regular expression. The rest is a subject.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/config/java_regex.h"
#include "broker/transport/principal_rules.h"
#include "protocol/base/check.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

void check_pattern(std::string_view pattern, std::string_view subject) {
  const JavaRegex regex(pattern);
  if (!regex.problem().empty() || !regex.matches(subject).value_or(false)) return;
  const auto whole = regex.parse_replacement("$0");
  protocol::check(whole.has_value(), "group 0 always exists");
  protocol::check(regex.replace_all(subject, *whole).value_or(std::string(subject)) == subject,
                  "replacing each match with itself changes nothing");
}

void check_quoting(std::string_view text) {
  if (!protocol::is_utf8(text) || text.find("\\E") != std::string_view::npos) return;
  const JavaRegex quoted(std::string("\\Q").append(text).append("\\E"));
  protocol::check(quoted.problem().empty() && quoted.matches(text) == true, "quoted text matches itself");
  protocol::check(quoted.matches(std::string(text) + "x") == false, "and nothing longer");
}

void map_subject(std::string_view input) {
  constexpr std::size_t kLineBytesMax = 300;  // large patterns are slow to compile, and show nothing new
  const std::string_view line = input.substr(0, std::min(input.find('\n'), kLineBytesMax));
  const std::string subject(input.substr(std::min(line.size() + 1, input.size()), kLineBytesMax));
  check_pattern(line, subject);
  check_quoting(subject);
  for (const std::string& text : {std::string(line), std::string("RULE:").append(line)}) {
    const auto rules = PrincipalRules::parse(text);
    if (rules.has_value() && protocol::is_utf8(text) && protocol::is_utf8(subject))
      protocol::check(protocol::is_utf8(rules->user_name(subject).value_or("")), "a user name is text");
  }
}

}  // namespace
}  // namespace braid::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  braid::broker::map_subject({reinterpret_cast<const char*>(data), size});
  return 0;
}
