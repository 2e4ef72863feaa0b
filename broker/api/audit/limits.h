#pragma once

#include <chrono>
#include <cstddef>

namespace braid::broker {

/// After this many commits in a row that only move the same partitions forward, a client counts as a consumer. A person
/// repeats a reset less often.
inline constexpr int kAuditedProgressCommitsMax = 10;
/// It stops counting as one after this long without a commit. Consumers commit every five seconds by default.
inline constexpr std::chrono::minutes kStandaloneCommitPauseMax{1};
/// The offsets that are remembered per client and group: some 64 KiB.
inline constexpr std::size_t kStandaloneOffsetsMax = 1024;
/// Those that a broker remembers in all: 4 to 12 MiB. The commits of further clients and groups are audited.
inline constexpr std::size_t kStandaloneBrokerOffsetsMax = 65'536;
/// The part of them for one client, and for all clients of one principal on one host, because a client chooses its id.
inline constexpr std::size_t kStandaloneClientOffsetsMax = kStandaloneBrokerOffsetsMax / 8;
inline constexpr std::size_t kStandaloneHostOffsetsMax = kStandaloneBrokerOffsetsMax / 2;

}  // namespace braid::broker
