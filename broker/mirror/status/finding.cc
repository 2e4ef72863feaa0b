#include "broker/mirror/status/finding.h"

#include <fmt/format.h>

#include "protocol/base/printable.h"

namespace braid::broker {

std::string shell_word(std::string_view word) {
  constexpr std::string_view kPlain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@";
  if (!word.empty() && word.front() != '=' && word.find_first_not_of(kPlain) == std::string_view::npos)
    return std::string(word);
  const bool is_printable = protocol::printable(word) == word;
  std::string quoted = is_printable ? "'" : "$'";
  for (const char each : word) {
    if (is_printable) {
      quoted += each == '\'' ? std::string("'\\''") : std::string(1, each);
    } else if (kPlain.find(each) != std::string_view::npos) {
      quoted += each;
    } else {
      quoted += fmt::format("\\{:03o}", static_cast<unsigned char>(each));
    }
  }
  return quoted + "'";
}

FixCommand fix_command(std::string_view program, std::initializer_list<std::string_view> arguments) {
  FixCommand command{std::string(program)};
  add_arguments(command, arguments);
  return command;
}

void add_arguments(FixCommand& command, std::initializer_list<std::string_view> arguments) {
  for (const std::string_view word : arguments) {
    if (word.find('\0') != std::string_view::npos) command = {};
    if (command.program.empty()) return;
    command.arguments.append(command.arguments.empty() ? "" : " ").append(shell_word(word));
  }
}

}  // namespace braid::broker
