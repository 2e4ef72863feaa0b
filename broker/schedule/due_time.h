#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/records/record_batch.h"
#include "protocol/records/record_iterator.h"

/// When a record of a schedule topic is due. All times are milliseconds since 1970. Any thread.
namespace braid::broker {

struct ScheduleSettings;

/// Parses decimal milliseconds, or RFC 3339 with a zone. A fraction of a millisecond is rounded up.
std::optional<std::int64_t> parse_due_time(std::string_view text);

/// The last header with the topic's name decides, and without one the timestamp. Empty if that cannot be read.
std::optional<std::int64_t> due_time_of(const protocol::Record& record, const ScheduleSettings& settings);

struct DueTimeError {
  std::int32_t index = 0;  // of the record in its batch
  std::string message;
};

/// The first few records of a valid batch that a schedule topic must refuse.
std::vector<DueTimeError> find_due_time_errors(const protocol::RecordBatch& batch, const ScheduleSettings& settings,
                                               protocol::WallTime now);

}  // namespace braid::broker
