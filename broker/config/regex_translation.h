#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "broker/config/regex_scanner.h"

namespace braid::broker {

/// An RE2 pattern that matches and captures as a Java pattern does, except on the texts that the flags name.
struct RegexTranslation {
  std::string re2;
  std::size_t group_count = 0;
  std::map<std::string, std::size_t, std::less<>> named_groups;
  bool differs_on_line_breaks = false;  // $, \Z or a multiline ^
  bool differs_on_empty_text = false;   // a multiline ^
  bool differs_beyond_ascii = false;    // \b or \B
  RegexProblem problem;
};

/// Translates the syntax of java.util.regex. A construct that RE2 cannot give the same meaning is a problem.
RegexTranslation translate_java_regex(std::string_view pattern);

}  // namespace braid::broker
