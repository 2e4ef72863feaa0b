#pragma once

#include <string>
#include <string_view>

#include "protocol/records/record_iterator.h"
#include "storage/inspect/json_row.h"
#include "storage/types.h"

/// A record with its key, value and headers as one line of output.
namespace braid::storage {

/// Adds the offset, timestamp, key, value and headers.
void add_record_members(protocol::Record record, JsonRow& row);
JsonRow record_json(std::string_view topic, QueueId queue, protocol::Record record);
std::string record_text(QueueId queue, protocol::Record record);

}  // namespace braid::storage
