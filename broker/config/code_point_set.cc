#include "broker/config/code_point_set.h"

#include <unictype.h>

#include <algorithm>
#include <cstdint>
#include <string>

namespace braid::broker {
namespace {

constexpr char32_t kCodePointMax = 0x10FFFF;

struct CategoryRun {
  CodePointSet::Range range;
  std::uint32_t category = 0;
};

std::vector<CategoryRun> category_runs() {
  std::vector<CategoryRun> runs;
  for (char32_t c = 0; c <= kCodePointMax; ++c) {
    const std::uint32_t category = uc_general_category(c).bitmask;
    if (runs.empty() || runs.back().category != category) runs.push_back({{c, c}, category});
    runs.back().range.second = c;
  }
  return runs;
}

}  // namespace

CodePointSet::CodePointSet(std::vector<Range> ranges) {
  std::ranges::sort(ranges);
  for (const Range& range : ranges) {
    if (ranges_.empty() || range.first > ranges_.back().second + 1) ranges_.push_back(range);
    ranges_.back().second = std::max(ranges_.back().second, range.second);
  }
}

std::optional<CodePointSet> CodePointSet::of_category(std::string_view name) {
  // The library also takes long names and ignores case, which Java does not.
  const bool is_abbreviation = (name.size() == 1 || (name.size() == 2 && name[1] >= 'a')) && name[0] <= 'Z';
  const std::uint32_t wanted = is_abbreviation ? uc_general_category_byname(std::string(name).c_str()).bitmask : 0U;
  if (wanted == 0) return std::nullopt;
  static const std::vector<CategoryRun> kRuns = category_runs();
  std::vector<Range> ranges;
  for (const CategoryRun& run : kRuns)
    if ((run.category & wanted) != 0) ranges.push_back(run.range);
  return CodePointSet(std::move(ranges));
}

CodePointSet CodePointSet::complement() const {
  CodePointSet others;
  char32_t next = 0;
  for (const auto& [first, last] : ranges_) {
    if (first > next) others.ranges_.emplace_back(next, first - 1);
    next = last + 1;
  }
  if (next <= kCodePointMax) others.ranges_.emplace_back(next, kCodePointMax);
  return others;
}

CodePointSet CodePointSet::intersection(const CodePointSet& other) const {
  std::vector<Range> outside = complement().ranges_;
  const CodePointSet outside_other = other.complement();
  outside.insert(outside.end(), outside_other.ranges_.begin(), outside_other.ranges_.end());
  return CodePointSet(std::move(outside)).complement();
}

CodePointSet CodePointSet::ignoring_ascii_case() const {
  constexpr char32_t kCaseBit = 'a' ^ 'A';
  std::vector<Range> both = ranges_;
  const CodePointSet letters = intersection(CodePointSet({{'A', 'Z'}, {'a', 'z'}}));
  for (const auto& [first, last] : letters.ranges_) both.emplace_back(first ^ kCaseBit, last ^ kCaseBit);
  return CodePointSet(std::move(both));
}

}  // namespace braid::broker
