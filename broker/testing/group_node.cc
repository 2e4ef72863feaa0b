#include "broker/testing/group_node.h"

#include "protocol/messages/10_find_coordinator.h"

namespace braid::broker {

ErrorCode GroupNode::find_coordinator() {
  FindCoordinatorRequest request;
  const std::string_view key = "g";
  request.coordinator_keys = {&key, 1};
  const ErrorCode error = ask<FindCoordinatorResponse>(request, 4).coordinators[0].error_code;
  wait_until_loaded();
  return error;
}

}  // namespace braid::broker
