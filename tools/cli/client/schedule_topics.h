#pragma once

#include <boost/json/array.hpp>
#include <cstdint>
#include <optional>
#include <string>

#include "broker/client/producer.h"
#include "broker/client/topics.h"
#include "tools/cli/client/session.h"

/// What `braid topic produce` and `braid topic describe` do for schedule topics.
namespace braid::broker {

/// --delay or --at. At most one is set.
struct DueOptions {
  std::optional<std::int64_t> delay_ms;
  std::optional<std::int64_t> at_ms;
};

/// Writes due times into records. Without --delay or --at it does nothing.
class DueStamp {
 public:
  explicit DueStamp(const DueOptions& options) : options_(options) {}

  /// Finds the topic's `schedule.header`. Fails if the topic does not exist or would deliver the records at once.
  Outcome<> start(ClientSession& session, const client::ProducerOptions& producer);
  /// Replaces the due time that the record may have. A delay counts from now.
  void apply(client::OutgoingRecord& record);
  std::optional<std::int64_t> last_due_ms() const { return last_due_ms_; }

 private:
  const DueOptions options_;
  std::optional<std::string> header_;
  std::optional<std::int64_t> last_due_ms_;
};

/// For a schedule topic, adds `schedule` to the row of each partition and returns the same as a table. It is null for
/// a partition whose leader does not report it. For any other topic, it returns an empty string.
std::string describe_schedule(ClientSession& session, const client::TopicMetadata& topic,
                              const client::TopicConfigs& configs, boost::json::array& partitions);

/// The waiting records that the topic's leaders report. Empty for any other topic, or if it cannot be described.
std::optional<std::int64_t> count_waiting_records(ClientSession& session, const std::string& topic);

}  // namespace braid::broker
