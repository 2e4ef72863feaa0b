#pragma once

#include <cstdint>
#include <initializer_list>
#include <string_view>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/base/uuid.h"
#include "storage/env/file_system.h"

/// Small files that hold a CRC, a version and a list of big-endian int64. See docs/internals/formats/deadlines.md.
namespace braid::storage {

/// The numbers of such a file, as they are collected for writing.
class NumberList {
 public:
  void add(std::initializer_list<std::int64_t> numbers);
  /// An id counts as two numbers.
  void add_id(const protocol::Uuid& id);
  protocol::ByteView bytes() const { return bytes_; }

 private:
  protocol::Bytes bytes_;
};

/// Replaces the file atomically and durably.
Result<void> store_number_file(FileSystem& files, std::string_view path, const NumberList& numbers);
/// The encoded numbers, for a protocol::Reader. A missing file has none. Fails with corrupt or an I/O error.
Result<protocol::Bytes> load_number_file(FileSystem& files, std::string_view path);

}  // namespace braid::storage
