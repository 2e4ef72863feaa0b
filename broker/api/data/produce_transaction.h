#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <span>
#include <string_view>

#include "broker/api/data/produce_batch.h"
#include "broker/partition/replica_role.h"

/// Ties the transactional batches of a Produce request to their coordinator's transaction (KIP-890). Lane only.
namespace braid::broker {

/// Has the transaction coordinator confirm the partitions in which a validated batch would begin a transaction, and
/// rejects the batches that it does not confirm. The arguments must stay valid until the coroutine ends.
boost::asio::awaitable<void> verify_transaction(Node& node, std::string_view transactional_id, std::int16_t version,
                                                Acks acks, std::span<ProduceBatch> batches);

/// The error of a transactional batch whose transaction has ended since its verification, or NONE. Call it in the job
/// that appends the batch.
protocol::ErrorCode check_transactional_append(Node& node, std::int16_t version, const ProduceBatch& batch);

}  // namespace braid::broker
