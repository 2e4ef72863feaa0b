#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/mirror/groups/group_plan.h"
#include "broker/mirror/status/group_report.h"

namespace braid::broker {

struct ListedSourceGroup {
  std::string type = {};
  std::int32_t broker = -1;  // that listed it
};

/// The selected groups of the source.
struct GroupListing {
  std::map<std::string, ListedSourceGroup> groups = {};
  MirrorError error = {};  // why groups may be missing
  bool has_configs = false;
  std::optional<std::set<std::string>> configured = {};  // none if the source does not tell
  std::string notice = {};                               // why it does not
};

/// What this cluster has from earlier rounds. A listing omits groups that are hidden or change their coordinator, so
/// the source is asked about these by name.
struct LocalCopies {
  std::map<std::string, bool> unlisted = {};  // the groups with copied offsets, and whether they are share groups
  std::set<std::string> configured = {};
};

/// What to read from the source about one group.
struct GroupQuery {
  std::string id = {};
  bool is_share = false;
  bool reads_offsets = false;
  bool reads_config = false;
};

/// The rounds in which a broker copies the groups that it coordinates, as a state machine without I/O or a clock.
///
/// After begin(), the driver takes steps until there is none. For each query it reads the source, carries out
/// plan_group() and plan_group_config(), and reports the results. Then it calls end().
class GroupRounds {
 public:
  /// Both arguments have only the groups that this broker coordinates.
  void begin(bool is_refresh, const GroupListing& listing, const LocalCopies& copies);
  /// Empty at the end of the round. The groups of a step have few coordinators on the source.
  std::vector<GroupQuery> next_step();
  const GroupMemory& memory(const std::string& id) const { return groups_.at(id).memory; }
  /// `error` is the result of carrying out the plan.
  void offsets_done(const std::string& id, GroupPlan plan, const MirrorError& error);
  void config_done(const std::string& id, const MirrorError& error);
  /// A failure that concerns no particular group.
  void fail(const MirrorError& error);
  /// Returns the groups that have an error with another cause than before.
  std::vector<MirrorGroupReport> end();

  // -- the result of the last round that has ended

  /// Whether another round could not copy more, apart from topic_errors(). A promotion waits for such a refresh.
  bool is_complete() const { return is_complete_; }
  const MirrorError& error() const { return error_; }
  /// By topic: why some of its offsets were left out.
  const std::map<std::string, MirrorError>& topic_errors() const { return topic_errors_; }
  /// Its progress is current.
  const MirrorGroupsReport& report() const { return report_; }

 private:
  struct Group {
    MirrorGroupReport report = {};
    MirrorError offsets_error = {};
    MirrorError topic_error = {};
    MirrorError config_error = {};
    bool has_use_for_config = false;  // so it matters that the configuration cannot be read
    GroupMemory memory = {};
  };
  struct Round {
    std::vector<GroupQuery> queries = {};
    std::size_t taken = 0;
    std::int64_t settled = 0;  // reads that need no retry
    bool must_retry = false;
    MirrorError error = {};
    std::map<std::string, MirrorError> topic_errors = {};
  };

  /// A round that is no refresh reads a bounded number of configurations, in turn.
  std::set<std::string> choose_configs(bool is_refresh, const std::set<std::string>& candidates);
  void count(const MirrorError& error);

  std::map<std::string, Group> groups_;
  Round round_;
  std::string last_config_;
  std::int64_t settled_max_ = 0;  // of the rounds since the last complete one
  bool is_complete_ = false;
  MirrorError error_;
  std::map<std::string, MirrorError> topic_errors_;
  MirrorGroupsReport report_;
};

}  // namespace braid::broker
