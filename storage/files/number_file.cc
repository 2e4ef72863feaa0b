#include "storage/files/number_file.h"

#include <cstddef>
#include <memory>

#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/env/whole_file.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

constexpr std::uint32_t kNumberFileVersion = 1;
constexpr std::size_t kNumberFileCrcBytes = 4;
constexpr std::size_t kNumberFileHeaderBytes = kNumberFileCrcBytes + 4;
/// A larger file is damaged: a million topics or log files stay below this.
constexpr std::uint64_t kNumberFileBytesMax = std::uint64_t{64} << 20;

}  // namespace

void NumberList::add(std::initializer_list<std::int64_t> numbers) {
  for (const std::int64_t number : numbers) {
    bytes_.resize(bytes_.size() + sizeof number);
    protocol::Writer(MutableBytes(bytes_).last(sizeof number)).i64(number);
  }
}

void NumberList::add_id(const protocol::Uuid& id) {
  bytes_.resize(bytes_.size() + id.bytes.size());
  protocol::Writer(MutableBytes(bytes_).last(id.bytes.size())).uuid(id);
}

Result<void> store_number_file(FileSystem& files, std::string_view path, const NumberList& numbers) {
  protocol::Bytes bytes(kNumberFileHeaderBytes + numbers.bytes().size());
  const MutableBytes covered = MutableBytes(bytes).subspan(kNumberFileCrcBytes);
  protocol::Writer out(covered);
  out.u32(kNumberFileVersion);
  out.bytes(numbers.bytes());
  protocol::Writer(bytes).u32(protocol::crc32c(covered));
  return replace_whole_file(files, path, bytes);
}

Result<protocol::Bytes> load_number_file(FileSystem& files, std::string_view path) {
  const Result<std::unique_ptr<File>> file = files.open(path, {});
  if (file.has_error() && is_missing(file.error())) return protocol::Bytes{};
  if (file.has_error()) return file.error();
  TRY(const std::uint64_t size, (*file)->size());
  if (size < kNumberFileHeaderBytes || size > kNumberFileBytesMax) return make_error_code(StorageErrc::corrupt);
  protocol::Bytes bytes(size);
  TRY_DO((*file)->read(0, bytes));
  protocol::Reader in(bytes);
  if (in.u32() != protocol::crc32c(ByteView(bytes).subspan(kNumberFileCrcBytes)) || in.u32() != kNumberFileVersion)
    return make_error_code(StorageErrc::corrupt);
  bytes.erase(bytes.begin(), bytes.begin() + kNumberFileHeaderBytes);
  return bytes;
}

}  // namespace braid::storage
