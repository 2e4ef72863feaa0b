#include "broker/coordinator/streams/topology.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

#include "broker/config/excerpt.h"
#include "broker/coordinator/streams/limits.h"

namespace braid::broker {
namespace {

std::pair<std::size_t, std::string_view> id_order(std::string_view id) { return {id.size(), id}; }
std::pair<std::size_t, std::string_view> subtopology_order(const Subtopology& part) { return id_order(part.id); }

bool are_indexes(const std::vector<std::int16_t>& indexes, std::size_t size) {
  return std::ranges::all_of(indexes, [size](std::int16_t index) { return index >= 0 && std::cmp_less(index, size); });
}

std::string subtopology_defect(const Subtopology& part) {
  if (part.id.size() > kSubtopologyIdBytesMax) return fmt::format("has an id over {} bytes", kSubtopologyIdBytesMax);
  if (part.sources.empty() && part.repartition_sources.empty()) return "has no source topics";
  for (const StreamsInternalTopic& topic : part.changelogs)
    if (topic.partition_count != 0) return "sets the partition count of the changelog topic " + excerpt(topic.name);
  for (const StreamsInternalTopic& topic : part.repartition_sources)
    if (topic.partition_count < 0) return "has a negative partition count for " + excerpt(topic.name);
  for (const CopartitionGroup& group : part.copartition_groups) {
    if (!are_indexes(group.sources, part.sources.size()) ||
        !are_indexes(group.repartition_sources, part.repartition_sources.size()))
      return "has a copartition group with an index outside its source topics";
  }
  return {};
}

}  // namespace

std::vector<std::string_view> Subtopology::inputs() const {
  std::vector<std::string_view> names(sources.begin(), sources.end());
  for (const StreamsInternalTopic& topic : repartition_sources) names.emplace_back(topic.name);
  return names;
}

void StreamsTopology::sort() { std::ranges::sort(subtopologies, {}, subtopology_order); }

const Subtopology* StreamsTopology::find(std::string_view id) const {
  const auto found = std::ranges::lower_bound(subtopologies, id_order(id), {}, subtopology_order);
  return found != subtopologies.end() && found->id == id ? &*found : nullptr;
}

std::set<std::string_view> StreamsTopology::topics() const {
  std::set<std::string_view> names;
  for (const Subtopology& part : subtopologies) {
    for (const std::string_view name : part.inputs()) names.insert(name);
    names.insert(part.repartition_sinks.begin(), part.repartition_sinks.end());
    for (const StreamsInternalTopic& topic : part.changelogs) names.insert(topic.name);
  }
  return names;
}

std::string StreamsTopology::defect() const {
  if (epoch < 0) return "The topology epoch is negative.";
  const auto repeated = std::ranges::adjacent_find(subtopologies, {}, &Subtopology::id);
  if (repeated != subtopologies.end()) return fmt::format("Two subtopologies have the id {}.", excerpt(repeated->id));
  for (const Subtopology& part : subtopologies) {
    if (const std::string problem = subtopology_defect(part); !problem.empty())
      return fmt::format("Subtopology {} {}.", excerpt(part.id), problem);
  }
  return {};
}

}  // namespace braid::broker
