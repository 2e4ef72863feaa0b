#pragma once

#include <string>
#include <string_view>

#include "broker/client/deadline.h"

namespace braid::broker {

/// The password in the content of a file: its only line, without a UTF-8 byte order mark and the line ending. Spaces
/// belong to the password. No failure quotes the content.
Outcome<std::string> password_in(std::string_view content);

/// Reads a file or a pipe; "-" is standard input, which is read until the deadline. If that is a terminal, and also
/// without a path, it prompts twice without an echo.
Outcome<std::string> read_password(const std::string& path, const std::string& user, const client::Deadline& deadline);

}  // namespace braid::broker
