#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::storage {

/// Why something is written. A disk that fills up refuses these in order; admit_write() has the rules.
enum class Purpose : std::uint8_t {
  kProduce,        // records, which never use the reserve
  kReplicate,      // like kProduce, with half a write buffer more, which producers cannot take
  kCommit,         // what clients can repeat without end, such as offset commits
  kProducerState,  // a partition's kept state before a deletion; the next snapshot or checkpoint has it too
  kMetadata,       // new topics, partitions, ACLs, credentials, quotas and tokens
  kUpkeep,         // rewrites of live state, and the rest of admitted work
  kConfig,         // small configuration changes, which may be what frees the disk
  kEssential,      // deletions, snapshots, leader epochs and the end of transactions
};
inline constexpr std::size_t kPurposeCount = static_cast<std::size_t>(Purpose::kEssential) + 1;

constexpr bool is_for_records(Purpose purpose) { return purpose < Purpose::kCommit; }

/// What a new partition counts as Purpose::kMetadata: its entry in the log or the catalog, and in a snapshot.
inline constexpr std::size_t kNewPartitionBytes = 256;

}  // namespace braid::storage
