#include "broker/security/acl/acl.h"

#include <array>
#include <cstddef>

namespace braid::broker {

bool Acl::has_concrete_values() const {
  return resource_type >= ResourceType::kTopic && resource_type <= ResourceType::kUser &&
         pattern_type >= PatternType::kLiteral && pattern_type <= PatternType::kPrefixed &&
         operation >= AclOperation::kAll && operation <= AclOperation::kTwoPhaseCommit &&
         permission >= AclPermission::kDeny && permission <= AclPermission::kAllow;
}

AclOperations supported_operations(ResourceType type) {
  using enum AclOperation;
  const auto set_of = [](auto... operations) { return (operation_bit(operations) | ...); };
  switch (type) {
    case ResourceType::kTopic:
      return set_of(kRead, kWrite, kCreate, kDelete, kAlter, kDescribe, kDescribeConfigs, kAlterConfigs);
    case ResourceType::kGroup:
      return set_of(kRead, kDelete, kDescribe, kDescribeConfigs, kAlterConfigs);
    case ResourceType::kCluster:
      return set_of(kCreate, kAlter, kDescribe, kClusterAction, kDescribeConfigs, kAlterConfigs, kIdempotentWrite);
    case ResourceType::kTransactionalId:
      return set_of(kWrite, kDescribe, kTwoPhaseCommit);
    case ResourceType::kDelegationToken:
      return set_of(kDescribe);
    case ResourceType::kUser:
      return set_of(kCreateTokens, kDescribeTokens);
    case ResourceType::kUnknown:
    case ResourceType::kAny:
      break;
  }
  return 0;
}

std::string_view acl_name(ResourceType type) {
  static constexpr std::array kNames = {"Unknown",         "Any", "Topic", "Group", "Cluster", "TransactionalId",
                                        "DelegationToken", "User"};
  const auto index = static_cast<std::size_t>(type);
  return kNames[index < kNames.size() ? index : 0];
}

std::string_view acl_name(AclOperation operation) {
  static constexpr std::array kNames = {"Unknown",
                                        "Any",
                                        "All",
                                        "Read",
                                        "Write",
                                        "Create",
                                        "Delete",
                                        "Alter",
                                        "Describe",
                                        "ClusterAction",
                                        "DescribeConfigs",
                                        "AlterConfigs",
                                        "IdempotentWrite",
                                        "CreateTokens",
                                        "DescribeTokens",
                                        "TwoPhaseCommit"};
  const auto index = static_cast<std::size_t>(operation);
  return kNames[index < kNames.size() ? index : 0];
}

}  // namespace braid::broker
