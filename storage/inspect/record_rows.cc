#include "storage/inspect/record_rows.h"

#include <optional>

#include "protocol/base/printable.h"
#include "storage/inspect/entry_text.h"

namespace braid::storage {

void add_record_members(protocol::Record record, JsonRow& row) {
  row.number("offset", record.offset);
  row.number("timestamp", record.timestamp);
  row.bytes("key", record.key);
  row.bytes("value", record.value);
  protocol::JsonText headers = row.member("headers");
  headers.begin_array();
  while (const auto header = record.headers.next()) {
    JsonRow item;
    item.bytes("key", header->key);
    item.bytes("value", header->value);
    headers.raw(item.line());
  }
  headers.end_array();
}

JsonRow record_json(std::string_view topic, QueueId queue, protocol::Record record) {
  JsonRow row;
  row.text("topic", topic);
  row.number("partition", queue.value);
  add_record_members(record, row);
  return row;
}

std::string record_text(QueueId queue, protocol::Record record) {
  const auto shown = [](std::optional<ByteView> bytes) {
    return bytes ? protocol::printable(protocol::as_text(*bytes)) : "(null)";
  };
  std::string line = "partition=" + number(queue.value) + " offset=" + number(record.offset) +
                     " time=" + time_text(record.timestamp) + " key=" + shown(record.key);
  while (const auto header = record.headers.next())
    line += " header." + shown(header->key) + "=" + shown(header->value);
  return line + " value=" + shown(record.value);
}

}  // namespace braid::storage
