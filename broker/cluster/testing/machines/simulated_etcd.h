#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "broker/cluster/testing/machines/simulated_process.h"
#include "broker/testing/memory_etcd.h"

namespace braid::broker {

/// An etcd with leases and watches, which serves the JSON gateway at kEtcdAddress. For deterministic threads only.
class SimulatedEtcd {
 public:
  /// The network must outlive this object.
  SimulatedEtcd(MemoryNetwork& network, std::uint64_t seed);

  /// Without a leader, watches end, requests fail and no lease expires. A new leader renews all leases.
  void set_has_leader(bool has_leader);

 private:
  struct Lease {
    std::chrono::seconds duration;
    protocol::Instant renewed_at;
  };
  struct Reply {
    int status = 0;
    boost::json::object body;
  };

  void accept_connections();
  void serve(MemorySocket& socket);
  void serve_watch(MemorySocket& socket, const EtcdRange& range);
  Reply respond(const std::string& path, const boost::json::object& request);
  Reply transact(const EtcdTransaction& transaction);
  void expire_leases();

  storage::SplitMix random_;
  MemoryEtcdServer keys_;
  std::map<std::int64_t, Lease> leases_;
  std::int64_t last_lease_ = 0;
  bool has_leader_ = true;
  std::set<MemorySocket*> watching_;  // only woken, so their order does not matter
  SimulatedProcess process_;
};

}  // namespace braid::broker
