// Decompression of zstd frames as other clients write them, through Decompressor.
#include <gtest/gtest.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "protocol/base/hex.h"
#include "protocol/base/limits.h"
#include "protocol/records/decompression.h"
#include "protocol/testing/codec_content.h"
#include "protocol/testing/test_batches.h"

namespace braid::protocol::zstd_source_test {
namespace {

Bytes zstd_frame(ByteView content, int level, int window_log, bool with_content_size, bool with_checksum = false) {
  ZSTD_CCtx* const context = ZSTD_createCCtx();
  ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, with_checksum ? 1 : 0);
  ZSTD_CCtx_setParameter(context, ZSTD_c_enableLongDistanceMatching, 1);
  ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, level);
  if (window_log != 0) ZSTD_CCtx_setParameter(context, ZSTD_c_windowLog, window_log);
  if (with_content_size) ZSTD_CCtx_setPledgedSrcSize(context, content.size());
  Bytes frame(ZSTD_compressBound(content.size()));
  ZSTD_outBuffer out{frame.data(), frame.size(), 0};
  // In two steps, so that zstd does not learn the size before it has written the header.
  ZSTD_inBuffer first{content.data(), content.size() / 2, 0};
  while (first.pos < first.size) ZSTD_compressStream2(context, &out, &first, ZSTD_e_continue);
  ZSTD_inBuffer second{content.data() + first.size, content.size() - first.size, 0};
  while (ZSTD_compressStream2(context, &out, &second, ZSTD_e_end) != 0) continue;
  frame.resize(out.pos);
  ZSTD_freeCCtx(context);
  return frame;
}

TEST(Zstd, ReadsFramesWithAndWithoutContentSizeAtAnyWindow) {
  const Bytes content = random_bytes(9, 3'000'000, 9);
  for (const bool with_content_size : {false, true}) {
    for (const int window_log : {10, 17, 23, 24, 27}) {
      const Bytes frame = zstd_frame(content, 1, window_log, with_content_size);
      const auto unpacked = unpack(Codec::kZstd, frame);
      ASSERT_TRUE(unpacked.has_value()) << window_log << ": " << unpacked.error().message();
      EXPECT_EQ(*unpacked, content) << window_log;
    }
  }
}

