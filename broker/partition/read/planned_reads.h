#pragma once

#include <span>

#include "storage/log_store.h"

/// Carries out the plans of HostedStore::plan_read(), each in its own store. Any thread.
namespace braid::broker {

/// As LogStore::read().
inline protocol::Result<storage::ReadBatches> read_planned(const storage::ReadPlan& plan) {
  return plan.store->read(plan);
}

/// As LogStore::read_many(). The plans of one store are read together, and the stores use up the budget in the order of
/// their first plans.
storage::ReadResults read_planned(std::span<const storage::ReadPlan> plans, storage::ReadBudget budget);

}  // namespace braid::broker
