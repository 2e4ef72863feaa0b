#include "broker/client/transactions.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include "protocol/messages/22_init_producer_id.h"
#include "protocol/messages/27_write_txn_markers.h"
#include "protocol/messages/61_describe_producers.h"
#include "protocol/messages/65_describe_transactions.h"
#include "protocol/messages/66_list_transactions.h"

namespace braid::client {
namespace {

/// These keep each response small.
constexpr std::size_t kTransactionalIdsPerRequest = 1000;
constexpr std::size_t kProducerTopicsPerRequest = 500;

/// Adds the ids that exist to `found`.
Outcome<> describe_transactions_on(Connection& coordinator, std::span<const std::string> ids,
                                   std::vector<TransactionDescription>& found, const Deadline& deadline) {
  const std::vector<std::string_view> views(ids.begin(), ids.end());
  const protocol::DescribeTransactionsRequest request{.transactional_ids = views};
  TRY(const auto response,
      coordinator.call<protocol::DescribeTransactionsResponse>(request, deadline.within(kRequestSecondsMax)));
  if (response.transaction_states.size() != ids.size()) return Failure{"a DescribeTransactions response lacks an id"};
  for (const auto& each : response.transaction_states) {
    if (each.error_code == protocol::ErrorCode::kTransactionalIdNotFound) continue;
    TRY_DO(require_no_error(fmt::format("describe transactional id {}", each.transactional_id), each.error_code));
    found.push_back({std::string(each.transactional_id), std::string(each.transaction_state), each.producer_id.value,
                     each.producer_epoch, each.transaction_timeout_ms, each.transaction_start_time_ms});
    for (const auto& topic : each.topics) {
      std::vector<std::int32_t>& partitions = found.back().partitions[std::string(topic.topic)];
      partitions.assign(topic.partitions.begin(), topic.partitions.end());
      std::ranges::sort(partitions);
    }
  }
  return {};
}

Outcome<> list_transactions_on(Connection& coordinator, std::span<const std::int64_t> producer_ids,
                               std::vector<TransactionDescription>& found, const Deadline& deadline) {
  std::vector<protocol::ProducerId> filters;
  filters.reserve(producer_ids.size());
  for (const std::int64_t id : producer_ids) filters.emplace_back(id);
  const protocol::ListTransactionsRequest request{.producer_id_filters = filters};
  TRY(const auto response,
      coordinator.call<protocol::ListTransactionsResponse>(request, deadline.within(kRequestSecondsMax)));
  TRY_DO(require_no_error("list the transactional ids", response.error_code));
  std::vector<std::string> ids;
  ids.reserve(response.transaction_states.size());
  for (const auto& each : response.transaction_states) ids.emplace_back(each.transactional_id);
  for (std::size_t first = 0; first < ids.size(); first += kTransactionalIdsPerRequest) {
    const auto some = std::span(ids).subspan(first, std::min(kTransactionalIdsPerRequest, ids.size() - first));
    TRY_DO(describe_transactions_on(coordinator, some, found, deadline));
  }
  return {};
}

/// The ids of a coordinator that is down are missing from a listing without any error.
Outcome<> require_transaction_coordinators(Cluster& cluster, const Deadline& deadline) {
  const auto state = cluster.topic("__transaction_state", IfMissing::kFail, deadline);
  if (state.has_error()) return state.error().retriable ? Outcome<>(state.error()) : Outcome<>();
  for (const auto& [id, led] : state->by_leader(state->all_partitions()))
    if (id == kNoLeader) return state->no_leader(led.front());
  return {};
}

Outcome<> find_open_transactions_on(Connection& leader,
                                    std::span<const protocol::DescribeProducersRequest::TopicRequest> topics,
                                    OpenTransactions& open, const Deadline& deadline) {
  const protocol::DescribeProducersRequest request{.topics = topics};
  TRY(const auto response,
      leader.call<protocol::DescribeProducersResponse>(request, deadline.within(kRequestSecondsMax)));
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != protocol::ErrorCode::kNone) {
        const std::string action =
            fmt::format("describe the producers of {}-{}", topic.name, partition.partition_index);
        Failure failure = require_no_error(action, partition.error_code, partition.error_message).error();
        if (failure.code == protocol::ErrorCode::kNotLeaderOrFollower) return failure;
        open.unread.push_back(std::move(failure));
      }
      for (const auto& producer : partition.active_producers)
        if (producer.current_txn_start_offset >= 0)
          open.found.push_back({std::string(topic.name), partition.partition_index, producer.current_txn_start_offset,
                                producer.producer_id.value, static_cast<std::int16_t>(producer.producer_epoch),
                                producer.coordinator_epoch, producer.last_timestamp});
    }
  }
  return {};
}

