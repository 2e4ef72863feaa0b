#include <algorithm>
#include <iterator>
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
  std::map<std::pair<bool, std::string>, const TransactionLog*> sorted;  // active ones first, up to the page's end
  std::int64_t total = 0;
  Pacer pacer;
  for (const auto& each : logs) {
    if (!each->is_loaded()) continue;
    for (auto next = each->entries().begin(); next != each->entries().end();) {
      const std::string id = next->first;
      if (id.find(filter) != std::string::npos && sources.may_describe(transactional_id_resource(id)) &&
          sorted.emplace(std::pair(!next->second.metadata.is_active(), id), each.get()).second)
        ++total;
      if (std::ssize(sorted) > page.end()) sorted.erase(std::prev(sorted.end()));
      if (pacer.due()) co_await pacer.yield();
      next = each->entries().upper_bound(id);
    }
  }
  for (std::int64_t place = 0; place < total; ++place) {
    if (pacer.due()) co_await pacer.yield();
    const auto next = sorted.empty() ? decltype(sorted)::node_type() : sorted.extract(sorted.begin());
    if (!page.selects_next() || next.empty()) continue;
    if (const TransactionMetadata* const metadata = next.mapped()->find(next.key().second))
      page.add(transaction_json(sources, next.key().second, *metadata));
  }
  co_return page.finish(std::move(body));
}

}  // namespace braid::broker
