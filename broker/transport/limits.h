#pragma once

#include <cstddef>

namespace braid::broker {

/// Buffers in one gathered write.
inline constexpr std::size_t kWritePiecesMax = 64;

/// The most plaintext that a TLS record holds.
inline constexpr std::size_t kTlsRecordBytes = 16 * 1024;

/// Plaintext that is encrypted for one system call. It fits in the L2 cache, and bounds the ciphertext that a
/// connection holds while its socket is full.
inline constexpr std::size_t kTlsWriteBytesMax = 15 * kTlsRecordBytes;

/// That ciphertext, with space for record overhead, alerts and key updates.
inline constexpr std::size_t kTlsOutputBytesMax = 256 * 1024;

/// Ciphertext that one system call reads after the handshake. An idle connection releases the buffer.
inline constexpr std::size_t kTlsReadAheadBytes = 64 * 1024;

/// Reads before control returns to the event loop. A peer could otherwise hold it with records that carry no data.
inline constexpr int kTlsReadsPerCallMax = 4;

}  // namespace braid::broker
