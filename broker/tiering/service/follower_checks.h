#pragma once

#include <map>
#include <memory>
#include "broker/directories/expiry_approvals.h"
#include "broker/tiering/service/tiering_context.h"

namespace braid::broker {

/// A follower whose disk is nearly full drops uploaded records before its leader does. It reads their objects first,
/// because its local start becomes that of all replicas if it is elected. One partition at a time. Lane only.
class FollowerChecks {
 public:
  /// The context must outlive this object.
  explicit FollowerChecks(TieringContext& context) : context_(context) {}

  /// Queues a check if local retention waits for one.
  void observe(const Partition& partition, const std::shared_ptr<ExpiryApprovals>& approvals);

 private:
  boost::asio::awaitable<void> run();
  /// Returns false if nothing could be read.
  boost::asio::awaitable<bool> check(ExpiryApprovals::Key key, ExpiryApprovals& approvals);

  TieringContext& context_;
  std::map<ExpiryApprovals::Key, std::shared_ptr<ExpiryApprovals>> waiting_;
  bool is_running_ = false;
};

}  // namespace braid::broker
