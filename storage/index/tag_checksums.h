#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "storage/index/candidates.h"

namespace braid::storage {

/// Checksums of the tag hashes that a ConsumeQueue should hold, computed from the records.
///
/// The stored hashes can be wrong: they may predate `tag.header`, recovery does not restore them, and nothing else
/// protects them against corruption. A page of hashes is therefore used only if it matches its checksum.
struct TagChecksums {
  OffsetSpan covered;
  std::vector<std::uint64_t> pages = {};  // from the page of covered.begin on

  /// The covered offsets of the page that holds `offset`.
  OffsetSpan page_of(Offset offset) const;
  /// Extends the coverage. `hashes` begins at offset `first` <= covered.end.
  void append(Offset first, std::span<const std::int64_t> hashes);
  /// Whether `hashes` is the right content of `page`, a result of page_of().
  bool matches(OffsetSpan page, std::span<const std::int64_t> hashes) const;
  /// Drops the page that holds `offset` and all later ones.
  void roll_back(Offset offset);
  /// Drops the pages that begin below `start`.
  void expire(Offset start);
};

struct HashScan {
  Candidates candidates;
  std::optional<Offset> mismatch = {};  // the first page with wrong hashes; all of it is a candidate
};

/// RocketMQ's tag filter: finds the offsets in `span` that have one of the sorted hashes `wanted`. `stored` holds whole
/// pages, from the page of span.begin to that of the last offset of `span`.
HashScan scan_tag_hashes(const TagChecksums& checksums, std::span<const std::int64_t> stored,
                         std::span<const std::int64_t> wanted, OffsetSpan span);

}  // namespace braid::storage
