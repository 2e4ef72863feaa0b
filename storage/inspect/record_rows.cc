#include "storage/inspect/record_rows.h"

#include <optional>

#include "protocol/base/printable.h"
#include "storage/inspect/entry_text.h"

namespace braid::storage {
namespace {

void add_nullable(JsonRow& row, std::string_view name, std::optional<ByteView> bytes) {
  if (bytes) return row.bytes(name, *bytes);
  row.null(name);
}

}  // namespace

JsonRow record_json(std::string_view topic, QueueId queue, protocol::Record record) {
  JsonRow row;
  row.text("topic", topic);
  row.number("partition", queue.value);
  row.number("offset", record.offset);
  row.number("timestamp", record.timestamp);
  add_nullable(row, "key", record.key);
  add_nullable(row, "value", record.value);
  std::string headers;
  while (const auto header = record.headers.next()) {
    JsonRow item;
    item.bytes("key", header->key);
    add_nullable(item, "value", header->value);
    headers += (headers.empty() ? "" : ",") + item.line();
  }
  row.member("headers", "[" + headers + "]");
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
