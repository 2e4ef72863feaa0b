#include "broker/client/last_records.h"

#include <algorithm>
#include <compare>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <utility>
#include <vector>

namespace braid::client {
namespace {

/// Partitions are searched in groups that hold at most this many candidates together.
constexpr std::int64_t kTailCandidatesMax = 2 * kLastRecordsMax;

/// Ordered from old to new. Within a partition that is the order of offsets: see LastRecordSearch::merge().
struct TailCandidate {
  std::int64_t timestamp = 0;
  std::int64_t offset = 0;
  std::int32_t partition = 0;

  auto operator<=>(const TailCandidate&) const = default;
};

using TailsByPartition = std::map<std::int32_t, std::deque<TailCandidate>>;

class LastRecordSearch {
 public:
  LastRecordSearch(Cluster& cluster, const ConsumerOptions& options, std::int64_t count, double timeout_seconds)
      : cluster_(cluster),
        options_(options),
        count_(static_cast<std::size_t>(count)),
        timeout_seconds_(timeout_seconds) {}

  /// Reads ever larger windows backwards, until each partition has yielded enough records or is exhausted.
  Outcome<> search(std::span<const std::int32_t> partitions) {
    TRY(PartitionOffsets begins, likely_ends(partitions));
    PartitionOffsets ends;
    for (const std::int32_t partition : partitions) ends[partition] = options_.ends->at(partition);
    TailsByPartition tails;
    for (auto width = static_cast<std::int64_t>(count_); !ends.empty(); width = std::min(width, INT64_MAX / 4) * 4) {
      for (auto& [partition, begin] : begins) begin = std::max(options_.positions.at(partition), begin - width);
      TRY_DO(prepend_window(begins, ends, tails));
      std::erase_if(begins, [&](const auto& entry) {
        return tails[entry.first].size() == count_ || entry.second == options_.positions.at(entry.first);
      });
      ends = begins;
    }
    merge(tails);
    return {};
  }

  PartitionOffsets starts() const {
    PartitionOffsets found = *options_.ends;
    for (const TailCandidate& each : newest_) found[each.partition] = std::min(found[each.partition], each.offset);
    return found;
  }

 private:
  /// No partition stops before these offsets. It may stop later, because a transaction marker has a timestamp too.
  Outcome<PartitionOffsets> likely_ends(std::span<const std::int32_t> partitions) {
    PartitionOffsets ends;
    if (options_.timestamp_max < INT64_MAX) {
      TRY(ends, list_offsets(cluster_, options_.topic, partitions,
                             {options_.timestamp_max + 1, options_.read_committed}, Deadline(timeout_seconds_)));
    }
    for (const std::int32_t partition : partitions) {
      std::int64_t& end = ends.try_emplace(partition, INT64_MAX).first->second;
      end = std::min(end, options_.ends->at(partition));
    }
    return ends;
  }

  Outcome<> prepend_window(const PartitionOffsets& begins, const PartitionOffsets& ends, TailsByPartition& tails) {
    TailsByPartition window;
    const auto keep = [&](std::int32_t partition, const protocol::Record& record) {
      std::deque<TailCandidate>& kept = window[partition];
      kept.push_back({record.timestamp, record.offset, partition});
      if (kept.size() + tails[partition].size() > count_) kept.pop_front();
      return true;
    };
    const auto ignore_deleted = [](std::int32_t /*partition*/, std::int64_t /*begin*/, std::int64_t /*end*/) {};
    Consumer consumer(cluster_,
                      {options_.topic, options_.read_committed, begins, ends, false, options_.timestamp_max,
                       options_.filter, options_.seek},
                      {keep, ignore_deleted});
    while (!consumer.finished()) {
      TRY_DO(consumer.poll(Deadline(timeout_seconds_)));
    }
    for (const auto& [partition, kept] : window)
      tails[partition].insert(tails[partition].begin(), kept.begin(), kept.end());
    return {};
  }

  /// A record counts as no newer than any that follows it, so that the chosen ones are the end of their partition.
  void merge(const TailsByPartition& tails) {
    for (const auto& [partition, tail] : tails) {
      std::int64_t timestamp = INT64_MAX;
      for (auto each = tail.rbegin(); each != tail.rend(); ++each) {
        timestamp = std::min(timestamp, each->timestamp);
        newest_.push_back({timestamp, each->offset, partition});
      }
    }
    if (newest_.size() <= count_) return;
    std::nth_element(newest_.begin(), newest_.begin() + static_cast<std::ptrdiff_t>(count_), newest_.end(),
                     std::greater<>());
    newest_.resize(count_);
  }

  Cluster& cluster_;
  const ConsumerOptions& options_;
  const std::size_t count_;
  const double timeout_seconds_;
  std::vector<TailCandidate> newest_;
};

}  // namespace

Outcome<PartitionOffsets> find_last_records(Cluster& cluster, const ConsumerOptions& options, std::int64_t count,
                                            double timeout_seconds) {
  LastRecordSearch search(cluster, options, count, timeout_seconds);
  std::vector<std::int32_t> group;
  std::size_t left = options.positions.size();
  for (const auto& [partition, position] : options.positions) {
    group.push_back(partition);
    if (--left > 0 && (std::ssize(group) + 1) * count <= kTailCandidatesMax) continue;
    TRY_DO(search.search(group));
    group.clear();
  }
  return search.starts();
}

}  // namespace braid::client
