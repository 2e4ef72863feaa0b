#pragma once

#include <concepts>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/base/bytes.h"
#include "protocol/base/json_text.h"

namespace braid::storage {

/// One line of output: a JSON object whose members are written by JsonText. Each key must be used only once.
class JsonRow {
 public:
  /// Adds a key. The caller must write exactly one value to the result before it uses or moves the row again.
  [[nodiscard]] protocol::JsonText member(std::string_view key);

  template <std::integral Integer>
    requires(!std::same_as<Integer, bool>)
  void number(std::string_view key, Integer value) {
    member(key).value(value);
  }
  void flag(std::string_view key, bool value) { member(key).value(value); }
  void null(std::string_view key) { member(key).null(); }
  /// Invalid UTF-8 becomes U+FFFD.
  void text(std::string_view key, std::string_view value) { member(key).value(value); }
  /// Writes null or UTF-8 text under `key`, and any other bytes in hexadecimal under `key` plus "_hex".
  void bytes(std::string_view key, std::optional<protocol::ByteView> value);

  std::string line() const { return body_ + "}"; }

 private:
  std::string body_ = "{";
};

}  // namespace braid::storage
