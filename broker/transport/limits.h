#pragma once

#include <cstddef>
#include <cstdint>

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

/// A key store or trust store file: about 8,000 certificates.
inline constexpr std::size_t kStoreBytesMax = 16 * 1024 * 1024;

/// Key derivation iterations for one store, which take some seconds. Java allows 5,000,000 for each of the integrity
/// check, the certificates and a key.
inline constexpr std::int64_t kStoreIterationsMax = 20'000'000;

/// Private keys in a PKCS12 file. The chain of each is searched among all certificates.
inline constexpr std::size_t kStoreKeysMax = 1000;

/// Certificates in a chain, each of which costs a signature check. Java accepts 10.
inline constexpr std::size_t kChainCertificatesMax = 16;

/// The names of the trusted authorities in a certificate request. A longer list is omitted, because Java clients reject
/// a handshake message above 32 KiB.
inline constexpr std::size_t kAuthorityNamesBytesMax = 31 * 1024;

/// The header of an HTTP response, and one read of it.
inline constexpr std::uint32_t kHttpResponseHeaderBytesMax = 64 * 1024;
inline constexpr std::size_t kHttpResponseReadBytes = 16 * 1024;

}  // namespace braid::broker
