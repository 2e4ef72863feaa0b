#include "tools/cli/client/record_text.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <boost/system/error_code.hpp>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/time_text.h"
#include "broker/config/value.h"
#include "protocol/base/control_characters.h"
#include "protocol/base/hex.h"
#include "protocol/base/printable.h"
#include "protocol/base/utf8.h"
#include "tools/cli/client/produce.h"

namespace braid::broker {
namespace {

constexpr std::array<std::string_view, 7> kRecordFieldNames{"partition", "offset", "timestamp", "key",
                                                            "headers",   "value",  "topic"};

/// The letters of kcat, and those of rpk that kcat does not use.
constexpr std::array<std::pair<char, RecordField>, 12> kFormatDirectives{{{'t', RecordField::kTopic},
                                                                          {'p', RecordField::kPartition},
                                                                          {'o', RecordField::kOffset},
                                                                          {'T', RecordField::kTimestamp},
                                                                          {'d', RecordField::kTimestamp},
                                                                          {'k', RecordField::kKey},
                                                                          {'K', RecordField::kKeySize},
                                                                          {'s', RecordField::kValue},
                                                                          {'v', RecordField::kValue},
                                                                          {'S', RecordField::kValueSize},
                                                                          {'V', RecordField::kValueSize},
                                                                          {'h', RecordField::kHeaders}}};

std::string headers_text(protocol::RecordHeaders headers) {
  std::string text;
  while (const auto header = headers.next())
    text.append(text.empty() ? "" : ",")
        .append(protocol::as_text(header->key))
        .append("=")
        .append(header->value ? protocol::as_text(*header->value) : "null");
  return text;
}

std::string kafka_headers_text(protocol::RecordHeaders headers, const RecordFormat& format) {
  std::string text;
  while (const auto header = headers.next())
    text.append(text.empty() ? "" : format.headers_separator)
        .append(protocol::as_text(header->key))
        .append(":")
        .append(header->value ? protocol::as_text(*header->value) : format.null_text);
  return text.empty() ? "NO_HEADERS" : text;
}

/// None for a null key or value.
std::optional<std::string> field_text(std::string_view topic, std::int32_t partition, const protocol::Record& record,
                                      RecordField field, const RecordFormat& format, RecordStyle style) {
  const auto text_of = [](std::optional<protocol::ByteView> bytes) {
    return bytes ? std::optional<std::string>(protocol::as_text(*bytes)) : std::nullopt;
  };
  const auto size_of = [](std::optional<protocol::ByteView> bytes) {
    return bytes ? std::to_string(bytes->size()) : std::string("-1");
  };
  switch (field) {
    case RecordField::kTopic:
      return std::string(topic);
    case RecordField::kPartition:
      return std::to_string(partition);
    case RecordField::kOffset:
      return std::to_string(record.offset);
    case RecordField::kTimestamp:
      return style.has_iso_times ? format_time_ms(record.timestamp) : std::to_string(record.timestamp);
    case RecordField::kKey:
      return text_of(record.key);
    case RecordField::kKeySize:
      return size_of(record.key);
    case RecordField::kHeaders:
      return headers_text(record.headers);
    case RecordField::kValue:
      return text_of(record.value);
    case RecordField::kValueSize:
      return size_of(record.value);
    case RecordField::kKafkaTimestamp:
      return fmt::format("{}:{}", style.is_append_time ? "LogAppendTime" : "CreateTime", record.timestamp);
    case RecordField::kKafkaHeaders:
      return kafka_headers_text(record.headers, format);
  }
  return {};
}

void put_record_bytes(boost::json::object& object, const std::string& name, std::optional<protocol::ByteView> bytes) {
  if (!bytes) {
    object[name] = nullptr;
  } else if (protocol::is_utf8(protocol::as_text(*bytes))) {
    object[name] = protocol::as_text(*bytes);
  } else {
    object[name + "_hex"] = protocol::to_hex(*bytes);
  }
}

/// Removes NAME or NAME_hex from the object. None if it is null, or absent and not required.
Outcome<std::optional<std::string>> take_record_bytes(boost::json::object& object, const std::string& name,
                                                      bool is_required) {
  const std::string hex_name = name + "_hex";
  const bool is_hex = object.contains(hex_name);
  if (is_hex && object.contains(name)) return Failure{fmt::format("has both {} and {}", name, hex_name)};
  const std::string& given = is_hex ? hex_name : name;
  if (is_required && !object.contains(given)) return Failure{fmt::format("lacks a member {} or {}", name, hex_name)};
  const boost::json::value value = std::move(object[given]);
  object.erase(given);
  if (value.is_null()) return std::nullopt;
  if (!value.is_string()) return Failure{fmt::format("has a {} that is neither a string nor null", given)};
  const std::string_view text = value.get_string();
  if (!is_hex) return std::string(text);
  const auto bytes = protocol::from_hex(text);
  if (bytes.has_error()) return Failure{fmt::format("has a {} that is not pairs of hexadecimal digits", given)};
  return std::string(protocol::as_text(*bytes));
}

/// Removes the member from the object. None if it is null or absent.
Outcome<std::optional<std::int64_t>> take_record_number(boost::json::object& object, std::string_view name,
                                                        std::int64_t least, std::int64_t most) {
  const boost::json::value value = std::move(object[name]);
  object.erase(name);
  if (value.is_null()) return std::nullopt;
  if (!value.is_int64() || value.get_int64() < least || value.get_int64() > most)
    return Failure{fmt::format("has a {} that is not a whole number from {} to {}", name, least, most)};
  return value.get_int64();
}

/// A misspelled member would otherwise lose its data silently.
Outcome<> require_no_more_members(const boost::json::object& object) {
  if (object.empty()) return {};
  return Failure{fmt::format("has the unknown member '{}'", excerpt(object.begin()->key()))};
}

Outcome<> take_record_headers(boost::json::object& object, client::OutgoingRecord& record) {
  constexpr const char* kShape = R"(has headers that are not a list of {"key": TEXT, "value": TEXT})";
  boost::json::value headers = std::move(object["headers"]);
  object.erase("headers");
  if (headers.is_null()) return {};
  if (!headers.is_array()) return Failure{kShape};
  for (boost::json::value& header : headers.get_array()) {
    if (!header.is_object()) return Failure{kShape};
    TRY(auto name, take_record_bytes(header.get_object(), "key", false));
    if (!name) return Failure{kShape};
    TRY(auto value, take_record_bytes(header.get_object(), "value", false));
    TRY_DO(require_no_more_members(header.get_object()));
    record.headers.emplace_back(*std::move(name), std::move(value));
  }
  return {};
}

/// The commas and opening brackets outside strings. Each one makes the parser allocate a value.
std::size_t count_json_values(std::string_view text) {
  std::size_t count = 0;
  bool is_in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"') is_in_string = !is_in_string;
    if (!is_in_string && (text[i] == ',' || text[i] == '[' || text[i] == '{')) ++count;
    if (text[i] == '\\') ++i;
  }
  return count;
}

}  // namespace

