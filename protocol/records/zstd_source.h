#pragma once

#include <zstd.h>

#include <array>
#include <cstddef>
#include <optional>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/records/zstd_block_reader.h"

namespace braid::protocol {

/// Reads zstd frames one after the other. Part of Decompressor, whose contract holds here.
///
/// A frame announces how far back it may refer, and zstd takes that much memory at once. If the frame is too short
/// to fill its window, this reader lowers the window before zstd sees it. If the window is still above our bound, a
/// ZstdBlockReader decodes the frame.
class ZstdSource {
 public:
  ZstdSource();
  ~ZstdSource();
  ZstdSource(const ZstdSource&) = delete;
  ZstdSource& operator=(const ZstdSource&) = delete;

  void start(ByteView compressed);
  /// Fills `out` from its begin and returns that part of it; empty at the end.
  Result<ByteView> next(MutableBytes out);

 private:
  static constexpr std::size_t kFrameHeaderBytesMax = 18;

  Result<void> begin_frame();
  Result<void> read_stream(ZSTD_outBuffer& to);
  Result<void> read_blocks(ZSTD_outBuffer& to);
  void lower_window(ByteView header, unsigned window_log);

  ZSTD_DCtx* context_ = nullptr;
  ByteView rest_;
  bool begun_ = false;
  bool between_frames_ = true;
  std::array<std::byte, kFrameHeaderBytesMax> lowered_header_{};
  ByteView lowered_rest_;  // of a header that was changed: what zstd has still to read of it
  std::optional<ZstdBlockReader> block_reader_;
};

}  // namespace braid::protocol
