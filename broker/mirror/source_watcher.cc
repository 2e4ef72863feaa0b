#include "broker/mirror/source_watcher.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/client/offsets.h"
#include "broker/logging/log.h"
#include "protocol/messages/02_list_offsets.h"

namespace braid::broker {
namespace {

using WatchedEnds = std::map<std::string, SourceEnds>;
using WatchedPartitions = std::vector<std::pair<std::string_view, std::vector<std::int32_t>>>;

/// One request for all topics of a leader.
Outcome<> read_watched_ends_on(client::Connection& leader, const WatchedPartitions& wanted, WatchedEnds& found,
                               const client::Deadline& deadline) {
  using Request = protocol::ListOffsetsRequest;
  std::deque<std::vector<Request::ListOffsetsPartition>> partitions;
  std::vector<Request::ListOffsetsTopic> topics;
  for (const auto& [name, indexes] : wanted) {
    auto& listed = partitions.emplace_back();
    for (const std::int32_t index : indexes) listed.push_back({.partition_index = index, .timestamp = client::kLatest});
    topics.push_back({.name = name, .partitions = listed});
  }
  const Request request{.replica_id = protocol::BrokerId{-1}, .topics = topics};
  TRY(const auto response, leader.call<protocol::ListOffsetsResponse>(request, deadline));
  for (const auto& topic : response.topics) {
    const auto place = found.find(std::string(topic.name));
    for (const auto& partition : topic.partitions)
      if (place != found.end() && partition.error_code == protocol::ErrorCode::kNone && partition.offset >= 0)
        place->second.ends[partition.partition_index] = partition.offset;
  }
  return {};
}

/// `names` is sorted.
Outcome<WatchedEnds> read_watched_ends(SourceLink& link, const std::vector<std::string>& names) {
  TRY(client::Cluster* const cluster, link.cluster());
  TRY(const std::vector<client::TopicMetadata> topics, cluster->all_topics(link.deadline()));
  WatchedEnds found;
  std::map<std::int32_t, WatchedPartitions> by_leader;
  for (const client::TopicMetadata& topic : topics) {
    if (!std::ranges::binary_search(names, topic.name)) continue;
    found[topic.name].id = topic.id;
    for (auto& [leader, led] : topic.by_leader(topic.all_partitions()))
      by_leader[leader].emplace_back(topic.name, std::move(led));
  }
  for (const auto& [id, wanted] : by_leader) {
    const auto leader = cluster->broker(id, link.deadline());
    // The partitions of a leader that fails are read in a later round.
    if (leader.has_value()) static_cast<void>(read_watched_ends_on(**leader, wanted, found, link.deadline()));
  }
  return found;
}

}  // namespace

boost::asio::awaitable<void> SourceWatcher::run() {
  while (true) {
    static_cast<void>(co_await timer_.next());
    if (!context_.is_controller()) {
      growth_ = {};
      continue;
    }
    const auto image = context_.metadata.image();
    const std::vector<std::string> names = growth_.follow(*image);
    if (names.empty()) continue;
    Outcome<WatchedEnds> read;
    const auto job = [&] { read = read_watched_ends(link_, names); };
    co_await link_.run(job);
    if (read.has_error()) {  // TopicSync reports a source that is down
      link_.disconnect();
      continue;
    }
    for (const auto& [name, ends] : *read) {
      const TopicImage& topic = *image->find(name);
      if (growth_.observe(topic, ends, context_.now()))
        log(LogLevel::kWarning, "mirror", "the source of a promoted topic has records that are not copied",
            {{"topic", name}, {"offsets", std::to_string(growth_.excess(topic.id)->offsets)}});
    }
  }
}

void SourceWatcher::describe(const protocol::Uuid& topic, MirrorTopicReport& report) const {
  const std::optional<SourceGrowth::Excess> excess = growth_.excess(topic);
  if (!excess) return;
  report.uncopied_offsets = excess->offsets;
  report.source_grows = excess->grew_at && context_.now() - *excess->grew_at < kMirrorGrowingPeriod;
}

}  // namespace braid::broker
