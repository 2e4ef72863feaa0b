#include "broker/partition/read/planned_reads.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "broker/partition/hosted_store.h"

namespace braid::broker {

boost::asio::awaitable<protocol::Result<storage::ReadBatches>> read_on_disk(HostedStore& store, storage::ReadPlan plan,
                                                                            storage::IoClass io_class) {
  const auto read = std::make_shared<protocol::Result<storage::ReadBatches>>();
  Job work = [read, owned = std::move(plan)] { *read = read_planned(owned); };
  auto running = store.disk().run(DiskQueue::Kind::kOwning, std::move(work), io_class);
  const boost::system::error_code error = co_await std::move(running);
  if (error) co_return error;
  co_return std::move(*read);
}

storage::ReadResults read_planned(std::span<const storage::ReadPlan> plans, storage::ReadBudget budget) {
  if (plans.empty()) return {};
  if (std::ranges::all_of(plans, [&](const storage::ReadPlan& plan) { return plan.store == plans.front().store; }))
    return plans.front().store->read_many(plans, budget);

  storage::ReadResults results(plans.size());
  std::vector<storage::LogStore*> stores;
  for (const storage::ReadPlan& plan : plans)
    if (std::ranges::find(stores, plan.store) == stores.end()) stores.push_back(plan.store);
  for (storage::LogStore* const store : stores) {
    std::vector<storage::ReadPlan> group;
    for (const storage::ReadPlan& plan : plans)
      if (plan.store == store) group.push_back(plan);
    storage::ReadResults read = store->read_many(group, budget);
    auto next = read.begin();
    for (std::size_t index = 0; index < plans.size(); ++index) {
      if (plans[index].store != store) continue;
      if (next->has_value()) storage::apply_budget(**next, plans[index].request.bytes_max, budget);
      results[index] = std::move(*next++);
    }
  }
  return results;
}

}  // namespace braid::broker
