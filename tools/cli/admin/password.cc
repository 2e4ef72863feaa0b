#include "tools/cli/admin/password.h"

#include <fmt/core.h>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "broker/config/config_file.h"
#include "broker/config/text_encoding.h"
#include "protocol/base/printable.h"
#include "protocol/base/utf8.h"
#include "tools/cli/admin/limits.h"

namespace braid::broker {
namespace {

/// Reads to the end of the input, or of the line. It stops once it has more than a password may have.
Outcome<std::string> read_password_input(bool one_line, const client::Deadline& deadline) {
  std::string content;
  while (content.size() <= kPasswordBytesMax && !(one_line && content.ends_with('\n'))) {
    TRY_DO(deadline.wait(STDIN_FILENO, POLLIN, "the password"));
    char byte = 0;
    const ssize_t count = ::read(STDIN_FILENO, &byte, 1);
    if (count == 0) break;
    if (count < 0 && errno != EINTR && errno != EAGAIN) return client::system_failure("cannot read the password");
    if (count > 0) content += byte;
  }
  return content;
}

Outcome<std::string> prompt_once(const std::string& prompt) {
  std::fputs(prompt.c_str(), stderr);
  const auto line = read_password_input(/*one_line=*/true, client::Deadline(kPasswordPromptSecondsMax));
  std::fputs("\n", stderr);
  if (line.has_error()) return line.error();
  return password_in(*line);
}

Outcome<std::string> prompt_twice(const std::string& user) {
  TRY(std::string first, prompt_once("New password for " + protocol::printable(user) + ": "));
  TRY(const std::string second, prompt_once("Repeat the password: "));
  if (first != second) return Failure{"the passwords differ"};
  return first;
}

Outcome<std::string> prompt_without_echo(const std::string& user) {
  termios original{};
  if (::tcgetattr(STDIN_FILENO, &original) != 0) return client::system_failure("cannot use the terminal");
  termios silent = original;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  client::catch_interrupts();  // so that Ctrl-C restores the echo
  if (::tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent) != 0) return client::system_failure("cannot turn off the echo");
  Outcome<std::string> password = prompt_twice(user);
  if (::tcsetattr(STDIN_FILENO, TCSAFLUSH, &original) != 0) return client::system_failure("cannot restore the echo");
  return password;
}

}  // namespace

Outcome<std::string> password_in(std::string_view content) {
  if (content.size() > kPasswordBytesMax)
    return Failure{fmt::format("the password is longer than {} bytes", kPasswordBytesMax)};
  if (!wide_encoding(content).empty() || content.find('\0') != std::string_view::npos)
    return Failure{"the password is in UTF-16 or binary; save it as UTF-8"};
  content = without_byte_order_mark(content);
  while (content.ends_with('\n') || content.ends_with('\r')) content.remove_suffix(1);
  if (content.empty()) return Failure{"the password is empty"};
  if (content.find_first_of("\r\n") != std::string_view::npos)
    return Failure{"the password has several lines; the file must contain nothing else"};
  if (!protocol::is_utf8(content)) return Failure{"the password is not in UTF-8, which clients send"};
  return std::string(content);
}

Outcome<std::string> read_password(const std::string& path, const std::string& user, const client::Deadline& deadline) {
  const bool is_standard_input = path.empty() || path == "-" || path == "/dev/stdin";
  if (is_standard_input && ::isatty(STDIN_FILENO) == 1) return prompt_without_echo(user);
  if (path.empty())
    return Failure{
        "there is no terminal to prompt for the password; use --password-file FILE, or - for standard input"};
  if (is_standard_input) {
    TRY(const std::string content, read_password_input(/*one_line=*/false, deadline));
    return password_in(content);
  }
  const TextFile file = load_typed_file(path);
  if (!file.problem.empty()) return Failure{"--password-file: " + file.problem};
  return password_in(file.text);
}

}  // namespace braid::broker
