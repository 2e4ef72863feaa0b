#pragma once

#include <array>
#include <cstdint>

#include "storage/commitlog/read/sweep_plan.h"
#include "storage/types.h"

namespace braid::storage {

/// Sees from the requests of all readers where they take the log as a whole, each the entries of its partition, and
/// says what of it the disk should fetch before they come there.
///
///     one request   x      x      x      x      x
///     the others     xxxxxx xxxxxx xxxxxx xxxxxx        a round: all of them begin near one place and end near another
///                                                 ~~~~~~~~~~~~~~ the next round will be there
///
/// Pure; one thread at a time.
class ReadAhead {
 public:
  /// A request takes entries of `bytes` in all from `span`, where it has the first and the last. What is to be fetched:
  /// often nothing, never more than a small multiple of `bytes`, and never the same twice in a round.
  Stretch next(Stretch span, std::int64_t bytes);
  /// Whether the readers around the latest request take most of the log together.
  bool is_shared() const { return is_shared_; }

 private:
  struct Round {
    Stretch span;  // of its first request
    std::int64_t read_bytes = 0;
    LogPosition asked;           // up to here
    bool follows = false;        // a round that read most of its span
    std::uint64_t last_use = 0;  // 0: never

    bool reads_all() const { return Demand{span, read_bytes}.density() == Density::kContiguous; }
  };
  Round& round_of(Stretch span);

  // More than one, so that neither a few readers elsewhere nor a second crowd makes the first forgotten.
  std::array<Round, 4> rounds_;
  std::uint64_t uses_ = 0;
  bool is_shared_ = false;
};

}  // namespace braid::storage
