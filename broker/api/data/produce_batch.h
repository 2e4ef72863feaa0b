#pragma once

#include <boost/system/error_code.hpp>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/api/data/produce_results.h"
#include "broker/partition/transaction_guard.h"
#include "protocol/base/bytes.h"
#include "protocol/messages/error_code.h"
#include "storage/types.h"

namespace braid::broker {

struct TopicImage;

/// The record batch that a Produce request has for one partition, on its way into the log.
struct ProduceBatch {
  // From the request.
  PartitionProduceResult* result = nullptr;
  const TopicImage* topic = nullptr;  // null if the topic is unknown or the client may not write to it
  protocol::MutableBytes records;     // in the request's frame, unless the batch was recompressed
  bool has_null_records = false;

  // From validation.
  boost::system::error_code validation_error;
  protocol::Bytes recompressed;
  std::vector<std::int64_t> tag_hashes;  // one for each record, or none
  bool has_producer_id = false;
  bool is_transactional = false;

  // From the verification of its transaction.
  std::optional<TransactionGuard> guard;  // set if this broker leads the partition
  bool failed_verification = false;

  // From the append. The partition is valid only within that job of the lane.
  Partition* partition = nullptr;
  std::optional<storage::Offset> replicated_end;  // set if the response waits for the high watermark to reach it

  bool is_rejected() const { return result->error_code != protocol::ErrorCode::kNone; }
  void reject(protocol::ErrorCode error) const { result->error_code = error; }
};

}  // namespace braid::broker
