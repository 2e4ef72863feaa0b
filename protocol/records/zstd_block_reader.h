#pragma once

#include <zstd.h>

#include <array>
#include <cstddef>
#include <memory>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::protocol {

/// Decodes one zstd frame whose window is larger than the history that we keep (kZstdWindowLogMax).
///
/// Blocks go into two buffers in turn, and libzstd can refer only to the current buffer and the previous one. A match
/// therefore yields the right bytes or Errc::malformed. The streaming decoder with a lowered window is not safe here:
/// some versions of libzstd accept a match into the overwritten part of its ring buffer and return wrong bytes.
class ZstdBlockReader {
 public:
  /// Uses `context` until the frame ends.
  explicit ZstdBlockReader(ZSTD_DCtx& context);

  /// Consumes the frame from the front of `input` and returns the number of bytes written. That is less than
  /// `out.size()` only at the end of the frame.
  Result<std::size_t> read(ByteView& input, MutableBytes out);

 private:
  Result<void> decode_next(ByteView& input, std::size_t input_bytes);

  ZSTD_DCtx& context_;
  std::array<std::unique_ptr<std::byte[]>, 2> buffers_;  // the current one, then the previous one
  std::size_t filled_bytes_ = 0;                         // of the current buffer
  ByteView unread_;
};

}  // namespace braid::protocol
