#pragma once

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace braid::broker {

/// A set of Unicode code points: the value of a character class.
class CodePointSet {
 public:
  using Range = std::pair<char32_t, char32_t>;  // first and last

  CodePointSet() = default;
  /// The ranges may overlap and come in any order.
  explicit CodePointSet(std::vector<Range> ranges);
  /// A Unicode general category, such as L or Nd.
  static std::optional<CodePointSet> of_category(std::string_view name);

  CodePointSet complement() const;
  CodePointSet intersection(const CodePointSet& other) const;
  /// Adds the other case of each ASCII letter.
  CodePointSet ignoring_ascii_case() const;

  /// Sorted, and neither overlapping nor adjacent.
  const std::vector<Range>& ranges() const { return ranges_; }

 private:
  std::vector<Range> ranges_;
};

}  // namespace braid::broker
