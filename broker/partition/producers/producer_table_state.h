#pragma once

#include <boost/intrusive/list.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "broker/partition/producers/aborted_index.h"
#include "broker/partition/producers/producer_entry.h"
#include "broker/partition/producers/producer_table.h"

namespace braid::broker {

/// A transaction whose marker is not below the high watermark yet.
struct EndedTransaction {
  protocol::ProducerId producer;
  storage::Offset first;
  storage::Offset marker;
  storage::Offset first_unstable;  // of all transactions that were open when the marker was appended
  bool aborted = false;
};

/// The contents of a ProducerTable. Only its implementation includes this file.
struct ProducerTable::Known {
  struct Slot : boost::intrusive::list_base_hook<> {
    protocol::ProducerId id;
    ProducerEntry entry;
  };
  struct Undo {
    storage::Offset offset;
    protocol::ProducerId producer;
    std::optional<ProducerEntry> before;
  };
  struct Retry {
    std::int16_t epoch = 0;
    std::int32_t sequence = 0;
    std::int64_t refused_at_ms = 0;
  };

  // Most partitions have a few producers, for which a flat hash table would allocate some 30 slots.
  std::map<std::int64_t, Slot> producers;
  // Each producer is in exactly one of these two, so that one with an open transaction never expires.
  boost::intrusive::list<Slot> by_age;                   // longest silent first
  std::map<storage::Offset, protocol::ProducerId> open;  // by first offset
  std::vector<EndedTransaction> ended;                   // by marker offset
  AbortedIndex aborted;
  std::vector<Undo> undo;  // by offset
  std::map<protocol::ProducerId, Retry> retries;

  /// Finds or adds the producer, as the one that wrote last.
  Slot& touch(protocol::ProducerId id, protocol::WallTime now);
  /// Adds or replaces the producer.
  void put(protocol::ProducerId id, const ProducerEntry& entry);
  void forget(protocol::ProducerId id);
  void open_transaction(protocol::ProducerId id, Slot& slot, storage::Offset first);
  void apply_marker(const protocol::RecordBatch& batch, storage::Offset offset, protocol::WallTime now);
};

}  // namespace braid::broker
