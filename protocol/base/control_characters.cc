#include "protocol/base/control_characters.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "protocol/base/hex.h"
#include "protocol/base/utf8.h"

namespace braid::protocol {
namespace {

/// `character` is one well-formed UTF-8 sequence.
std::uint32_t code_point_of(std::string_view character) {
  std::uint32_t code = static_cast<std::uint8_t>(character.front()) & (0xFFU >> character.size());
  for (const char c : character.substr(1)) code = code << 6U | (static_cast<std::uint8_t>(c) & 0x3FU);
  return code;
}

}  // namespace

std::size_t control_character_bytes(std::string_view text) {
  if (text.empty() || (text.front() >= ' ' && text.front() <= '~')) return 0;
  const std::size_t length = utf8_sequence_bytes(text);
  if (length == 0) return 0;
  const std::uint32_t code = code_point_of(text.substr(0, length));
  const bool is_control = code <= 0x9F || (code >= 0x2028 && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
  return is_control ? length : 0;
}

void append_json_escape(std::string_view character, std::string& out) {
  const std::uint32_t code = code_point_of(character);
  const std::array bytes{static_cast<std::byte>(code >> 8U), static_cast<std::byte>(code & 0xFFU)};
  out += "\\u";
  append_hex(bytes, out);
}

std::string printable_json(std::string_view json) {
  const std::string valid = to_valid_utf8(json, SIZE_MAX);
  std::string shown;
  shown.reserve(valid.size());
  for (std::string_view rest = valid; !rest.empty();) {
    const std::size_t length = control_character_bytes(rest);
    if (length > 0) {
      append_json_escape(rest.substr(0, length), shown);
    } else {
      shown += rest.front();
    }
    rest.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return shown;
}

}  // namespace braid::protocol
