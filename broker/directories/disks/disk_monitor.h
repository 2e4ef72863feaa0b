#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstddef>
#include <functional>

#include "broker/directories/disks/disk_health.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/lane_services.h"

namespace braid::broker {

/// The watchdog of a store's disk. It samples the store for DiskHealth and logs every change of state. Runs on the
/// lane, and must stay alive while the lane runs.
class DiskMonitor {
 public:
  /// The references must outlive this object. `on_sample` is called after every sample.
  DiskMonitor(StoreSet& stores, HostedStore& store, std::chrono::milliseconds stall_timeout,
              std::function<void()> on_sample);

  DiskState state() const { return health_.state(); }
  DiskHealth::Duration stall() const { return health_.stall(); }
  DiskHealth::Duration write_stall() const { return health_.write_stall(); }
  bool has_hung_read() const { return health_.has_hung_read(); }

 private:
  boost::asio::awaitable<void> run();
  DiskHealth::Sample sample();
  DiskHealth::Space probe(std::size_t bytes, storage::Purpose purpose);
  void log_state() const;

  StoreSet& stores_;
  HostedStore& store_;
  LaneServices& lane_ = stores_.lane();
  DiskHealth health_;
  const std::function<void()> on_sample_;
  std::size_t refused_bytes_ = 0;  // the largest refused write, until it would fit
};

}  // namespace braid::broker
