#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/client/producer.h"
#include "protocol/records/record_iterator.h"

namespace braid::broker {

enum class RecordField {
  kPartition,
  kOffset,
  kTimestamp,
  kKey,
  kHeaders,
  kValue,
  kTopic,
  kKeySize,
  kValueSize,
  kKafkaTimestamp,
  kKafkaHeaders
};

/// How a record is printed as text: each piece is literal text, followed by a field if it has one.
struct RecordFormat {
  struct Piece {
    std::string text;
    std::optional<RecordField> field;
  };

  std::vector<Piece> pieces;
  std::string null_text;
  std::string headers_separator = {};  // for kKafkaHeaders
};

/// Parses names such as "offset,key,value". Empty if one is unknown.
std::vector<RecordField> parse_record_fields(std::string_view text);
/// One line with the fields, joined by `separator`.
RecordFormat format_of_fields(std::span<const RecordField> fields, std::string_view separator);
/// What Kafka's console consumer prints with these properties of its formatter, such as `print.key`.
RecordFormat format_of_kafka_properties(const std::map<std::string, std::string>& properties);
/// Parses directives such as %k and %v, and backslash escapes.
Outcome<RecordFormat> parse_record_format(std::string_view text);

struct RecordStyle {
  bool escapes = false;  // control characters in the fields of a text become \xNN
  bool has_iso_times = false;
  bool is_append_time = false;  // the broker has set the record's timestamp
};

std::string record_as_text(std::string_view topic, std::int32_t partition, const protocol::Record& record,
                           const RecordFormat& format, RecordStyle style);

/// One line with the JSON object that `braid inspect find` prints too. An ISO time is the additional member `time`.
std::string record_as_json(std::string_view topic, std::int32_t partition, const protocol::Record& record,
                           RecordStyle style);

/// The inverse of record_as_json(). Only the value is required, and the topic, offset and time are ignored. The message
/// of a failure completes the phrase "line N".
Outcome<client::OutgoingRecord> parse_record_json(std::string_view line);

}  // namespace braid::broker
