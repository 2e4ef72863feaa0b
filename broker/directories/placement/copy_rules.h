#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "storage/log_store.h"

/// The decisions about spare copies, which are the stored copies of a partition that the ledger does not name.
namespace braid::broker {

/// The target of a move has this in place of its producer state until it is complete. The mark is in the copy itself
/// because the ledger may be from a backup.
inline constexpr std::array kUnfinishedCopyState{std::byte{0x7f}};

/// What a store knows of a copy without reading it.
struct CopyExtent {
  storage::Offset start = {};
  storage::Offset end = {};
  storage::Offset compacted_end = {};
  storage::LeaderEpoch last_epoch = {};
  bool is_unfinished = false;  // a move has written it, and it has never been served

  static CopyExtent of(const storage::PartitionView& view);
  bool has_records() const { return start < end; }
};

/// Whether the recorded copy was created to take the place of the spare one, so that it does not continue its log.
bool was_created_anew(const CopyExtent& recorded, const CopyExtent& spare);

/// What this process has found out about a spare copy.
enum class SpareState : std::uint8_t {
  kLeftByMove,  // of this process
  kSaved,       // all its records are in the served copy or in files, or have expired
  kUnexamined,  // it was there when its directory was opened
  kRejected,    // it is longer than the recorded copy, but that has records of its own
  kPreferred,   // it is longer than the recorded copy, and continues it
};

struct SpareFacts {
  CopyExtent spare = {};
  SpareState state = SpareState::kUnexamined;
  bool is_assigned = true;  // the metadata assigns the partition to this broker
  /// The metadata cannot be older than this directory: it is the metadata directory, or the metadata is a cluster's.
  bool metadata_is_current = false;
  bool is_in_ledger = false;  // as the partition's directory, or as the target of its move
  bool has_other_replicas = false;
  bool is_served = false;                   // the recorded copy is open
  std::optional<CopyExtent> recorded = {};  // nothing if it is offline or missing
  bool recorded_is_gone = false;            // its directory is online and lacks it, and no move was under way
};

enum class SpareFate : std::uint8_t {
  kKeep,         // until the partition is served
  kKeepUnknown,  // until the metadata knows the partition again, or the operator deletes it
  kContest,      // the partition is not served until the copies have been compared
  kAdopt,        // it becomes the recorded copy
  kSetAside,     // the records that the served copy lacks are saved, and then it is deleted
  kDelete,
};
SpareFate judge_spare(const SpareFacts& facts);

/// Where a comparison of two copies begins. Below it, retention or compaction may have changed one of them.
storage::Offset comparison_start(const CopyExtent& first, const CopyExtent& second);
/// Whether the spare copy is that of an interrupted move, and the partition has since deleted all its offsets. Even
/// after a restore, its records are then older than one that was deleted. That is not so for a copy that was served, or
/// for offsets that are only compacted or tiered. `log_start` is the one that clients see.
bool has_expired(const CopyExtent& spare, const CopyExtent& served, storage::Offset log_start);
/// The first of the recorded copy's last offsets, which must match for the longer spare copy to be preferred. Nothing
/// if the spare copy no longer has those offsets unchanged. It is then preferred, since it is that much further on.
std::optional<storage::Offset> contest_start(const CopyExtent& recorded, const CopyExtent& spare);

}  // namespace braid::broker
