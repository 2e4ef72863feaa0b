#pragma once

#include <cstddef>
#include <cstdint>

/// Every bound of protocol/ that is no configuration key, with its reason; storage/limits.h and broker/limits.h have
/// those above. Configuration keys have theirs in the key table.
namespace braid::protocol {

// -- protocol/base

/// First chunk of an Arena: holds the arrays of an ordinary Produce or Fetch, so that steady state takes one chunk for
/// life.
inline constexpr std::size_t kArenaFirstChunkBytes = 16 * 1024;

/// All arrays of one request together. A structure is up to about 100 times larger in memory than the two bytes that
/// announce it on the wire; a Metadata request for 500,000 topics needs 20 MiB.
inline constexpr std::size_t kArenaBytesMax = 64 * 1024 * 1024;

/// A larger chunk is given back by Arena::reset, so that one odd request does not hold its memory for the connection's
/// life.
inline constexpr std::size_t kArenaKeptBytesMax = 1024 * 1024;

/// Memory that a thread keeps for what comes and goes with each request: the answers to some consumers that ask for 1
/// MiB each, as they do. A larger block than the second, which holds such an answer and the batch that came over it, is
/// rare enough for the heap. Every loop and worker has so much.
inline constexpr std::size_t kRecycledBytesMax = 4 * 1024 * 1024;
inline constexpr std::size_t kRecycledBlockBytesMax = 2 * 1024 * 1024;

// -- protocol/messages

/// Longest string of a message: a classic length is an int16, and Kafka holds flexible strings to the same.
inline constexpr std::size_t kStringBytesMax = 32767;

/// Elements of one array, as in Kafka. The bytes must be able to hold them as well.
inline constexpr std::size_t kArrayElementsMax = 1000000;

/// Tags of one struct, as in Kafka: no message has more than a handful, so more is an attempt to keep the reader busy.
inline constexpr std::uint32_t kTaggedFieldsMax = 10000;

// -- protocol/records

/// A Decompressor yields its content in pieces of at most this: one zstd block, and the whole of an ordinary client's
/// 16 KiB batch, so that small batches take one step.
inline constexpr std::size_t kDecompressionPieceBytes = 128 * 1024;

/// Content up to the first bound is never questioned; beyond it, content of more than the second times the compressed
/// bytes is a bomb: logs reach about 100. No client's batch comes near both: by default it may have 1 MiB before
/// compression.
inline constexpr std::size_t kDecompressedBytesUnquestioned = 64 * 1024 * 1024;
inline constexpr std::size_t kDecompressionRatioMax = 256;

/// log2 of the history kept while a zstd frame is read: 8 MiB, what level 19 uses. Frames that announce more, up to the
/// second bound, get at least this much: their content hardly ever reaches further back, as a batch is smaller. Above
/// the second no consumer reads them (zstd's own default), so they are refused.
inline constexpr unsigned kZstdWindowLogMax = 23;
inline constexpr unsigned kZstdWindowLogReadable = 27;

/// A snappy element of three bytes yields at most 64, so a block that announces more than 22 times its size lies. A
/// block is unpacked as a whole (its history is the block); 128 MiB is above what an uncompressed request may have by
/// default (100 MiB). A buffer above the third bound is given back.
inline constexpr std::size_t kSnappyRatioMax = 22;
inline constexpr std::size_t kSnappyBlockBytesMax = 128 * 1024 * 1024;
inline constexpr std::size_t kSnappyKeptBytesMax = 1024 * 1024;

/// Memory of one Decompressor besides a snappy block: zstd's window (8 MiB) and tables, lz4's two buffers for its
/// largest block (4 MiB each), zlib's window, the piece.
inline constexpr std::size_t kDecompressorBytesMax = 20 * 1024 * 1024;

/// Additional memory while a zstd frame with a window above kZstdWindowLogMax is read: two buffers of history.
inline constexpr std::size_t kZstdLargeWindowBytesMax = 17 * 1024 * 1024;

/// A Compressor takes its content in pieces of this, which bounds its staging buffer: lz4's block in our frames.
inline constexpr std::size_t kCompressionPieceBytes = 64 * 1024;

/// Uncompressed bytes in a snappy block that we write: what the Java client writes, small enough for every reader.
inline constexpr std::size_t kXerialBlockBytes = 32 * 1024;

/// Bad records listed in the answer to one bad batch: 1,000 lines are more than a person reads, and the answer stays
/// near 200 KiB; a batch may have millions.
inline constexpr std::size_t kRecordErrorsMax = 1000;

// -- protocol/recode, the program protocol_recode

/// Longest line: the hexadecimal digits of a 32 MiB message. Larger messages differ from smaller ones in nothing that
/// the program looks at.
inline constexpr std::size_t kRecodeLineBytesMax = 64 * 1024 * 1024;

/// What is read from standard input at once: what a pipe holds.
inline constexpr std::size_t kRecodeReadBytes = 64 * 1024;

/// Content of one batch that is looked at: 1,000 times what a small line can hold compressed, and bounded all the same.
inline constexpr std::size_t kRecodeBatchContentBytesMax = 64 * 1024 * 1024;

/// Records of one batch that is built: enough for every kind of length, and some 8 MiB, whose digits fit a line.
inline constexpr int kRecodeBuiltRecordsMax = 10000;

}  // namespace braid::protocol
