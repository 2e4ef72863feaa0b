#pragma once

#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "broker/metadata/topics.h"

namespace braid::broker {

/// What is asked about one topic, and what became of it.
template <class Asked>
struct NamedTopic {
  const Asked* asked = nullptr;
  bool named_once = true;
  TopicOutcome outcome{};
};

/// One for each name in a request, in its order: what is named twice gets one answer, a refusal.
template <class Asked>
std::vector<NamedTopic<Asked>> named_topics(std::span<const Asked> topics) {
  std::vector<NamedTopic<Asked>> named;
  std::map<std::string_view, std::size_t> places;
  for (const Asked& asked : topics) {
    const auto [place, is_new] = places.emplace(asked.name, named.size());
    if (is_new) {
      named.push_back({.asked = &asked});
    } else {
      named[place->second].named_once = false;
    }
  }
  return named;
}

}  // namespace braid::broker
