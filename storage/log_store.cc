#include "storage/log_store.h"

namespace braid::storage {

void apply_budget(ReadBatches& read, std::size_t partition_bytes_max, ReadBudget& budget) {
  std::size_t bytes = 0;
  std::size_t count = 0;
  while (count < read.batches.size() && budget.take(read.batches[count].size(), bytes, partition_bytes_max))
    bytes += read.batches[count++].size();
  if (count == read.batches.size()) return;
  if (count == 0) read = {};
  read.batches.resize(count);
  read.limited = true;
}

ReadResults LogStore::read_many(std::span<const ReadPlan> plans, ReadBudget budget) {
  ReadResults results;
  results.reserve(plans.size());
  for (const ReadPlan& plan : plans) {
    if (budget.exhausted()) {
      results.emplace_back(ReadBatches{.memory = {}, .batches = {}, .limited = true});
      continue;
    }
    Result<ReadBatches>& result = results.emplace_back(read(plan));
    if (result.has_value()) apply_budget(*result, plan.request.bytes_max, budget);
  }
  return results;
}

}  // namespace braid::storage
