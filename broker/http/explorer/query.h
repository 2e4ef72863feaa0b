#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace braid::broker {

/// The parameters of a URL. Like protocol::Reader it remembers the first problem, so a handler takes all its parameters
/// and then calls problem() once.
class UrlQuery {
 public:
  /// `encoded` is the text after the question mark, in form encoding.
  explicit UrlQuery(std::string_view encoded);

  /// Each of these removes the parameter. An invalid one is returned as absent.
  std::optional<std::string> text(std::string_view name);
  std::optional<std::int64_t> integer(std::string_view name, std::int64_t first = 0, std::int64_t last = INT64_MAX);

  /// Call this before taking the parameter.
  void require(std::string_view name);
  void reject(std::string message);
  /// The first problem. A parameter that nobody took is one, because a misspelt filter would return wrong results.
  std::optional<std::string> problem() const;

 private:
  std::map<std::string, std::string, std::less<>> values_;
  std::optional<std::string> problem_;
};

/// A decimal number in [first, last], and nothing else.
std::optional<std::int64_t> parse_decimal(std::string_view text, std::int64_t first, std::int64_t last);

}  // namespace braid::broker