Outcome<OpenTransactions> try_find_open_transactions(Cluster& cluster, const TopicPartitions& partitions,
                                                     const Deadline& deadline) {
  TRY(const std::vector<TopicMetadata> known, cluster.all_topics(deadline));
  OpenTransactions open;
  std::map<std::int32_t, TopicPartitions> by_leader;
  for (const auto& [name, wanted] : partitions) {
    const auto topic = std::ranges::lower_bound(known, name, {}, &TopicMetadata::name);
    if (topic == known.end() || topic->name != name) continue;  // it was deleted
    for (const auto& [id, led] : topic->by_leader(wanted)) {
      if (id != kNoLeader) by_leader[id][name] = led;
      if (id != kNoLeader) continue;
      for (const std::int32_t partition : led) open.unread.push_back(topic->no_leader(partition));
    }
  }
  for (const auto& [id, led] : by_leader) {
    TRY(Connection* const leader, cluster.broker(id, deadline));
    std::vector<protocol::DescribeProducersRequest::TopicRequest> topics;
    for (const auto& [name, indexes] : led) topics.push_back({name, indexes});
    for (std::size_t first = 0; first < topics.size(); first += kProducerTopicsPerRequest) {
      const auto some = std::span(topics).subspan(first, std::min(kProducerTopicsPerRequest, topics.size() - first));
      TRY_DO(find_open_transactions_on(*leader, some, open, deadline));
    }
  }
  std::ranges::sort(open.found, [](const OpenTransaction& a, const OpenTransaction& b) {
    return std::tie(a.topic, a.partition, a.start_offset) < std::tie(b.topic, b.partition, b.start_offset);
  });
  return open;
}

Outcome<> write_abort_marker(Connection& leader, const OpenTransaction& transaction, const Deadline& deadline) {
  using Request = protocol::WriteTxnMarkersRequest;
  const Request::WritableTxnMarkerTopic topic{transaction.topic, {&transaction.partition, 1}};
  // The coordinator epoch is -1 until the producer has had a marker in this partition.
  const Request::WritableTxnMarker marker{.producer_id = protocol::ProducerId{transaction.producer_id},
                                          .producer_epoch = transaction.producer_epoch,
                                          .transaction_result = false,
                                          .topics = {&topic, 1},
                                          .coordinator_epoch = std::max(transaction.coordinator_epoch, 0)};
  const Request request{.markers = {&marker, 1}};
  TRY(const auto response,
      leader.call<protocol::WriteTxnMarkersResponse>(request, deadline.within(kRequestSecondsMax)));
  for (const auto& result : response.markers)
    for (const auto& of_topic : result.topics)
      if (!of_topic.partitions.empty())
        return require_no_error(fmt::format("abort the transaction in {}-{}", transaction.topic, transaction.partition),
                                of_topic.partitions.front().error_code);
  return Failure{"a WriteTxnMarkers response lacks the partition"};
}

}  // namespace

Outcome<std::vector<TransactionDescription>> list_transactions(Cluster& cluster,
                                                               std::span<const std::int64_t> producer_ids,
                                                               const Deadline& deadline) {
  return cluster.retry(deadline, [&] -> Outcome<std::vector<TransactionDescription>> {
    TRY_DO(require_transaction_coordinators(cluster, deadline));
    std::vector<TransactionDescription> found;
    for (const std::int32_t id : cluster.live_brokers()) {
      TRY(Connection* const coordinator, cluster.broker(id, deadline));
      TRY_DO(list_transactions_on(*coordinator, producer_ids, found, deadline));
    }
    std::ranges::sort(found, {}, &TransactionDescription::id);
    // Two brokers list an id whose coordinator is moving.
    found.erase(std::ranges::unique(found, {}, &TransactionDescription::id).begin(), found.end());
    return found;
  });
}

