#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::client {

/// The defaults of Kafka's clients for fetch.max.wait.ms, max.partition.fetch.bytes, fetch.max.bytes and
/// request.timeout.ms.
inline constexpr std::int32_t kFetchWaitMs = 500;
inline constexpr std::int32_t kPartitionFetchBytes = 1 << 20;
inline constexpr std::int32_t kFetchBytes = 50 << 20;
inline constexpr std::int32_t kRequestTimeoutMs = 30'000;
inline constexpr double kRequestSecondsMax = kRequestTimeoutMs / 1000.0;

/// The TLS handshake and the SASL login together. Ctrl-C does not interrupt them.
inline constexpr std::int32_t kLoginTimeoutMs = 10'000;
/// A server that takes longer to accept a connection and respond on it is passed over.
inline constexpr double kConnectSecondsMax = 10;
/// In a cluster, a broker that takes longer to list the brokers is passed over for the next one.
inline constexpr double kMetadataSecondsMax = 5;
/// Kafka reports a topic as unknown both while it auto-creates it and if it never will. A producer waits this long.
inline constexpr double kAutoCreateSecondsMax = 10;
/// A consumer notices added partitions and new leaders after at most this time.
inline constexpr double kMetadataAgeSecondsMax = 5;

/// A larger frame is a protocol error. The first bytes of TLS and HTTP both read as a length above this.
inline constexpr std::int32_t kResponseBytesMax = 256 << 20;
/// The initial size of a receive buffer, which grows to the largest frame.
inline constexpr std::size_t kInboxBytes = 64 << 10;
/// The content of one record batch after decompression.
inline constexpr std::size_t kBatchContentBytesMax = 256 << 20;
/// A producer sends its records once it holds this much. It is below the default of max.message.bytes.
inline constexpr std::size_t kProducerBufferBytes = 512 << 10;
/// The groups in one request about many. It keeps each response small.
inline constexpr std::size_t kGroupsPerRequest = 100;
/// Kafka creates at most 10,000 partitions in one request. The client does not know the broker's default count.
inline constexpr std::int64_t kNewPartitionsPerRequest = 10'000;
inline constexpr std::int64_t kAssumedDefaultPartitions = 50;
/// The decoded form of a response about many groups takes up to this many times the size of its frame.
inline constexpr std::size_t kDecodedBytesPerResponseByte = 5;
/// The longest string that every version of the protocol can carry.
inline constexpr std::size_t kStringBytesMax = 32'767;

}  // namespace braid::client
