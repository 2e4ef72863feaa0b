#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "broker/mirror/runtime/mirror_context.h"
#include "broker/mirror/topics/source_topics.h"
#include "broker/mirror/topics/topic_configs.h"

namespace braid::broker {

/// Compares the source's topics with the local ones. Every broker does that, to know what it may fetch. The controller
/// also creates the topics, adds partitions and copies the configuration. Lane only; one call at a time.
class TopicSync {
 public:
  /// Both must outlive this object.
  TopicSync(const MirrorContext& context, const MirrorSettings& settings)
      : context_(context), settings_(settings), link_(context.loop(), context.config, settings) {}

  /// Lists the source's topics. After a failure, error() says why, and source() is the previous list.
  boost::asio::awaitable<bool> list();
  /// Follows the configuration and partitions of some topics in turn, or of all. Returns whether it created any.
  boost::asio::awaitable<bool> follow(bool all);

  const SourceTopics& source() const { return source_; }
  /// Changes when list() finds that the source or the local metadata has changed, and when a topic's error changes.
  std::uint64_t version() const { return version_; }
  /// Rises while follow() of all topics gets further than the failed attempts since the last complete one.
  std::int64_t refresh_progress() const { return completed_refresh_steps_ + furthest_refresh_step_; }
  const MirrorError& error() const { return error_; }
  /// What keeps a topic of the source or a local mirror from being current. `local` is null if there is none.
  MirrorError error_of(const std::string& name, const TopicImage* local) const;
  SourceLink& link() { return link_; }

 private:
  void classify();
  std::vector<std::string> choose(bool all);
  void set_follow_error(const std::string& name, MirrorError error);
  boost::asio::awaitable<bool> follow_some(std::span<const std::string> names);
  boost::asio::awaitable<MirrorError> create(const client::TopicMetadata& topic, const client::TopicConfigs& configs);
  boost::asio::awaitable<MirrorError> grow(const client::TopicMetadata& topic, MetadataImage::TopicPointer local);
  boost::asio::awaitable<MirrorError> configure(const client::TopicConfigs& configs, MetadataImage::TopicPointer local);
  void log_differences(const std::string& topic, std::span<const TopicConfigDifference> differences);
  boost::asio::awaitable<void> stop_deleted();

  const MirrorContext& context_;
  const MirrorSettings& settings_;
  SourceTopics source_;
  MirrorError error_;
  std::map<std::string, MirrorError> follow_errors_;  // of each topic's last turn
  std::string last_unsettled_;                        // where the turns of new or failed topics continue
  std::string last_settled_;
  std::shared_ptr<const MetadataImage> image_;  // as of the last list()
  std::uint64_t version_ = 1;
  std::int64_t completed_refresh_steps_ = 0;
  std::int64_t furthest_refresh_step_ = 0;
  UnmatchedPatternLog unmatched_;
  std::set<std::string> logged_keys_;  // of the settings that differ from the source's

  // The topics to follow, sorted, as of `classified_version_`.
  std::vector<std::string> unsettled_;
  std::vector<std::string> settled_;
  std::uint64_t classified_version_ = 0;

  SourceLink link_;
};

}  // namespace braid::broker
