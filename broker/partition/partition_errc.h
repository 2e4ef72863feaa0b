#pragma once

#include <boost/system/error_code.hpp>
#include <type_traits>

namespace braid::broker {

/// Why a partition refuses what a client asks. broker/api/error_map answers with the Kafka code that stands here.
enum class PartitionErrc {
  out_of_order_sequence = 1,         // OUT_OF_ORDER_SEQUENCE_NUMBER(45)
  old_producer_epoch,                // INVALID_PRODUCER_EPOCH(47)
  invalid_transaction_state,         // INVALID_TXN_STATE(48)
  old_coordinator_epoch,             // TRANSACTION_COORDINATOR_FENCED(52)
  fenced_leader_epoch,               // FENCED_LEADER_EPOCH(74)
  unknown_leader_epoch,              // UNKNOWN_LEADER_EPOCH(75)
  not_leader,                        // NOT_LEADER_OR_FOLLOWER(6)
  not_enough_replicas,               // NOT_ENOUGH_REPLICAS(19)
  not_enough_replicas_after_append,  // NOT_ENOUGH_REPLICAS_AFTER_APPEND(20)
  commit_timed_out,                  // REQUEST_TIMED_OUT(7)
  remote_pending,                    // REQUEST_TIMED_OUT(7); a fetch returns no records instead
  remote_missing,                    // KAFKA_STORAGE_ERROR(56)
  remote_damaged,                    // CORRUPT_MESSAGE(2)
};

const boost::system::error_category& partition_errc_category();

inline boost::system::error_code make_error_code(PartitionErrc code) {
  return boost::system::error_code(static_cast<int>(code), partition_errc_category());
}

}  // namespace braid::broker

template <>
struct boost::system::is_error_code_enum<braid::broker::PartitionErrc> : std::true_type {};
