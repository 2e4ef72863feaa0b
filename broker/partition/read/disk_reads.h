#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "broker/partition/hosted_store.h"
#include "broker/partition/lane_services.h"
#include "broker/runtime/spawn.h"
#include "protocol/base/recycled_memory.h"
#include "storage/log_store.h"

namespace braid::broker {

/// As read_planned() for many plans, but on the reader threads of their stores, one store after the other. If a store
/// fails meanwhile, its plans get an error without waiting for its disk, and the other stores are still read.
///
/// Each result is converted to an Item on the thread that has read it. Lane only.
template <class Item>
class DiskReads : public std::enable_shared_from_this<DiskReads<Item>> {
 public:
  using Plans = protocol::RecycledVector<storage::ReadPlan>;
  using Results = protocol::RecycledVector<protocol::Result<Item>>;
  using Done = std::function<void(Results)>;

  /// Calls `done` with one result for each plan, never before returning.
  static void start(StoreSet& stores, Plans plans, storage::ReadBudget budget, Done done) {
    if (plans.empty()) return post_to(stores.lane().loop(), [later = std::move(done)] { later({}); });
    std::make_shared<DiskReads>(stores, std::move(plans), std::move(done))->read_next(budget);
  }
  DiskReads(StoreSet& stores, Plans plans, Done done)
      : stores_(stores), plans_(std::move(plans)), done_(std::move(done)) {}

 private:
  /// The plans of one store. A hung thread may keep this after the rest has ended.
  struct Part {
    Plans plans;
    storage::ReadBudget budget;
    Results results;
    bool shares_budget = false;  // with other stores

    void read() {
      storage::ReadResults found = plans.front().store->read_many(plans, budget);
      results.reserve(found.size());
      for (std::size_t index = 0; index < found.size(); ++index) {
        if (found[index].has_error()) {
          results.emplace_back(found[index].error());
          continue;
        }
        if (shares_budget) storage::apply_budget(*found[index], plans[index].request.bytes_max, budget);
        results.emplace_back(Item(*std::move(found[index])));
      }
      constexpr std::size_t kPlansFreedOnLaneMax = 256;  // thousands would take it milliseconds
      if (plans.size() > kPlansFreedOnLaneMax)
        for (storage::ReadPlan& plan : plans) plan.source.reset();
    }
  };

  void read_next(storage::ReadBudget budget) {
    const auto next = std::ranges::find_if(plans_, [](const storage::ReadPlan& plan) { return plan.store != nullptr; });
    if (next == plans_.end()) return done_(std::move(results_));
    const storage::LogStore* const store = next->store;
    const auto part = std::make_shared<Part>();
    part->budget = budget;
    take_plans(store, *part);
    HostedStore* const host = *std::ranges::find(stores_.all(), store, [](const HostedStore* each) {
      return static_cast<const storage::LogStore*>(&each->log());
    });
    host->disk().submit(
        DiskQueue::Kind::kOwning, [part] { part->read(); },
        [self = this->shared_from_this(), part, budget](const boost::system::error_code& error) {
          self->take_results(*part, error);
          self->read_next(error ? budget : part->budget);
        });
  }

  /// Plans that were taken have no store. If there is only one store, they are all taken at once.
  void take_plans(const storage::LogStore* store, Part& part) {
    indexes_.clear();
    part.shares_budget =
        std::ranges::any_of(plans_, [&](const storage::ReadPlan& plan) { return plan.store != store; });
    if (!part.shares_budget) return part.plans.swap(plans_);
    results_.resize(plans_.size());
    for (std::size_t index = 0; index < plans_.size(); ++index) {
      if (plans_[index].store != store) continue;
      part.plans.push_back(std::exchange(plans_[index], {}));
      indexes_.push_back(index);
    }
  }

  void take_results(Part& part, const boost::system::error_code& error) {
    Results taken;
    if (error) {
      for (std::size_t count = 0; count < part.plans.size(); ++count) taken.emplace_back(error);
    } else {
      taken.swap(part.results);
    }
    if (indexes_.empty()) return results_.swap(taken);
    for (std::size_t each = 0; each < indexes_.size(); ++each) results_[indexes_[each]] = std::move(taken[each]);
  }

  StoreSet& stores_;
  Plans plans_;
  const Done done_;
  Results results_;
  protocol::RecycledVector<std::size_t> indexes_;  // of the plans that are being read; empty if those are all
};

}  // namespace braid::broker
