#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/runtime/pacer.h"

namespace braid::broker {
namespace {

constexpr std::size_t kTransactionPartitionsShownMax = 20;

json::object transaction_json(const ExplorerSources& sources, const std::string& id,
                              const TransactionMetadata& metadata) {
  json::array partitions;
  std::size_t count = 0;
  for (const TransactionPartition& each : metadata.partitions) {
    if (!sources.may_describe(topic_resource(each.topic))) continue;
    if (++count <= kTransactionPartitionsShownMax)
      partitions.emplace_back(json::object{{"topic", each.topic}, {"partition", each.index}});
  }
  return {{"transactional_id", id},
          {"state", metadata.state_name()},
          {"producer_id", metadata.producer.id.value},
          {"producer_epoch", metadata.producer.epoch},
          {"timeout_ms", metadata.timeout_ms},
          {"start_time", metadata.started_at_ms},
          {"partition_count", count},
          {"partitions", std::move(partitions)}};
}

}  // namespace

boost::asio::awaitable<HttpReply> get_transactions(const ExplorerSources& sources, UrlQuery query) {
  ListPage page(query);
  const std::string filter = query.text("filter").value_or("");
  if (const auto problem = query.problem()) co_return error_response(HttpStatus::kBadRequest, *problem);

  const auto logs = sources.node.transactions.runtime().logs();
  json::object body = coordinators_json(sources, kTransactionStateTopic);
  body["loading"] = !std::ranges::all_of(logs, &TransactionLog::is_loaded);
  std::map<std::pair<bool, std::string>, const TransactionLog*> sorted;  // active transactions first
  Pacer pacer;
  for (const auto& each : logs) {
    if (!each->is_loaded()) continue;
    for (const auto& [id, entry] : each->entries())
      if (id.find(filter) != std::string::npos && sources.may_describe(transactional_id_resource(id)))
        sorted.emplace(std::pair(!entry.metadata.is_active(), id), each.get());
    if (pacer.due(each->entries().size())) co_await pacer.yield();
  }
  for (const auto& [key, owner] : sorted) {
    if (!page.selects_next()) continue;
    if (const TransactionMetadata* const metadata = owner->find(key.second))
      page.add(transaction_json(sources, key.second, *metadata));
  }
  co_return page.finish(std::move(body));
}

}  // namespace braid::broker
