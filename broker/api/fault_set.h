#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/api/fault.h"

namespace braid::broker {

class ReplySink;

/// The faults of a broker that runs with --dev, in the order in which they were set. Any thread.
class FaultSet {
 public:
  struct Entry {
    std::string name;
    std::string definition;
    Fault fault;
    std::atomic<std::int64_t> hits = 0;
    std::atomic<bool> is_cleared = false;
  };
  using Filter = std::function<bool(const Fault&)>;

  /// Whether any fault can still strike. It takes no lock.
  bool is_armed() const { return is_armed_.load(std::memory_order_acquire); }
  /// Whether a fault that can still strike passes the filter.
  bool has(const Filter& filter) const;
  /// Counts a hit of the first such fault, and returns it. Null if there is none.
  std::shared_ptr<const Entry> strike(const Filter& filter);

  /// Replaces the fault with this name, and its count of hits.
  void set(std::string_view name, std::string_view definition, Fault fault);
  void clear(std::string_view name);
  void clear_all();
  std::vector<std::shared_ptr<const Entry>> entries() const;

  /// Owns the sink of a request that a fault has struck, until its handler has completed it.
  void hold(std::shared_ptr<ReplySink> sink);
  void release(const std::shared_ptr<ReplySink>& sink);

 private:
  /// The caller holds the mutex.
  std::shared_ptr<Entry> find_armed(const Filter& filter) const;
  void update_armed();

  std::atomic<bool> is_armed_ = false;
  mutable std::mutex mutex_;
  std::vector<std::shared_ptr<Entry>> entries_;
  std::set<std::shared_ptr<ReplySink>> sinks_;
};

}  // namespace braid::broker
