#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/testing/test_requests.h"
#include "protocol/base/uuid.h"
#include "protocol/messages/error_code.h"

/// Fetches of a TestNode, and their answers with the values of the records.
namespace braid::broker {

struct Asked {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int32_t bytes_max = 1 << 20;
  std::string topic = "t";
  std::int32_t last_fetched_epoch = -1;
};

struct Asking {
  std::vector<Asked> partitions{};
  std::int32_t session_id = 0;
  std::int32_t session_epoch = -1;
  std::vector<std::int32_t> forgotten{};
  std::int16_t version = 12;
  std::int32_t wait_ms = 0;
  std::int32_t bytes_min = 1;
  std::int32_t bytes_max = 1 << 24;
  protocol::Uuid id{};  // from version 13 on
  bool read_committed = false;
};

struct Told {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::int64_t high_watermark = -1;
  std::int64_t stable = -1;
  std::int64_t start = -1;
  bool null_records = false;
  std::vector<std::string> values{};
  protocol::Bytes records{};
  std::multimap<std::int64_t, std::int64_t> aborted{};  // first offsets, by producer id
  std::int64_t diverges_at = -1;
};

struct Answered {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::int32_t session_id = 0;
  std::map<std::int32_t, Told> partitions{};
};

Answered fetch(TestNode& node, const Asking& asking);
/// Without waiting for the answer, which decoded() reads when it has come.
void send_fetch(TestNode& node, const Asking& asking);
Answered decoded(const Completion& completion, std::int16_t version);
/// One batch; checked to succeed.
void store(TestNode& node, const std::vector<std::string>& values, std::int32_t partition = 0);

}  // namespace braid::broker
