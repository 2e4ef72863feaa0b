#pragma once

#include <memory>

#include "protocol/records/compression.h"
#include "protocol/records/decompression.h"
#include "protocol/records/record_errors.h"
#include "storage/batches/batch_loan.h"

namespace braid::broker {

/// Memory that the handlers of one loop use again and again. One thread.
struct LoopTools {
  protocol::Decompressor decompressor;
  protocol::Compressor compressor;
  protocol::RecordErrors record_errors;
  /// Batches that this loop received, on their way into the log.
  std::shared_ptr<storage::CopyQueue> copies = std::make_shared<storage::CopyQueue>();
};

}  // namespace braid::broker
