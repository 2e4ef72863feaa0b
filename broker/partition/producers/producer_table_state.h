#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <list>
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
  struct Slot {
    ProducerEntry entry;
    std::list<protocol::ProducerId>::iterator age;  // unused while a transaction is open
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

  boost::unordered_flat_map<std::int64_t, Slot> producers;
  // Each producer is in exactly one of these two, so that one with an open transaction never expires.
  std::list<protocol::ProducerId> by_age;                // longest silent first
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
