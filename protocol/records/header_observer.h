#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/base/bytes.h"
#include "protocol/records/body_stream.h"
#include "protocol/records/record_cursor.h"
#include "protocol/records/record_shape.h"

namespace braid::protocol {

/// Receives the values of one record header while a batch is validated, so that the batch is decompressed only once.
class HeaderObserver {
 public:
  /// `name` must outlive this object. Longer values than `value_bytes_max` are reported as empty, like null values.
  HeaderObserver(std::string_view name, std::size_t value_bytes_max) : name_(name), value_bytes_max_(value_bytes_max) {}
  virtual ~HeaderObserver() = default;

  /// Consumes one header of record `index`, with the same checks as pass_header().
  template <class Cursor>
  void read_header(Cursor& in, std::int32_t index) {
    const std::int32_t name_bytes = in.varint();
    if (name_bytes < 0) return in.fail();
    if (take(in, static_cast<std::size_t>(name_bytes), name_.size()) != name_) {
      pass_nullable(in);
      return;
    }
    const std::int32_t value_bytes = in.varint();
    if (value_bytes < kNullLength) return in.fail();
    found(index, take(in, static_cast<std::size_t>(std::max(0, value_bytes)), value_bytes_max_));
  }

 private:
  /// Called for each occurrence, in order. The batch may still turn out to be invalid.
  virtual void found(std::int32_t index, std::string_view value) = 0;

  static std::string_view take(RecordCursor& in, std::size_t bytes, std::size_t bytes_max) {
    const ByteView rest = in.rest();
    in.skip(bytes);
    return in.ok() && bytes <= bytes_max ? as_text(rest.first(bytes)) : std::string_view();
  }
  std::string_view take(StreamCursor& in, std::size_t bytes, std::size_t bytes_max) {
    buffer_.resize(bytes <= bytes_max ? bytes : 0);
    for (char& each : buffer_) each = static_cast<char>(in.u8());
    in.skip(bytes - buffer_.size());
    return buffer_;
  }

  const std::string_view name_;
  const std::size_t value_bytes_max_;
  std::string buffer_;
};

}  // namespace braid::protocol
