#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/client/producer.h"
#include "broker/client/topics.h"
#include "broker/schedule/schedule_status.h"
#include "tools/cli/client/session.h"

/// What the general subcommands of `braid topic` do for schedule topics.
namespace braid::broker {

/// The value of a schedule.* key, or its default. DescribeConfigs lists these keys only where they are set.
std::string schedule_setting(const client::TopicConfigs& configs, const std::string& key);

/// One DescribeSchedule request. It fails with a retriable error for client::kNoLeader.
Outcome<ScheduleDescription> request_schedule_description(ClientSession& session, std::int32_t broker_id,
                                                          const std::string& topic, const client::Deadline& deadline);

/// --delay or --at. At most one is set.
struct DueOptions {
  std::optional<std::int64_t> delay_ms;
  std::optional<std::int64_t> at_ms;
};

/// Writes the due time of --delay or --at into records, and keeps count of the tombstones that cancel instead.
class DueStamp {
 public:
  explicit DueStamp(const DueOptions& options) : options_(options) {}

  /// Finds the topic's `schedule.header`. Fails if the topic does not exist or would deliver the records at once.
  Outcome<> start(ClientSession& session, const client::ProducerOptions& producer);
  /// Replaces the due time that the record may have. A delay counts from now. It warns of the first tombstone that
  /// cancels, unless the user may not read the topic's configuration.
  void apply(ClientSession& session, client::OutgoingRecord& record);
  /// Returns the end of the sentence "Produced N records to TOPIC", and adds the same to `result`.
  std::string summary(boost::json::object& result) const;

 private:
  bool tombstones_cancel(ClientSession& session);

  const DueOptions options_;
  std::string topic_;
  std::optional<bool> tombstones_cancel_;  // looked up for the first tombstone
  std::int64_t delay_ms_min_ = 0;
  std::uint64_t stamped_count_ = 0;
  std::uint64_t cancelling_count_ = 0;
  std::optional<std::string> header_;
  std::optional<std::int64_t> last_due_ms_;
};

/// For a schedule topic, adds `schedule` to the row of each partition and returns the same as a table. It is null for
/// a partition whose leader does not report it. For any other topic, it returns an empty string.
std::string describe_schedule(ClientSession& session, const client::TopicMetadata& topic,
                              const client::TopicConfigs& configs, boost::json::array& partitions);

using WarningsByTopic = std::map<std::string, std::vector<std::string>>;

/// Warns of each schedule topic with fewer partitions than its target, under the name of either of the two. It covers
/// the topics in `configs`, and takes one round trip.
WarningsByTopic load_schedule_warnings(ClientSession& session,
                                       const client::ResultsByName<client::TopicConfigs>& configs);

/// The same for topics that were just created or have got more partitions. It also warns of records that were waiting
/// in a topic that has grown.
WarningsByTopic load_separated_key_warnings(ClientSession& session, client::Names topics, bool have_grown);

/// The waiting records that the leaders report for each schedule topic in `configs` that can be described.
std::map<std::string, std::int64_t> count_waiting_records(ClientSession& session,
                                                          const client::ResultsByName<client::TopicConfigs>& configs);

}  // namespace braid::broker