std::vector<RecordField> parse_record_fields(std::string_view text) {
  std::vector<RecordField> fields;
  for (const std::string_view name : split_list(text)) {
    const auto* const found = std::ranges::find(kRecordFieldNames, name);
    if (found == kRecordFieldNames.end()) return {};
    fields.push_back(static_cast<RecordField>(found - kRecordFieldNames.begin()));
  }
  return fields;
}

RecordFormat format_of_fields(std::span<const RecordField> fields, std::string_view separator) {
  RecordFormat format{{}, "null"};
  for (const RecordField field : fields)
    format.pieces.push_back({std::string(format.pieces.empty() ? "" : separator), field});
  format.pieces.push_back({"\n", std::nullopt});
  return format;
}

RecordFormat format_of_kafka_properties(const std::map<std::string, std::string>& properties) {
  struct Column {
    const char* property;
    const char* label;
    RecordField field;
  };
  constexpr auto kColumns = std::to_array<Column>({{"print.timestamp", "", RecordField::kKafkaTimestamp},
                                                   {"print.partition", "Partition:", RecordField::kPartition},
                                                   {"print.offset", "Offset:", RecordField::kOffset},
                                                   {"print.headers", "", RecordField::kKafkaHeaders},
                                                   {"print.key", "", RecordField::kKey},
                                                   {"print.value", "", RecordField::kValue}});
  const auto property = [&properties](const char* name, const char* fallback) {
    const auto found = properties.find(name);
    return found == properties.end() ? std::string(fallback) : found->second;
  };
  RecordFormat format{{}, property("null.literal", "null"), property("headers.separator", ",")};
  for (const Column& column : kColumns) {
    if (!equal_ignoring_case(trimmed(property(column.property, column.field == RecordField::kValue ? "true" : "")),
                             "true"))
      continue;
    format.pieces.push_back(
        {(format.pieces.empty() ? "" : property("key.separator", "\t")) + column.label, column.field});
  }
  if (!format.pieces.empty()) format.pieces.push_back({property("line.separator", "\n"), std::nullopt});
  return format;
}

