#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "broker/metadata/etcd/etcd_store.h"

namespace braid::broker {

/// The keys of an etcd in memory. Assign `entries` to simulate a restore from a backup.
struct MemoryEtcdServer {
  /// Checks the limits of a real etcd on a request.
  EtcdResponse execute(const EtcdTransaction& transaction);

  std::map<std::string, EtcdEntry> entries;
  std::int64_t revision = 1;
  std::int64_t compacted_revision = 0;
  std::multimap<const void*, std::pair<EtcdRange, EtcdStore::Changed>> watches;  // by client
};

/// One client of a MemoryEtcdServer, whose requests can be made to fail.
class MemoryEtcd final : public EtcdStore {
 public:
  enum class Fault {
    kLostRequest,
    kLostResponse,
    kDelayedRequest,  // times out, and is executed after the next request
  };

  /// The server must outlive this object.
  explicit MemoryEtcd(MemoryEtcdServer& server) : server_(server) {}
  ~MemoryEtcd() override { server_.watches.erase(this); }

  boost::asio::awaitable<protocol::Result<EtcdResponse>> transact(const EtcdTransaction& transaction) override;
  void watch(EtcdRange range, Changed changed) override;
  boost::asio::awaitable<protocol::Result<void>> compact(std::int64_t revision) override;
  std::string last_error() const override { return "memory"; }

  std::int64_t requests = 0;
  std::map<std::int64_t, Fault> faults;  // by the value of `requests` before the request
  bool reachable = true;

 private:
  MemoryEtcdServer& server_;
  std::optional<EtcdTransaction> delayed_;
};

}  // namespace braid::broker
