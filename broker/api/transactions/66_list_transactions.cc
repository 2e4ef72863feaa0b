// ListTransactions, key 66, versions 0-2: the transactional ids that this broker coordinates and the client may
// describe.
//
// - Filters by state and producer id. Unknown state names are returned, and match nothing.
// - COORDINATOR_LOAD_IN_PROGRESS while any partition loads.
// - 1 a minimum age of the transaction, 2 an RE2 pattern for the whole id; a bad one is INVALID_REGULAR_EXPRESSION.
#include "broker/api/handlers.h"

#include <re2/re2.h>
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "broker/api/later.h"
#include "broker/config/re2j_syntax.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "protocol/messages/66_list_transactions.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::ListTransactionsRequest;
using protocol::ListTransactionsResponse;

struct ListedTransaction {
  std::string id;
  protocol::ProducerId producer;
  std::string_view state;
};

/// Kafka also has two states that last no time here.
bool is_unknown_state(std::string_view name) {
  return std::ranges::count(kTransactionStateNames, name) == 0 && name != "Dead" && name != "PrepareEpochFence";
}

template <class T>
void sort_and_deduplicate(std::vector<T>& values) {
  std::ranges::sort(values);
  values.erase(std::ranges::unique(values).begin(), values.end());
}

/// The filters of a request. They can have millions of entries, so they are prepared on a worker.
struct TransactionFilters {
  std::vector<std::string_view> known_states;
  std::vector<std::string_view> unknown_states;
  std::vector<protocol::ProducerId> producers;
};

TransactionFilters prepare_filters(const ListTransactionsRequest& request) {
  TransactionFilters filters;
  for (const std::string_view state : request.state_filters)
    (is_unknown_state(state) ? filters.unknown_states : filters.known_states).push_back(state);
  filters.producers.assign(request.producer_id_filters.begin(), request.producer_id_filters.end());
  sort_and_deduplicate(filters.known_states);
  sort_and_deduplicate(filters.unknown_states);
  sort_and_deduplicate(filters.producers);
  return filters;
}

/// Returns false if the pattern is invalid.
bool keep_matching(std::string_view pattern, std::vector<ListedTransaction>& listed) {
  const re2::RE2 expression(from_re2j_syntax(pattern), re2::RE2::Quiet);
  if (!expression.ok()) return false;
  std::erase_if(listed, [&](const ListedTransaction& each) { return !re2::RE2::FullMatch(each.id, expression); });
  return true;
}

boost::asio::awaitable<void> list_transactions(Node& node,
                                               std::unique_ptr<KeptRequest<ListTransactionsRequest>> request) {
  const ListTransactionsRequest& message = request->message;
  TransactionFilters filters;
  const auto prepare = [&] { filters = prepare_filters(message); };
  co_await node.workers.finish(node.lane.loop(), prepare);
  const storage::AgeClock& ages = node.lane.ages();
  const auto is_selected = [&](std::string_view id, const TransactionMetadata& metadata) {
    return (message.state_filters.empty() || std::ranges::binary_search(filters.known_states, metadata.state_name())) &&
           (filters.producers.empty() || std::ranges::binary_search(filters.producers, metadata.producer.id)) &&
           (message.duration_filter < 0 || ages.is_older(metadata.started_at_ms, message.duration_filter)) &&
           request->client.permissions.allows(AclOperation::kDescribe, transactional_id_resource(id));
  };
  std::vector<ListedTransaction> listed;
  for (const auto& each : node.transactions.runtime().logs()) {
    if (!each->is_loaded())
      co_return request->reply(ListTransactionsResponse{.error_code = ErrorCode::kCoordinatorLoadInProgress});
    for (const auto& [id, entry] : each->entries())
      if (is_selected(id, entry.metadata))
        listed.push_back({id, entry.metadata.producer.id, entry.metadata.state_name()});
  }
  if (!message.transactional_id_pattern.value_or("").empty()) {
    bool is_valid = false;
    const auto match = [&] { is_valid = keep_matching(*message.transactional_id_pattern, listed); };
    co_await node.workers.finish(node.lane.loop(), match);
    if (!is_valid)
      co_return request->reply(ListTransactionsResponse{.error_code = ErrorCode::kInvalidRegularExpression});
  }
  std::vector<ListTransactionsResponse::TransactionState> rows;
  rows.reserve(listed.size());
  for (const ListedTransaction& each : listed) rows.push_back({each.id, each.producer, each.state});
  request->reply(ListTransactionsResponse{.unknown_state_filters = filters.unknown_states, .transaction_states = rows});
}

}  // namespace

protocol::Result<Answer> answer_list_transactions(RequestContext& context) {
  return answer_later<ListTransactionsRequest>(context, list_transactions);
}

}  // namespace braid::broker
