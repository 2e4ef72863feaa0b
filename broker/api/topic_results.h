#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <string_view>

#include "protocol/base/recycled_memory.h"

namespace braid::broker {

/// The topics of a response, with a result for each partition. It borrows nothing, so a response can wait for the log
/// after its request is gone. Moving it leaves all pointers into it valid.
///
/// `Topic` is a generated struct of a name, a topic id and a span of `Partition`.
template <class Topic, class Partition>
class TopicResults {
 public:
  /// Creates a default result for each element of `source.*partitions` of each source topic. Topics without partitions
  /// are left out, as in Kafka.
  template <class Source, class SourcePartition>
  TopicResults(std::span<const Source> sources, std::span<const SourcePartition> Source::* partitions) {
    std::size_t partition_count = 0;
    std::size_t name_bytes = 0;
    for (const Source& source : sources) {
      partition_count += (source.*partitions).size();
      name_bytes += source.name.size();
    }
    topics_.reserve(sources.size());
    partitions_.resize(partition_count);
    names_.resize(name_bytes);

    std::span<const Partition> remaining = partitions_;
    char* name = names_.data();
    for (const Source& source : sources) {
      const std::size_t count = (source.*partitions).size();
      if (count == 0) continue;
      topics_.push_back({std::string_view(name, source.name.size()), source.topic_id, remaining.first(count)});
      name = std::ranges::copy(source.name, name).out;
      remaining = remaining.subspan(count);
    }
  }
  TopicResults(TopicResults&&) noexcept = default;
  TopicResults& operator=(TopicResults&&) = delete;

  std::span<const Topic> topics() const { return topics_; }
  /// The results of all topics, in the order of the source.
  std::span<Partition> partitions() { return partitions_; }
  std::size_t memory_bytes() const {
    return topics_.capacity() * sizeof(Topic) + partitions_.size() * sizeof(Partition) + names_.size();
  }

 private:
  protocol::RecycledVector<Topic> topics_;
  protocol::RecycledVector<Partition> partitions_;
  protocol::RecycledVector<char> names_;
};

}  // namespace braid::broker
