#include "tools/cli/client/record_text.h"

#include <algorithm>
#include <array>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include "broker/config/value.h"
#include "protocol/base/hex.h"
#include "protocol/base/printable.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

constexpr std::array<std::string_view, 6> kRecordFieldNames{"partition", "offset",  "timestamp",
                                                            "key",       "headers", "value"};

std::string_view text_or_null(std::optional<protocol::ByteView> bytes) {
  return bytes ? protocol::as_text(*bytes) : "null";
}

std::string headers_text(protocol::RecordHeaders headers) {
  std::string text;
  while (const auto header = headers.next())
    text.append(text.empty() ? "" : ",")
        .append(protocol::as_text(header->key))
        .append("=")
        .append(text_or_null(header->value));
  return text;
}

std::string field_text(std::int32_t partition, const protocol::Record& record, RecordField field) {
  switch (field) {
    case RecordField::kPartition:
      return std::to_string(partition);
    case RecordField::kOffset:
      return std::to_string(record.offset);
    case RecordField::kTimestamp:
      return std::to_string(record.timestamp);
    case RecordField::kKey:
      return std::string(text_or_null(record.key));
    case RecordField::kHeaders:
      return headers_text(record.headers);
    case RecordField::kValue:
      return std::string(text_or_null(record.value));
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

std::string record_as_text(std::int32_t partition, const protocol::Record& record, std::span<const RecordField> fields,
                           bool escape) {
  std::string line;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const std::string text = field_text(partition, record, fields[i]);
    line.append(i == 0 ? "" : "\t").append(escape ? protocol::printable(text) : text);
  }
  return line + "\n";
}

std::string record_as_json(std::string_view topic, std::int32_t partition, const protocol::Record& record) {
  boost::json::object object{
      {"topic", topic}, {"partition", partition}, {"offset", record.offset}, {"timestamp", record.timestamp}};
  put_record_bytes(object, "key", record.key);
  put_record_bytes(object, "value", record.value);
  boost::json::array& listed = object["headers"].emplace_array();
  protocol::RecordHeaders headers = record.headers;
  while (const auto header = headers.next()) {
    boost::json::object& item = listed.emplace_back(nullptr).emplace_object();
    put_record_bytes(item, "key", header->key);
    put_record_bytes(item, "value", header->value);
  }
  return boost::json::serialize(object) + "\n";
}

}  // namespace braid::broker
