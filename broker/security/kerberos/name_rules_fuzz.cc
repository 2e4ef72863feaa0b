// The first line of the input is a list of rules, and the rest is a principal.
#include "broker/security/kerberos/name_rules.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/value.h"
#include "protocol/base/check.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

void map_principal(std::string_view input) {
  constexpr std::size_t kLineBytesMax = 200;  // large patterns are slow to compile, and show nothing new
  const std::string_view line = input.substr(0, std::min(input.find('\n'), kLineBytesMax));
  const std::string_view principal = input.substr(std::min(line.size() + 1, input.size()), kLineBytesMax / 2);
  std::vector<std::string_view> items = split_list(line);
  const auto rules = KerberosNameRules::parse(items, "R");
  if (rules.has_error() || !protocol::is_utf8(line)) return;
  const Outcome<std::string> name = rules->user_name(principal);
  if (name.has_error()) return;
  protocol::check(!name->empty() && protocol::is_utf8(*name), "a user name is text");
  protocol::check(name->find_first_of("/@") == std::string::npos, "a user name has no host or realm");
  if (std::ranges::count(items, "DEFAULT") == std::ssize(items))
    protocol::check(principal.ends_with("@R") && principal.starts_with(*name), "DEFAULT admits only its realm");
  items.emplace_back("RULE:[1:other]");
  protocol::check(*KerberosNameRules::parse(items, "R")->user_name(principal) == *name, "the first match decides");
}

}  // namespace
}  // namespace braid::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  braid::broker::map_principal({reinterpret_cast<const char*>(data), size});
  return 0;
}
