#pragma once

#include <cstdint>

#include "tools/bench/compare/trial.h"

namespace braid::bench {

/// Every transaction writes to all of them.
inline constexpr std::int32_t kTransactionPartitions = 16;

/// Makes both the topic and the transaction log durable, and runs transactions without measuring them.
Outcome<> prepare_transactions(Trial& trial);
Outcome<Samples> measure_transactions(Trial& trial);

}  // namespace braid::bench
