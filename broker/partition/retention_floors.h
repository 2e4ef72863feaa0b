#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "storage/types.h"

namespace braid::broker {

/// A service that keeps retention from deleting records that it still needs.
enum class RetentionHolder : std::uint8_t {
  kSchedule,  // records that have not been delivered
  kTiering,   // records whose upload has not been durably committed
};

/// For each holder, the first offset of a partition that retention must keep. Floors are not persisted, so each is 0,
/// which keeps everything, until its holder sets it. LogCleaner decides which holders a partition has. Lane only.
class RetentionFloors {
 public:
  storage::Offset of(RetentionHolder holder) const { return floors_.at(static_cast<std::size_t>(holder)); }
  void set(RetentionHolder holder, storage::Offset floor) { floors_.at(static_cast<std::size_t>(holder)) = floor; }
  /// Keeps everything again, because the holder no longer knows what it needs.
  void reset(RetentionHolder holder) { set(holder, storage::Offset{0}); }

 private:
  std::array<storage::Offset, 2> floors_ = {};
};

}  // namespace braid::broker