Outcome<std::optional<TransactionDescription>> describe_transaction(Cluster& cluster, const std::string& id,
                                                                    const Deadline& deadline) {
  using MaybeTransaction = std::optional<TransactionDescription>;
  return cluster.retry(deadline, [&] -> Outcome<MaybeTransaction> {
    TRY(Connection* const coordinator, cluster.coordinator(KeyType::kTransaction, id, deadline));
    std::vector<TransactionDescription> found;
    TRY_DO(describe_transactions_on(*coordinator, {&id, 1}, found, deadline));
    return found.empty() ? MaybeTransaction() : MaybeTransaction(std::move(found.front()));
  });
}

Outcome<bool> hides_transactional_ids(Cluster& cluster, const Deadline& deadline) {
  const std::string_view unused = "~braid-rights-check";
  const protocol::DescribeTransactionsRequest request{.transactional_ids = {&unused, 1}};
  return cluster.retry(deadline, [&] -> Outcome<bool> {
    TRY(Connection* const live, cluster.any_broker(deadline));
    TRY(const auto response,
        live->call<protocol::DescribeTransactionsResponse>(request, deadline.within(kRequestSecondsMax)));
    return !response.transaction_states.empty() &&
           response.transaction_states.front().error_code == protocol::ErrorCode::kTransactionalIdAuthorizationFailed;
  });
}

Outcome<> fence_producer(Cluster& cluster, const TransactionDescription& transaction, const Deadline& deadline) {
  // The id's own timeout is within the broker's limit, unless it uses two-phase commit and therefore has none.
  constexpr std::int32_t kTimeoutMsMax = 60'000;
  const protocol::InitProducerIdRequest request{
      .transactional_id = transaction.id,
      .transaction_timeout_ms = std::clamp(transaction.timeout_ms, 1, kTimeoutMsMax)};
  return cluster.retry(deadline, [&] -> Outcome<> {
    TRY(Connection* const coordinator, cluster.coordinator(KeyType::kTransaction, transaction.id, deadline));
    TRY(const auto response,
        coordinator->call<protocol::InitProducerIdResponse>(request, deadline.within(kRequestSecondsMax)));
    // The response is CONCURRENT_TRANSACTIONS, which is retriable, until all markers are written.
    return require_no_error("fence the producer of " + transaction.id, response.error_code);
  });
}

Outcome<OpenTransactions> find_open_transactions(Cluster& cluster, const TopicPartitions& partitions,
                                                 const Deadline& deadline) {
  return cluster.retry(deadline, [&] { return try_find_open_transactions(cluster, partitions, deadline); });
}

Outcome<bool> abort_in_partition(Cluster& cluster, const OpenTransaction& transaction, const Deadline& deadline) {
  const protocol::DescribeProducersRequest::TopicRequest wanted{transaction.topic, {&transaction.partition, 1}};
  bool is_sent = false;
  TRY_DO(cluster.retry(deadline, [&] -> Outcome<> {
    TRY(const TopicMetadata topic, cluster.topic(transaction.topic, IfMissing::kFail, deadline));
    const std::int32_t id = topic.by_leader(wanted.partition_indexes).begin()->first;
    if (id == kNoLeader) return topic.no_leader(transaction.partition);
    TRY(Connection* const leader, cluster.broker(id, deadline));
    // A marker names no offset, so without this check it could end a later transaction of the same producer.
    OpenTransactions open;
    TRY_DO(find_open_transactions_on(*leader, {&wanted, 1}, open, deadline));
    if (!open.unread.empty()) return open.unread.front();
    for (const OpenTransaction& each : open.found) {
      if (!each.is_same_as(transaction)) continue;
      is_sent = true;
      return write_abort_marker(*leader, each, deadline);
    }
    return {};
  }));
  return is_sent;
}

}  // namespace braid::client
