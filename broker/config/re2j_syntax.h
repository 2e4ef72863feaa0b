#pragma once

#include <string>
#include <string_view>

namespace braid::broker {

/// Rewrites a pattern of RE2/J, which Kafka's clients send, for RE2. The two differ in named groups: RE2/J accepts
/// `(?<name>`, and RE2 before 2023 only `(?P<name>`. An invalid pattern stays invalid.
std::string from_re2j_syntax(std::string_view pattern);

}  // namespace braid::broker
