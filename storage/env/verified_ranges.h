#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <utility>

namespace braid::storage {

/// The ranges of one mapped file whose checksums were found correct. The reader chooses the unit, such as offsets or
/// bytes, and a key for each sequence that is counted separately. Thread-safe.
class VerifiedRanges {
 public:
  /// The end of the verified range that holds `from`, or `from` if there is none.
  std::int64_t end_of(std::uint64_t key, std::int64_t from) const;
  /// Ignored if there are kVerifiedRangesMax ranges and this one touches none of them.
  void add(std::uint64_t key, std::int64_t begin, std::int64_t end);
  /// Called when a check fails: a page that was read back corrupt may belong to any range.
  void clear();

 private:
  mutable std::mutex mutex_;
  std::map<std::pair<std::uint64_t, std::int64_t>, std::int64_t> ends_;  // by key and begin; no two ranges touch
};

}  // namespace braid::storage
