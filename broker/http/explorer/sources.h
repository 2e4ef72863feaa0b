#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "broker/api/node.h"
#include "broker/http/explorer/query.h"
#include "broker/http/explorer/response.h"
#include "broker/http/http_server.h"
#include "storage/commitlog/commit_log_store.h"
#include "storage/partition/partition_store.h"
#include "storage/relocation/relocating_store.h"
#include "storage/segment/segment.h"

namespace braid::broker {

/// A segment of the partition layout, or a relocated one of either layout.
struct StoredSegment {
  std::string file;
  storage::SegmentInfo info;
  bool relocated = false;
  std::function<std::shared_ptr<storage::Segment>()> open;  // any thread
};

/// The parts of the broker that the API reads. Unlike Kafka handlers it looks behind LogStore, because the layout is
/// what it shows. Used on the lane.
struct ExplorerSources {
  const Node& node;
  std::string principal = {};  // each request has a copy of the sources with its own user
  std::string address = {};    // where that user connects from
  Permissions permissions = {};

  bool may_describe(AclResource resource) const { return permissions.allows(AclOperation::kDescribe, resource); }
  /// The error response if the user lacks the right.
  std::optional<HttpReply> denial(AclOperation operation, AclResource resource) const;

  /// For a view, the partition of its source. Null if it does not exist.
  const Partition* find(const TopicImage& topic, std::int64_t index) const;
  /// The non-empty segments of a result of find(), oldest first. A view has none.
  std::vector<StoredSegment> segments(const TopicImage& topic, const Partition& partition) const;
  /// The error response if the query has a problem, or if a given topic or partition may not be described or does not
  /// exist.
  std::optional<HttpReply> validate(const UrlQuery& query, const std::optional<std::string>& topic,
                                    std::optional<std::int64_t> partition = {}) const;
};

/// Starts the response of a list that covers only this broker's coordinators, with the brokers that lead the other
/// partitions of their internal topic.
json::object coordinators_json(const ExplorerSources& sources, std::string_view internal_topic);
/// The topic with this name, or without a name all topics in sorted order. They borrow from the image.
std::ranges::subrange<decltype(MetadataImage::by_name)::Iterator> topics_named(const MetadataImage& image,
                                                                               const std::optional<std::string>& name);
/// The place of the partition's directory in log.dirs.
std::size_t directory_number(const ExplorerSources& sources, const Partition& partition);
const storage::RelocationTable& relocation_table_of(const HostedStore& store);
/// Null for the partition layout.
storage::CommitLogStore* commit_log_of(const HostedStore& store);

}  // namespace braid::broker
