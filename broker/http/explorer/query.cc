#include "broker/http/explorer/query.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace braid::broker {
namespace {

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string decoded;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      decoded += text[at] == '+' ? ' ' : text[at];
      continue;
    }
    if (at + 2 >= text.size()) return std::nullopt;
    const char* const digits = &text[at + 1];
    unsigned byte = 0;
    if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return std::nullopt;
    decoded += static_cast<char>(byte);
    at += 2;
  }
  return decoded;
}

}  // namespace

std::optional<std::int64_t> parse_decimal(std::string_view text, std::int64_t first, std::int64_t last) {
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || value < first || value > last) return std::nullopt;
  return value;
}

UrlQuery::UrlQuery(std::string_view encoded) {
  while (!encoded.empty()) {
    const std::string_view pair = encoded.substr(0, encoded.find('&'));
    encoded.remove_prefix(std::min(pair.size() + 1, encoded.size()));
    if (pair.empty()) continue;
    const std::string name(pair.substr(0, pair.find('=')));
    const auto value = percent_decoded(pair.substr(std::min(name.size() + 1, pair.size())));
    if (!value) {
      reject("parameter " + name + " has invalid percent-encoding");
    } else if (!values_.emplace(name, *value).second) {
      reject("parameter " + name + " is given more than once");
    }
  }
}

std::optional<std::string> UrlQuery::text(std::string_view name) {
  const auto found = values_.find(name);
  if (found == values_.end()) return std::nullopt;
  return std::move(values_.extract(found).mapped());
}

std::optional<std::int64_t> UrlQuery::integer(std::string_view name, std::int64_t first, std::int64_t last) {
  const auto given = text(name);
  if (!given) return std::nullopt;
  const auto value = parse_decimal(*given, first, last);
  if (!value)
    reject("parameter " + std::string(name) + " must be an integer from " + std::to_string(first) + " to " +
           std::to_string(last));
  return value;
}

void UrlQuery::require(std::string_view name) {
  if (!values_.contains(name)) reject("parameter " + std::string(name) + " is required");
}

void UrlQuery::reject(std::string message) {
  if (!problem_) problem_ = std::move(message);
}

std::optional<std::string> UrlQuery::problem() const {
  if (problem_ || values_.empty()) return problem_;
  return "unknown parameter " + values_.begin()->first;
}

}  // namespace braid::broker
