#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "broker/mirror/promoter.h"
#include "broker/mirror/runtime/mirror_context.h"

namespace braid::broker {

class SourceFollower;

/// Mirroring from another cluster, as the rest of the broker sees it: docs/internals/decisions/mirroring.md. Lane only.
class Mirror {
 public:
  explicit Mirror(MirrorContext context);
  ~Mirror();

  /// Call it once the broker has joined its cluster. Without a source it only completes promotions.
  void start();
  /// Ends the threads. Call it when the lane has stopped.
  void stop();

  /// This broker's view, with the partitions that it leads. The lane serves other work between its steps.
  boost::asio::awaitable<MirrorReport> local_report(MirrorRequest request);
  /// Serves a request whose rights have been checked.
  boost::asio::awaitable<MirrorResponse> respond(MirrorRequest request);

 private:
  void metadata_changed(const MetadataChange& change);
  MirrorTopicReport report_of(const TopicImage& topic, const MirrorRequest& request) const;
  /// Returns how many topics and partitions it has looked at.
  std::size_t add_topic(const std::string& name, const MirrorRequest& request, MirrorReport& report) const;
  /// May repeat a name, and include topics that are not mirrored.
  std::vector<std::string> reported_names(const MirrorRequest& request) const;
  MirrorReport begin_report(const MirrorRequest& request);
  void end_report(const MirrorRequest& request, MirrorReport& report) const;
  MirrorError why_idle() const;

  MirrorContext context_;
  Promoter promoter_;
  std::unique_ptr<SourceFollower> follower_;  // null without a source
  bool has_mirrors_ = false;                  // since the start; it spares other brokers a pass over their topics
};

}  // namespace braid::broker
