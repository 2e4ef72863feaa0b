#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/client/outcome.h"
#include "protocol/base/utf8.h"

namespace braid::client {

/// The topics or groups that one call covers.
using Names = std::span<const std::string>;

/// The result of a call for each of its topics or groups.
template <class T = void>
using ResultsByName = std::map<std::string, Outcome<T>, std::less<>>;

/// Partitions by topic.
using TopicPartitions = std::map<std::string, std::vector<std::int32_t>>;

inline std::vector<std::string_view> views_of(Names names) { return {names.begin(), names.end()}; }

template <class Map>
std::vector<std::string> names_of(const Map& by_name) {
  std::vector<std::string> names;
  names.reserve(by_name.size());
  for (const auto& entry : by_name) names.push_back(entry.first);
  return names;
}

template <class T>
std::vector<std::string> successful_names(const ResultsByName<T>& results) {
  std::vector<std::string> names;
  for (const auto& [name, result] : results)
    if (result.has_value()) names.push_back(name);
  return names;
}

/// Gives a failure to each name that has no result: that of `call`, or else one that says that a response lacks it.
template <class T>
void complete_results(Names names, const Outcome<>& call, ResultsByName<T>& results) {
  for (const std::string& name : names) {
    if (results.contains(name)) continue;
    // Brokers replace invalid UTF-8 in the names that they repeat.
    if (const auto repeated = results.find(protocol::to_valid_utf8(name, SIZE_MAX)); repeated != results.end()) {
      results.emplace(name, repeated->second);
    } else {
      results.emplace(name, call.has_error() ? call.error() : Failure{"a response lacks " + name});
    }
  }
}

}  // namespace braid::client
