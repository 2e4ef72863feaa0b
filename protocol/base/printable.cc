#include "protocol/base/printable.h"

#include <algorithm>
#include <cstdint>

#include "protocol/base/control_characters.h"
#include "protocol/base/hex.h"
#include "protocol/base/utf8.h"

namespace braid::protocol {

std::string printable(std::string_view text) {
  const bool utf8 = is_utf8(text);
  std::string shown;
  shown.reserve(text.size());
  while (!text.empty()) {
    const bool is_binary = !utf8 && static_cast<std::uint8_t>(text.front()) >= 0x80;
    const std::size_t escaped = is_binary ? 1 : control_character_bytes(text);
    for (const std::byte byte : as_bytes(text.substr(0, escaped))) {
      shown += "\\x";
      append_hex({&byte, 1}, shown);
    }
    if (escaped == 0) shown += text.front();
    text.remove_prefix(std::max<std::size_t>(escaped, 1));
  }
  return shown;
}

}  // namespace braid::protocol
