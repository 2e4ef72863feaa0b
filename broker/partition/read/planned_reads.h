#pragma once

#include <boost/asio/awaitable.hpp>
#include <span>

#include "storage/env/io_class.h"
#include "storage/log_store.h"

/// Carries out the plans of HostedStore::plan_read(), each in its own store. Any thread that may wait for the disk,
/// unless the plans are from memory. See also DiskReads.
namespace braid::broker {

class HostedStore;

/// As LogStore::read().
inline protocol::Result<storage::ReadBatches> read_planned(const storage::ReadPlan& plan) {
  return plan.store->read(plan);
}

/// The same on a reader thread of the store. Also fails as DiskQueue says. Lane.
boost::asio::awaitable<protocol::Result<storage::ReadBatches>> read_on_disk(
    HostedStore& store, storage::ReadPlan plan, storage::IoClass io_class = storage::IoClass::kForeground);

/// As LogStore::read_many(). The plans of one store are read together, and the stores use up the budget in the order of
/// their first plans.
storage::ReadResults read_planned(std::span<const storage::ReadPlan> plans, storage::ReadBudget budget);

}  // namespace braid::broker
