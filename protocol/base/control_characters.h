#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace braid::protocol {

/// The length in bytes of the control character with which the UTF-8 text begins, or 0. These are the C0 and C1
/// controls, DEL, and the characters that end a line or change the direction of text.
std::size_t control_character_bytes(std::string_view text);

/// Appends the control character as JSON's \uXXXX.
void append_json_escape(std::string_view character, std::string& out);

/// Makes compact JSON safe for terminals and line readers, which act on control characters that JSON allows in a
/// string. Those become \uXXXX, and ill-formed UTF-8 becomes U+FFFD.
std::string printable_json(std::string_view json);

}  // namespace braid::protocol
