#define ZSTD_STATIC_LINKING_ONLY  // for three functions that the shared library exports, and no parameter or struct
#include "protocol/records/zstd_block_reader.h"

#include <zstd.h>

#include <algorithm>
#include <utility>

#include "protocol/base/check.h"
#include "protocol/base/limits.h"

namespace braid::protocol {
namespace {

constexpr std::size_t kHistoryBytes = std::size_t{1} << kZstdWindowLogMax;
constexpr std::size_t kHistoryBufferBytes = kHistoryBytes + ZSTD_BLOCKSIZE_MAX;
static_assert(2 * kHistoryBufferBytes <= kZstdLargeWindowBytesMax);

}  // namespace

ZstdBlockReader::ZstdBlockReader(ZSTD_DCtx& context) : context_(context) {
  check(ZSTD_isError(ZSTD_decompressBegin(&context_)) == 0, "a zstd context can begin a frame");
}

Result<std::size_t> ZstdBlockReader::read(ByteView& input, MutableBytes out) {
  std::size_t written = 0;
  while (written < out.size()) {
    if (unread_.empty()) {
      const std::size_t input_bytes = ZSTD_nextSrcSizeToDecompress(&context_);
      if (input_bytes == 0) break;
      TRY_DO(decode_next(input, input_bytes));
    }
    const std::size_t count = std::min(unread_.size(), out.size() - written);
    std::ranges::copy(unread_.first(count), out.subspan(written).begin());
    unread_ = unread_.subspan(count);
    written += count;
  }
  return written;
}

/// Decodes a header, a block or the checksum.
Result<void> ZstdBlockReader::decode_next(ByteView& input, std::size_t input_bytes) {
  if (input.size() < input_bytes) return make_error_code(Errc::truncated);
  if (filled_bytes_ >= kHistoryBytes) {
    std::swap(buffers_[0], buffers_[1]);
    filled_bytes_ = 0;
  }
  if (!buffers_[0]) buffers_[0] = std::make_unique_for_overwrite<std::byte[]>(kHistoryBufferBytes);
  std::byte* const block = buffers_[0].get() + filled_bytes_;
  const std::size_t decoded = ZSTD_decompressContinue(&context_, block, ZSTD_BLOCKSIZE_MAX, input.data(), input_bytes);
  if (ZSTD_isError(decoded) != 0) return make_error_code(Errc::malformed);
  input = input.subspan(input_bytes);
  unread_ = ByteView(block, decoded);
  filled_bytes_ += decoded;
  return ok();
}

}  // namespace braid::protocol
