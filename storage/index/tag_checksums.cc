#include "storage/index/tag_checksums.h"

#include <algorithm>
#include <cstddef>

#include "storage/index/limits.h"
#include "storage/index/record_tag.h"

namespace braid::storage {
namespace {

/// A checksum is the sum of these terms, so it can be extended record by record.
std::uint64_t checksum_term(Offset offset, std::int64_t hash) {
  constexpr std::uint64_t kGoldenRatio = 0x9E3779B97F4A7C15U;
  std::uint64_t term = static_cast<std::uint64_t>(offset.value) * kGoldenRatio + static_cast<std::uint64_t>(hash);
  term = (term ^ (term >> 32)) * kGoldenRatio;
  term = (term ^ (term >> 32)) * kGoldenRatio;
  return term ^ (term >> 32);
}

std::size_t page_index(const TagChecksums& checksums, Offset offset) {
  return static_cast<std::size_t>(offset.value / kTagPageOffsets - checksums.covered.begin.value / kTagPageOffsets);
}

}  // namespace

OffsetSpan TagChecksums::page_of(Offset offset) const {
  const std::int64_t begin = offset.value - offset.value % kTagPageOffsets;
  return covered.within({Offset{begin}, Offset{begin + kTagPageOffsets}});
}

void TagChecksums::append(Offset first, std::span<const std::int64_t> hashes) {
  for (Offset& next = covered.end; next.value - first.value < std::ssize(hashes); ++next.value) {
    if (pages.empty() || next.value % kTagPageOffsets == 0) pages.push_back(0);
    pages.back() += checksum_term(next, hashes[static_cast<std::size_t>(next.value - first.value)]);
  }
}

bool TagChecksums::matches(OffsetSpan page, std::span<const std::int64_t> hashes) const {
  std::uint64_t sum = 0;
  std::int64_t offset = page.begin.value;
  for (const std::int64_t hash : hashes) sum += checksum_term(Offset{offset++}, hash);
  const std::size_t index = page_index(*this, page.begin);
  return index < pages.size() && pages[index] == sum;
}

void TagChecksums::roll_back(Offset offset) {
  covered.end = page_of(offset).begin;
  pages.resize(page_index(*this, covered.end));
}

void TagChecksums::expire(Offset start) {
  if (start <= covered.begin) return;
  const Offset kept = page_of(Offset{start.value - 1}).end;
  if (kept >= covered.end || page_index(*this, kept) > pages.size()) {
    *this = {{start, start}};
    return;
  }
  pages.erase(pages.begin(), pages.begin() + static_cast<std::ptrdiff_t>(page_index(*this, kept)));
  covered.begin = kept;
}

HashScan scan_tag_hashes(const TagChecksums& checksums, std::span<const std::int64_t> stored,
                         std::span<const std::int64_t> wanted, OffsetSpan span) {
  HashScan scan{{span.end}};
  for (Offset next = span.begin; next < scan.candidates.end;) {
    const OffsetSpan page = checksums.page_of(next);
    const auto hashes = stored.first(page.size());
    stored = stored.subspan(page.size());
    if (!checksums.matches(page, hashes)) {
      scan.mismatch = scan.mismatch.value_or(page.begin);
      scan.candidates.add({next, page.end});
      next = page.end;
    }
    for (; next < page.end; ++next.value) {
      const std::int64_t hash = hashes[static_cast<std::size_t>(next.value - page.begin.value)];
      if (hash == kControlTagHash || std::ranges::binary_search(wanted, hash))
        scan.candidates.add({next, Offset{next.value + 1}});
    }
  }
  return scan;
}

}  // namespace braid::storage
