#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "tools/bench/client/admin.h"
#include "tools/bench/client/producers.h"

namespace braid::bench {

/// Connections to a single broker that each repeat one transaction: a batch for every partition of a topic, and then a
/// commit. They use transaction protocol 2 if the broker has it, and enter each acknowledged batch in a ledger.
class TransactionalProducers {
 public:
  /// The topic and the ledger must outlive this object.
  TransactionalProducers(const Topic& topic, const BatchShape& shape, Ledger& ledger);
  ~TransactionalProducers();
  TransactionalProducers(const TransactionalProducers&) = delete;
  TransactionalProducers& operator=(const TransactionalProducers&) = delete;

  /// Call it once. The `requests` and `latencies` of the result are those of whole transactions.
  Outcome<Transfer> run(Admin& admin, std::size_t connections, const Quota& quota, const Deadline& deadline);

 private:
  class Producer;

  const Topic& topic_;
  Ledger& ledger_;
  BatchPool pool_;
  protocol::Arena arena_;
  std::int16_t end_txn_version_ = 0;
  std::vector<std::unique_ptr<Producer>> producers_;
  double end_ = 0;  // no transaction begins after this time
  std::uint64_t bytes_max_ = 0;
  Transfer transfer_;
};

}  // namespace braid::bench
