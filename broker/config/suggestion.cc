#include "broker/config/suggestion.h"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <utility>
#include <vector>

#include "broker/config/config_key.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

/// The insertions, deletions, substitutions and swaps of neighbours that turn `a` into `b`.
std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  std::vector<std::size_t> above = row;
  std::vector<std::size_t> two_above = row;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::swap(two_above, above);
    std::swap(above, row);
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({above[j] + 1, row[j - 1] + 1, above[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        row[j] = std::min(row[j], two_above[j - 2] + 1);
    }
  }
  return row.back();
}

}  // namespace

std::string did_you_mean(std::string_view name, std::span<const std::string_view> known) {
  constexpr std::size_t kEditsMax = 3;
  constexpr std::size_t kCharactersPerEdit = 4;
  std::size_t edits_to_beat = std::min(kEditsMax, name.size() / kCharactersPerEdit) + 1;
  std::string_view closest;
  for (const std::string_view candidate : known) {
    if (std::max(name.size(), candidate.size()) - std::min(name.size(), candidate.size()) >= edits_to_beat) continue;
    const std::size_t edits = edit_distance(upper_case(name), upper_case(candidate));
    if (edits >= edits_to_beat) continue;
    edits_to_beat = edits;
    closest = candidate;
  }
  if (closest.empty() || closest == name) return {};
  return std::string("; did you mean ").append(closest).append("?");
}

std::string did_you_mean_config_key(std::string_view name) {
  constexpr std::string_view kListenerPrefix = "listener.name.";
  if (find_setting(name).key != nullptr) return {};
  const std::size_t key_begin = name.starts_with(kListenerPrefix) ? name.find('.', kListenerPrefix.size()) + 1 : 0;
  std::vector<std::string> names;
  for (const ConfigKey& key : config_keys()) names.push_back(std::string(name.substr(0, key_begin)).append(key.name));
  return did_you_mean(name, std::vector<std::string_view>(names.begin(), names.end()));
}

}  // namespace braid::broker