TEST(Zstd, ReadsTheHighestLevelWhoseWindowIsLargerThanItsMemory) {
  Bytes content = random_bytes(9, 400'000, 256);
  const Bytes copy = content;
  content.insert(content.end(), copy.begin(), copy.end());  // matches that reach 400,000 bytes back
  const Bytes frame = zstd_frame(content, 22, 0, false);
  EXPECT_LT(frame.size(), 450'000U);
  EXPECT_EQ(*unpack(Codec::kZstd, frame), content);
}

/// Incompressible bytes that end with a repetition of those `distance` bytes earlier.
Bytes content_with_match(std::size_t position, std::size_t distance) {
  Bytes content = random_bytes(9, position, 256);
  const ByteView source = ByteView(content).subspan(position - distance, 500'000);
  return joined(content, Bytes(source.begin(), source.end()));
}

TEST(Zstd, RefusesAMatchBeyondItsMemory) {
  for (const std::size_t position : {std::size_t{17'000'000}, std::size_t{18'000'000}}) {
    const Bytes frame = zstd_frame(content_with_match(position, 10'000'000), 1, 27, false);
    ASSERT_LT(frame.size(), position + 100'000) << "the match was found";
    EXPECT_EQ(unpack(Codec::kZstd, frame).error(), make_error_code(Errc::malformed)) << position;
  }
}

TEST(Zstd, ReadsFarMatchesWithinItsMemoryExactly) {
  constexpr std::size_t kHistory = std::size_t{1} << kZstdWindowLogMax;
  const std::array<std::pair<std::size_t, std::size_t>, 3> matches = {
      {{10'000'000, 10'000'000}, {kHistory, kHistory}, {2 * kHistory + 1, kHistory}}};
  for (const auto& [position, distance] : matches) {
    const Bytes content = content_with_match(position, distance);
    const Bytes frame = zstd_frame(content, 1, 27, false);
    ASSERT_LT(frame.size(), position + 100'000) << "the match was found";
    const auto unpacked = unpack(Codec::kZstd, frame);
    ASSERT_TRUE(unpacked.has_value()) << position << ": " << unpacked.error().message();
    EXPECT_TRUE(*unpacked == content) << position;
  }
}

TEST(Zstd, ReadsFramesWithLargeAndSmallWindowsInOneBody) {
  const Bytes content = random_bytes(9, 2 * kDecompressionPieceBytes, 9);
  Bytes body;
  Bytes expected;
  for (const int window_log : {27, 17, 27, 24, 17}) {
    body = joined(body, zstd_frame(content, 1, window_log, false));
    expected = joined(expected, content);
  }
  const auto unpacked = unpack(Codec::kZstd, body);
  ASSERT_TRUE(unpacked.has_value()) << unpacked.error().message();
  EXPECT_TRUE(*unpacked == expected);
}

TEST(Zstd, RefusesATruncatedFrameWithALargeWindowAndReadsTheNextBody) {
  const Bytes content = random_bytes(9, 2'000, 9);
  const Bytes frame = zstd_frame(content, 1, 27, false);
  Decompressor decompressor;
  Bytes buffer;
  for (std::size_t size = 1; size < frame.size(); ++size) {
    const auto unpacked = decompress(Codec::kZstd, ByteView(frame).first(size), kNoBound, decompressor, buffer);
    ASSERT_EQ(unpacked.error(), make_error_code(Errc::truncated)) << size;
  }
  for (const Bytes& body : {pack(Codec::kZstd, content), frame}) {
    const auto unpacked = decompress(Codec::kZstd, body, kNoBound, decompressor, buffer);
    ASSERT_TRUE(unpacked.has_value()) << unpacked.error().message();
    EXPECT_TRUE(std::ranges::equal(*unpacked, content));
  }
}

TEST(Zstd, VerifiesTheChecksumOfAFrameWithALargeWindow) {
  const Bytes content = random_bytes(9, 2 * kDecompressionPieceBytes, 9);  // the checksum follows a full piece
  Bytes frame = zstd_frame(content, 1, 27, false, true);
  const auto unpacked = unpack(Codec::kZstd, frame);
  ASSERT_TRUE(unpacked.has_value()) << unpacked.error().message();
  EXPECT_TRUE(*unpacked == content);
  frame.back() ^= std::byte{1};
  EXPECT_EQ(unpack(Codec::kZstd, frame).error(), make_error_code(Errc::malformed));
}

TEST(Zstd, ReadsASingleSegmentLargerThanItsWindow) {
  const Bytes content = random_bytes(9, 12'000'000, 200);
  const Bytes frame = zstd_frame(content, 1, 24, true);
  EXPECT_NE(frame[4] & std::byte{0x20}, std::byte{}) << "it is a single segment";
  EXPECT_EQ(*unpack(Codec::kZstd, frame), content);
}

TEST(Zstd, RefusesAWindowThatNoConsumerReads) {
  const Bytes frame = zstd_frame(random_bytes(9, 1'000, 9), 1, 28, false);
  EXPECT_EQ(unpack(Codec::kZstd, frame).error(), make_error_code(Errc::malformed));
}

TEST(Zstd, ReadsSeveralFramesAndPassesOverSkippableOnes) {
  const Bytes skippable = *from_hex("502a4d18 03000000 616263");
  const Bytes both =
      joined(joined(pack(Codec::kZstd, as_bytes("one ")), skippable), pack(Codec::kZstd, as_bytes("two")));
  EXPECT_EQ(*unpack(Codec::kZstd, both), bytes_of("one two"));
}

TEST(Zstd, RefusesDictionariesAndOldFormats) {
  EXPECT_TRUE(unpack(Codec::kZstd, *from_hex("28b52ffd 21 07 01 090000 61")).has_error()) << "dictionary 7";
  for (const char* magic : {"1eb52ffd", "22b52ffd", "23b52ffd", "24b52ffd", "25b52ffd", "26b52ffd", "27b52ffd"}) {
    EXPECT_EQ(unpack(Codec::kZstd, *from_hex(std::string(magic) + "2000010000")).error(),
              make_error_code(Errc::malformed));
  }
}

}  // namespace
}  // namespace braid::protocol::zstd_source_test
