#pragma once

#include <boost/asio/awaitable.hpp>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/mirror/runtime/mirror_context.h"

namespace braid::broker {

/// Makes mirrored topics writable, in steps that the metadata records, so that any broker may fail on the way:
/// docs/internals/decisions/mirroring.md. It needs no source. Lane only.
class Promoter {
 public:
  /// The context must outlive this object.
  explicit Promoter(const MirrorContext& context) : context_(context) {}

  /// Records that the topics are being promoted. It changes nothing unless all are mirrors.
  boost::asio::awaitable<MirrorResponse> begin(std::vector<std::string> names);
  /// Does this broker's part, in the background, until no topic is being promoted.
  void proceed();
  /// Whether this broker, since it started, has aborted transactions of the topic without telling every coordinator.
  bool has_unfenced_aborts(const protocol::Uuid& topic) const { return unfenced_.contains(topic); }

 private:
  struct Seal {
    storage::LeaderEpoch epoch;
    storage::Offset end;
  };
  using Seals = std::map<std::pair<protocol::Uuid, std::int32_t>, Seal>;

  boost::asio::awaitable<void> run();
  /// Calls `visit` for the first partitions that this broker leads and that have no recorded end.
  void for_each_unsealed(const std::vector<MetadataImage::TopicPointer>& topics,
                         const std::function<void(Partition&)>& visit) const;
  /// Tells the transaction coordinators which transactions close_logs() is about to abort.
  boost::asio::awaitable<void> abort_copies(const std::vector<MetadataImage::TopicPointer>& topics);
  /// Aborts the open transactions of the partitions that this broker leads, and returns where their logs end.
  Seals close_logs(const std::vector<MetadataImage::TopicPointer>& topics);
  boost::asio::awaitable<void> seal(Seals seals);
  boost::asio::awaitable<void> finish(const std::vector<MetadataImage::TopicPointer>& topics);

  const MirrorContext& context_;
  bool running_ = false;
  std::set<protocol::Uuid> unfenced_;
};

/// Whether the end of the mirrored records is recorded for each partition.
bool is_sealed(const TopicImage& topic);

}  // namespace braid::broker
