#pragma once

#include <boost/asio/awaitable.hpp>
#include <map>
#include <string>
#include <vector>

#include "broker/mirror/groups/group_rounds.h"
#include "broker/mirror/groups/source_groups.h"
#include "broker/mirror/runtime/round_timer.h"

namespace braid::broker {

/// Copies the offsets and the configuration of the groups that this broker coordinates. It only drives GroupRounds,
/// between the source and the local coordinators. Lane only.
class GroupCopier {
 public:
  /// Both must outlive this object.
  GroupCopier(const MirrorContext& context, const MirrorSettings& settings)
      : context_(context),
        settings_(settings),
        timer_(context, settings.refresh_interval),
        link_(context.loop(), context.config, settings) {}

  boost::asio::awaitable<void> run();

  RoundTimer& timer() { return timer_; }
  SourceLink& link() { return link_; }
  /// About no particular group.
  const MirrorError& error() const { return error_; }
  /// By topic: why the last refresh left out some of its offsets.
  const std::map<std::string, MirrorError>& refresh_errors() const { return refresh_errors_; }
  MirrorGroupsReport report() const;

 private:
  struct Step {
    std::vector<GroupQuery> queries = {};
    std::vector<SourceGroup> groups = {};
    ConfirmedTopics confirmed = {};
    FollowedTopics unconfirmed = {};
    std::vector<std::size_t> postponed = {};  // the groups that wait for those topics
  };

  boost::asio::awaitable<void> copy_round();
  /// Keeps the groups that this broker coordinates, and returns its copies of others.
  LocalCopies keep_own(GroupListing& listing) const;
  boost::asio::awaitable<void> copy_configs(const Step& step);
  boost::asio::awaitable<void> copy_offsets(Step& step);
  boost::asio::awaitable<void> copy_group(Step& step, std::size_t index, bool may_postpone);
  boost::asio::awaitable<void> confirm(Step& step);

  const MirrorContext& context_;
  const MirrorSettings& settings_;
  RoundTimer timer_;
  GroupRounds rounds_;
  bool is_refresh_ = false;
  MirrorError error_;
  std::map<std::string, MirrorError> refresh_errors_;
  UnmatchedPatternLog unmatched_;  // for the link's jobs
  SourceLink link_;
};

}  // namespace braid::broker
