#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/environment.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

using JaasOptions = std::map<std::string, std::string, std::less<>>;

/// `login.Module required key="value" ...;`
struct JaasEntry {
  std::string login_module = {};
  JaasOptions options = {};
};

/// `Name { entry ... };`
struct JaasSection {
  std::string name = {};
  std::vector<JaasEntry> entries = {};
};

/// Parses the value of `sasl.jaas.config`. A problem gives a position and never quotes the text, which holds passwords.
Outcome<JaasEntry> parse_jaas_entry(std::string_view text);

/// The same for a JAAS file.
Outcome<std::vector<JaasSection>> parse_jaas_file(std::string_view text);

/// Replaces each `${NAME}`, as Java does in the path and the option values of a JAAS file. Fails if one has no value.
Outcome<std::string> expand_system_properties(std::string_view text, const SystemProperties& properties);

}  // namespace braid::broker
