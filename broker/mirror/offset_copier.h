#pragma once

#include <boost/asio/awaitable.hpp>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/client/group_commits.h"
#include "broker/mirror/round_timer.h"
#include "broker/mirror/source_link.h"

namespace braid::broker {

class GroupLog;

/// Copies the committed offsets of the groups that this broker coordinates. Lane only.
///
/// A group that has moved here must keep its own progress while it has no members. So an offset is moved back only if
/// no consumer has used the group here, or if it was seen to move back on the source.
class OffsetCopier {
 public:
  /// Both must outlive this object.
  OffsetCopier(const MirrorContext& context, const MirrorSettings& settings)
      : context_(context),
        settings_(settings),
        timer_(context, settings.refresh_interval),
        link_(context.loop(), context.config, settings) {}

  boost::asio::awaitable<void> run();

  RoundTimer& timer() { return timer_; }
  SourceLink& link() { return link_; }
  const MirrorError& error() const { return error_; }
  /// By topic: why the last refresh left out some of its offsets.
  const std::map<std::string, MirrorError>& refresh_errors() const { return refresh_errors_; }

 private:
  using PartitionKey = std::pair<protocol::Uuid, std::int32_t>;
  using Seen = std::map<PartitionKey, std::pair<std::int64_t, std::string>>;  // offset and metadata

  struct SourceGroup {
    std::string id;
    std::vector<client::GroupCommit> commits = {};
  };
  struct Round {
    bool is_refresh = false;
    MirrorError error = {};
    std::map<std::string, MirrorError> topic_errors = {};
  };

  boost::asio::awaitable<void> copy_all(Round& round);
  boost::asio::awaitable<std::vector<SourceGroup>> list_own_groups(Round& round);
  boost::asio::awaitable<void> copy_some(std::span<SourceGroup> groups, Round& round);
  /// On the link's thread.
  void fetch_commits(std::span<SourceGroup> groups, Round& round);
  /// Drops the commits that need no copy, and returns the topics of the others.
  std::set<std::string> keep_changed(std::span<SourceGroup> groups, Round& round);
  /// How far these topics are mirrored. It leaves out those that the source has replaced.
  boost::asio::awaitable<MirrorReport> find_ends(const std::set<std::string>& topics, Round& round);
  void commit(GroupLog& log, const std::string& group, std::span<const client::GroupCommit> commits,
              const MirrorReport& ends, Round& round);

  const MirrorContext& context_;
  const MirrorSettings& settings_;
  RoundTimer timer_;
  MirrorError error_;
  std::map<std::string, MirrorError> refresh_errors_;
  std::map<std::string, Seen> seen_;  // by group: the source's commits that have been dealt with
  UnmatchedPatternLog unmatched_;
  SourceLink link_;
};

}  // namespace braid::broker
