#include "broker/mirror/transactions/source_transactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/client/limits.h"
#include "broker/config/excerpt.h"
#include "broker/mirror/limits.h"
#include "protocol/messages/65_describe_transactions.h"
#include "protocol/messages/66_list_transactions.h"

namespace braid::broker {
namespace {

std::optional<TransactionState> source_transaction_state(std::string_view name) {
  if (name == "PrepareEpochFence") return TransactionState::kPrepareAbort;
  const auto* const found = std::ranges::find(kTransactionStateNames, name);
  if (found == kTransactionStateNames.end()) return std::nullopt;
  return static_cast<TransactionState>(found - kTransactionStateNames.begin());
}

bool has_transaction_admin_apis(const client::Connection& broker) {
  return broker.version_of(protocol::ApiKey::kListTransactions).has_value() &&
         broker.version_of(protocol::ApiKey::kDescribeTransactions).has_value();
}

/// The response is valid until the next call on the connection.
Outcome<protocol::ListTransactionsResponse> request_transaction_list(client::Connection& broker,
                                                                     const client::Deadline& deadline) {
  if (!has_transaction_admin_apis(broker))
    return Failure{"the source cannot list transactional ids, which needs Kafka 3.0 or later"};
  TRY(const auto response,
      broker.call<protocol::ListTransactionsResponse>(protocol::ListTransactionsRequest{}, deadline));
  TRY_DO(client::require_no_error("list the source's transactional ids", response.error_code));
  return response;
}

/// None if the id no longer exists.
Outcome<std::optional<SourceTransaction>> read_source_transaction(
    const protocol::DescribeTransactionsResponse::TransactionState& theirs) {
  if (theirs.error_code == protocol::ErrorCode::kTransactionalIdNotFound || theirs.transaction_state == "Dead")
    return std::optional<SourceTransaction>();
  TRY_DO(client::require_no_error("describe transactional id " + excerpt(theirs.transactional_id), theirs.error_code));
  const std::optional<TransactionState> state = source_transaction_state(theirs.transaction_state);
  if (!state) return Failure{"its state " + excerpt(theirs.transaction_state) + " is unknown"};
  if (theirs.producer_id.value < 0 || theirs.producer_epoch < 0) return Failure{"it has no producer id or epoch"};
  SourceTransaction found{std::string(theirs.transactional_id),
                          {.producer = {theirs.producer_id, theirs.producer_epoch},
                           .state = *state,
                           .timeout_ms = theirs.transaction_timeout_ms,
                           .started_at_ms = theirs.transaction_start_time_ms}};
  for (const auto& each : theirs.topics) found.topics.emplace_back(each.topic);
  return std::optional(std::move(found));
}

}  // namespace

Outcome<SourceTransactionListing> list_source_transactions(SourceLink& link, std::set<std::int64_t>& unmatched,
                                                           MirrorNotices& notices) {
  TRY(client::Cluster* const cluster, link.cluster());
  TRY_DO(cluster->any_broker(link.deadline()));
  SourceTransactionListing listing;
  const std::vector<std::int32_t> brokers = cluster->live_brokers();
  for (const std::int32_t id : brokers) {
    TRY(client::Connection* const broker, cluster->broker(id, link.deadline()));
    const auto response = request_transaction_list(*broker, link.deadline());
    if (response.has_error() && response.error().retriable) return response.error();
    if (response.has_error()) {
      notices.add(TransactionNotice::kNotCopied, "",
                  response.error().message + "; a job that repeats its last commit, as Flink does, will not restore");
      listing.is_complete = false;
      continue;
    }
    for (const auto& each : response->transaction_states) {
      unmatched.erase(each.producer_id.value);
      if (each.producer_id.value <= kMirrorProducerIdMax)
        listing.producer_id_max = std::max(listing.producer_id_max, each.producer_id.value);
      if (each.transactional_id.empty() || each.transactional_id.size() > client::kStringBytesMax) {
        notices.add(TransactionNotice::kNotCopied, excerpt(each.transactional_id), "its name is empty or too long");
      } else if (listing.ids.size() == kMirrorTransactionalIdsMax) {
        notices.add(TransactionNotice::kNotCopied, each.transactional_id,
                    fmt::format("at most {} transactional ids are copied", kMirrorTransactionalIdsMax));
      } else {
        listing.ids.push_back({std::string(each.transactional_id), each.producer_id.value,
                               source_transaction_state(each.transaction_state), id});
      }
    }
  }
  return listing;
}

Outcome<std::vector<std::int32_t>> find_source_coordinator_epochs(SourceLink& link) {
  TRY(client::Cluster* const cluster, link.cluster());
  const auto topic = cluster->topic(std::string(kTransactionStateTopic), client::IfMissing::kFail, link.deadline());
  std::vector<std::int32_t> epochs;
  if (topic.has_error() && topic.error().retriable) return topic.error();
  if (topic.has_error()) return epochs;
  for (const client::PartitionMetadata& partition : topic->partitions) {
    if (partition.leader == client::kNoLeader) return topic->no_leader(static_cast<std::int32_t>(epochs.size()));
    epochs.push_back(partition.leader_epoch);
  }
  return epochs;
}

Outcome<bool> source_hides_transactional_ids(SourceLink& link) {
  TRY(client::Cluster* const cluster, link.cluster());
  TRY(client::Connection* const broker, cluster->any_broker(link.deadline()));
  if (!has_transaction_admin_apis(*broker)) return false;
  const std::string_view unnamed = "~braid-mirror-rights-check";
  const protocol::DescribeTransactionsRequest request{std::span(&unnamed, 1)};
  const auto response = broker->call<protocol::DescribeTransactionsResponse>(request, link.deadline());
  if (response.has_error() && response.error().retriable) return response.error();
  return response.has_value() && !response->transaction_states.empty() &&
         response->transaction_states.front().error_code == protocol::ErrorCode::kTransactionalIdAuthorizationFailed;
}

Outcome<std::vector<SourceTransaction>> describe_source_transactions(SourceLink& link, std::int32_t broker,
                                                                     std::span<const std::string_view> ids,
                                                                     MirrorNotices& notices) {
  TRY(client::Cluster* const cluster, link.cluster());
  TRY(client::Connection* const coordinator, cluster->broker(broker, link.deadline()));
  const auto response = coordinator->call<protocol::DescribeTransactionsResponse>(
      protocol::DescribeTransactionsRequest{ids}, link.deadline());
  if (response.has_error() && response.error().retriable) return response.error();
  std::set<std::string_view> missing(ids.begin(), ids.end());
  std::vector<SourceTransaction> described;
  if (response.has_value()) {
    for (const auto& each : response->transaction_states) {
      if (missing.erase(each.transactional_id) == 0) continue;
      auto found = read_source_transaction(each);
      if (found.has_error() && found.error().retriable) return found.error();
      if (found.has_error()) notices.add(TransactionNotice::kNotCopied, each.transactional_id, found.error().message);
      if (found.has_value() && *found) described.push_back(**std::move(found));
    }
  }
  for (const std::string_view id : missing)
    notices.add(TransactionNotice::kNotCopied, id,
                response.has_error() ? response.error().message : "the source's response does not describe it");
  return described;
}

}  // namespace braid::broker
