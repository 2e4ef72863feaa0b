#include "broker/config/authorizer_settings.h"

#include <algorithm>
#include <string>

#include "broker/config/value.h"

namespace braid::broker {

bool has_authorizer(const Config& config) { return !config.text("authorizer.class.name").empty(); }

std::vector<std::string_view> super_users(const Config& config) {
  const std::string_view text = config.text("super.users");
  std::vector<std::string_view> principals;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find(';', begin), text.size());
    const std::string_view principal = trimmed(text.substr(begin, end - begin));
    if (!principal.empty()) principals.push_back(principal);
    begin = end + 1;
  }
  return principals;
}

void check_authorizer_settings(const Config& config, ConfigProblems& problems, ConfigNotices& notices) {
  if (!has_authorizer(config)) {
    for (const char* key : {"super.users", "allow.everyone.if.no.acl.found"})
      if (config.given(key))
        notices.add({true, key, "has no effect without authorizer.class.name: every client may do everything"});
    return;
  }
  const std::string standard = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
  if (config.text("authorizer.class.name") != standard)
    problems.add(problem_with(config, "authorizer.class.name",
                              "is not supported, and ignoring it would be unsafe; use " + standard));
  for (const std::string_view principal : super_users(config)) {
    if (principal.find(':') == std::string_view::npos)
      problems.add(problem_with_part(config, "super.users", principal, "must be a principal such as User:alice"));
    if (principal.find("User:", 1) != std::string_view::npos)
      notices.add(
          {true, "super.users", "is separated by semicolons, but one of its items seems to name several users"});
  }
}

}  // namespace braid::broker
