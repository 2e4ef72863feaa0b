#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/client/groups.h"
#include "broker/client/offsets.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

struct ResetOffsetsOptions {
  struct Topic {
    std::string name;
    std::optional<std::vector<std::int32_t>> partitions;  // none: all
  };

  std::string group;
  std::vector<Topic> topics;  // empty: the partitions for which the group has offsets
  bool execute = false;

  // The new offset: `offset`, else the committed one plus `shift`, else the one at `timestamp`.
  std::optional<std::int64_t> offset = {};
  std::optional<std::int64_t> shift = {};
  std::int64_t timestamp = client::kLatest;
};

/// Prints a time as it was understood, and returns it as the member `timestamp` of a JSON result. The negative values
/// that stand for the start and the end of a partition are no times.
boost::json::object announce_time(const ClientSession& session, std::int64_t timestamp);

/// The offsets that a reset would commit.
Outcome<client::GroupOffsets> plan_offset_reset(ClientSession& session, const ResetOffsetsOptions& options,
                                                client::GroupOffsets committed);

/// `braid group reset-offsets`. An offset outside a partition becomes its start or end.
Outcome<> run_group_reset_offsets(ClientSession& session, const ResetOffsetsOptions& options);

/// Looks up the topics of --topic with one request.
client::ResultsByName<client::TopicMetadata> find_named_topics(ClientSession& session,
                                                               const std::vector<ResetOffsetsOptions::Topic>& topics);

}  // namespace braid::broker
