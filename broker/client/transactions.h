#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/client/cluster.h"

namespace braid::client {

// Transaction administration, which needs Kafka 3.0. Each function retries until its deadline.

/// What a coordinator knows about a transactional id.
struct TransactionDescription {
  std::string id = {};
  std::string state = {};
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = -1;
  std::int32_t timeout_ms = 0;
  std::int64_t started_at_ms = -1;
  TopicPartitions partitions = {};  // of the unfinished transaction

  bool is_unfinished() const { return state == "Ongoing" || state.starts_with("Prepare"); }
};

/// The ids of all coordinators that the client may describe, sorted. If `producer_ids` has any, only theirs.
Outcome<std::vector<TransactionDescription>> list_transactions(Cluster& cluster,
                                                               std::span<const std::int64_t> producer_ids,
                                                               const Deadline& deadline);
/// None if the id does not exist.
Outcome<std::optional<TransactionDescription>> describe_transaction(Cluster& cluster, const std::string& id,
                                                                    const Deadline& deadline);
/// Whether ACLs may keep ids out of the listing. It asks about an id that nobody uses.
Outcome<bool> hides_transactional_ids(Cluster& cluster, const Deadline& deadline);

/// Fences the id's producer, which makes the coordinator abort an ongoing transaction in all of its partitions.
Outcome<> fence_producer(Cluster& cluster, const TransactionDescription& transaction, const Deadline& deadline);

/// A transaction that has records in a partition, and no marker yet.
struct OpenTransaction {
  std::string topic = {};
  std::int32_t partition = 0;
  std::int64_t start_offset = 0;
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = -1;
  std::int32_t coordinator_epoch = -1;
  std::int64_t last_timestamp_ms = -1;

  bool is_same_as(const OpenTransaction& other) const {
    return topic == other.topic && partition == other.partition && start_offset == other.start_offset &&
           producer_id == other.producer_id;
  }
};
struct OpenTransactions {
  std::vector<OpenTransaction> found = {};
  std::vector<Failure> unread = {};  // one for each partition that is offline or that its leader refused to describe
};
Outcome<OpenTransactions> find_open_transactions(Cluster& cluster, const TopicPartitions& partitions,
                                                 const Deadline& deadline);

/// Writes an abort marker into one partition, without the coordinator. It does nothing if the transaction has ended.
/// Returns whether it sent the marker.
Outcome<bool> abort_in_partition(Cluster& cluster, const OpenTransaction& transaction, const Deadline& deadline);

}  // namespace braid::client