Outcome<RecordFormat> parse_record_format(std::string_view text) {
  RecordFormat format;
  for (std::size_t percent = text.find('%'); percent != std::string_view::npos; percent = text.find('%')) {
    RecordFormat::Piece piece{unescape_separator(text.substr(0, percent)), std::nullopt};
    const std::string_view directive = text.substr(percent, 2);
    text.remove_prefix(percent + directive.size());
    for (const auto& [letter, field] : kFormatDirectives)
      if (directive.ends_with(letter)) piece.field = field;
    if (directive == "%%") {
      piece.text += '%';
    } else if (!piece.field) {
      return Failure{
          fmt::format("{} is no directive; expected one of %t %p %o %T %k %v %h %K %V %%", excerpt(directive))};
    } else if (text.starts_with('{')) {
      return Failure{fmt::format("{} takes no modifier; see --time-format, or write \\x7b for a brace", directive)};
    }
    format.pieces.push_back(std::move(piece));
  }
  format.pieces.push_back({unescape_separator(text), std::nullopt});
  return format;
}

std::string record_as_text(std::string_view topic, std::int32_t partition, const protocol::Record& record,
                           const RecordFormat& format, RecordStyle style) {
  std::string line;
  for (const RecordFormat::Piece& piece : format.pieces) {
    line += piece.text;
    if (!piece.field) continue;
    const std::string text =
        field_text(topic, partition, record, *piece.field, format, style).value_or(format.null_text);
    line += style.escapes ? protocol::printable(text) : text;
  }
  return line;
}

std::string record_as_json(std::string_view topic, std::int32_t partition, const protocol::Record& record,
                           RecordStyle style) {
  boost::json::object object{
      {"topic", topic}, {"partition", partition}, {"offset", record.offset}, {"timestamp", record.timestamp}};
  if (style.has_iso_times) object["time"] = format_time_ms(record.timestamp);
  put_record_bytes(object, "key", record.key);
  put_record_bytes(object, "value", record.value);
  boost::json::array& listed = object["headers"].emplace_array();
  protocol::RecordHeaders headers = record.headers;
  while (const auto header = headers.next()) {
    boost::json::object& item = listed.emplace_back(nullptr).emplace_object();
    put_record_bytes(item, "key", header->key);
    put_record_bytes(item, "value", header->value);
  }
  return protocol::printable_json(boost::json::serialize(object)) + "\n";
}

Outcome<client::OutgoingRecord> parse_record_json(std::string_view line) {
  constexpr std::int64_t kNoTimestamp = -1;
  constexpr std::size_t kValuesMax = 1'000'000;  // a parsed value takes dozens of times the memory of its text
  if (count_json_values(line) > kValuesMax) return Failure{fmt::format("has more than {} JSON values", kValuesMax)};
  boost::system::error_code error;
  boost::json::value parsed = boost::json::parse(line, error);
  if (error || !parsed.is_object())
    return Failure{fmt::format("is not a JSON object{}; each line must hold one, as `jq -c` writes them",
                               error ? " (" + error.message() + ")" : "")};
  boost::json::object& object = parsed.get_object();
  client::OutgoingRecord record;
  TRY(record.value, take_record_bytes(object, "value", true));
  TRY(record.key, take_record_bytes(object, "key", false));
  TRY_DO(take_record_headers(object, record));
  TRY(record.timestamp, take_record_number(object, "timestamp", kNoTimestamp, INT64_MAX));
  TRY(const auto partition, take_record_number(object, "partition", 0, INT32_MAX));
  if (partition) record.partition = static_cast<std::int32_t>(*partition);
  object.erase("topic");
  object.erase("offset");
  object.erase("time");
  TRY_DO(require_no_more_members(object));
  return record;
}

}  // namespace braid::broker
