#pragma once

#include <concepts>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "protocol/base/bytes.h"
#include "protocol/base/strong_int.h"
#include "protocol/base/uuid.h"

namespace braid::protocol {

/// Writes compact JSON at the end of a string: commas and quotes are its business, balanced begin and end the caller's.
/// Unlike Boost.JSON, it builds no tree, and its output is valid for any bytes. The string must outlive this object.
class JsonText {
 public:
  explicit JsonText(std::string& out) : out_(out) {}

  void begin_object() { open('{'); }
  void end_object() { close('}'); }
  void begin_array() { open('['); }
  void end_array() { close(']'); }
  void key(std::string_view name);
  void null() { raw("null"); }

  void value(bool flag) { raw(flag ? "true" : "false"); }
  template <std::integral Integer>
    requires(!std::same_as<Integer, bool>)
  void value(Integer number) {
    raw(std::to_string(number));
  }
  /// The shortest text that reads back the same, with a point or exponent; infinities and NaN, which JSON lacks, as
  /// strings.
  void value(double number);
  /// Bytes that are no UTF-8 become U+FFFD.
  void value(std::string_view text);
  /// Lower-case hexadecimal digits.
  void value(ByteView bytes);
  void value(const Uuid& uuid) { value(std::string_view(to_text(uuid))); }
  template <class Tag, class Integer>
  void value(StrongInt<Tag, Integer> number) {
    value(number.value);
  }
  template <class Enum>
    requires std::is_enum_v<Enum>
  void value(Enum code) {
    value(std::to_underlying(code));
  }
  /// Appends a value that is already valid JSON.
  void raw(std::string_view text);

 private:
  void open(char bracket);
  void close(char bracket);
  void separate();

  std::string& out_;
  bool needs_comma_ = false;
};

}  // namespace braid::protocol
