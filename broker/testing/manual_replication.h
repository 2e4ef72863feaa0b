#pragma once

#include "broker/partition/replication_hooks.h"
#include "broker/testing/test_node.h"

namespace braid::broker {

/// Makes a TestNode behave as a member of a cluster, once it is passed to StoreSet::replicate(). The test itself sets
/// the roles of the partitions.
class ManualReplication final : public ReplicationHooks {
 public:
  protocol::Result<void> confirmation = protocol::ok();
  int confirmation_count = 0;

 private:
  boost::asio::awaitable<protocol::Result<void>> confirm_epoch(const Partition& /*partition*/,
                                                               protocol::Instant /*deadline*/) override {
    ++confirmation_count;
    co_return confirmation;
  }
  void appended(Partition& /*partition*/, protocol::ByteView /*batch*/, const storage::Appended& /*where*/,
                const storage::BatchLoan* /*loan*/) override {}
  void progressed(HostedStore& /*store*/) override {}
  void start_moved(Partition& /*partition*/) override {}
  void found_corrupt(const Partition& /*partition*/, storage::Offset /*offset*/) override {}
  void opened(const Partition& /*partition*/) override {}
  void removed(Partition& /*partition*/) override {}
  bool is_behind() const override { return false; }
};

/// Runs the lane until it would have to wait.
inline void run_ready_jobs(TestNode& node) { node.node().lane.loop().poll(); }

}  // namespace braid::broker
