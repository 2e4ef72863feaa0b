#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/cluster/testing/clients/consumer_history.h"
#include "protocol/messages/11_join_group.h"

namespace braid::broker {

/// A read_committed member of a classic group, which reads its share of one topic and commits its positions.
class RebalancingConsumer {
 public:
  static constexpr const char* kGroup = "readers";

  /// The references must outlive this object.
  RebalancingConsumer(SimulatedProcess& process, const ClientContext& context, ConsumerHistory& history,
                      std::string topic);

  /// Consumes until the process is killed. Now and then it leaves the group, and joins as a new member.
  [[noreturn]] void run();

 private:
  // These return the error that makes the member join again, if any.
  protocol::ErrorCode join();
  protocol::ErrorCode sync(const protocol::JoinGroupResponse& joined);
  protocol::ErrorCode consume();
  protocol::ErrorCode commit();
  protocol::ErrorCode leave();

  const ClientContext context_;
  ConsumerHistory& history_;
  const std::string topic_;
  NetworkClient client_;
  CoordinatorClient group_{client_, CoordinatorClient::KeyType::kGroup, kGroup};
  std::string member_id_;
  std::int32_t generation_ = -1;
  std::map<std::int32_t, std::int64_t> positions_;  // of the assigned partitions
};

}  // namespace braid::broker
