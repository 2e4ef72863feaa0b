#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/client/group_configs.h"
#include "broker/mirror/groups/group_rounds.h"
#include "broker/mirror/source/source_link.h"

/// What the mirror reads about the source's groups. These functions run on the link's thread.
namespace braid::broker {

/// A broker that fails to list its groups does not hide those of the others.
Outcome<GroupListing> list_source_groups(SourceLink& link, const MirrorSettings& settings,
                                         UnmatchedPatternLog& unmatched);

/// It has what its query asked for.
struct SourceGroup {
  std::optional<client::GroupCommits> commits = {};
  std::optional<Outcome<client::GroupConfigs>> configs = {};
};
/// In the order of the queries.
std::vector<SourceGroup> read_source_groups(SourceLink& link, std::span<const GroupQuery> queries, bool require_stable);

/// Offsets name their topics, so these must still be the same ones after the offsets were read. The result has no ends.
Outcome<ConfirmedTopics> confirm_source_topics(SourceLink& link, const FollowedTopics& topics);

}  // namespace braid::broker
