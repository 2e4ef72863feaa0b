#pragma once

#include <compare>
#include <cstdint>
#include <string_view>

namespace braid::broker {

// The enumerations use Kafka's numbers, and a client may send others. kAny and kMatch are valid only in filters.

enum class ResourceType : std::int8_t {
  kUnknown,
  kAny,
  kTopic,
  kGroup,
  kCluster,
  kTransactionalId,
  kDelegationToken,
  kUser
};

enum class PatternType : std::int8_t { kUnknown, kAny, kMatch, kLiteral, kPrefixed };

enum class AclOperation : std::int8_t {
  kUnknown,
  kAny,
  kAll,
  kRead,
  kWrite,
  kCreate,
  kDelete,
  kAlter,
  kDescribe,
  kClusterAction,
  kDescribeConfigs,
  kAlterConfigs,
  kIdempotentWrite,
  kCreateTokens,
  kDescribeTokens,
  kTwoPhaseCommit,
};

enum class AclPermission : std::int8_t { kUnknown, kAny, kDeny, kAllow };

/// A set of operations in the protocol's encoding: bit n stands for operation n.
using AclOperations = std::int32_t;
constexpr AclOperations operation_bit(AclOperation operation) { return 1 << static_cast<int>(operation); }
inline constexpr AclOperations kAllOperations = -1;
/// The operations that apply to a type of resource.
AclOperations supported_operations(ResourceType type);

/// What a request operates on. It borrows the name.
struct AclResource {
  ResourceType type = ResourceType::kUnknown;
  std::string_view name;
};

inline constexpr AclResource kClusterResource{ResourceType::kCluster, "kafka-cluster"};
constexpr AclResource topic_resource(std::string_view name) { return {ResourceType::kTopic, name}; }
constexpr AclResource group_resource(std::string_view id) { return {ResourceType::kGroup, id}; }
constexpr AclResource transactional_id_resource(std::string_view id) { return {ResourceType::kTransactionalId, id}; }

/// Matches every resource as a literal name, and every address as a host.
inline constexpr std::string_view kAclWildcard = "*";
inline constexpr std::string_view kWildcardPrincipal = "User:*";

/// One access rule. It borrows its strings. AclSet's lookups depend on the order of the members.
struct Acl {
  ResourceType resource_type = ResourceType::kUnknown;
  PatternType pattern_type = PatternType::kUnknown;
  std::string_view resource_name = {};
  std::string_view principal = {};
  std::string_view host = {};
  AclOperation operation = AclOperation::kUnknown;
  AclPermission permission = AclPermission::kUnknown;

  auto operator<=>(const Acl&) const = default;
  /// Whether every enumeration has a known value other than kAny and kMatch.
  bool has_concrete_values() const;
  bool has_pattern_of(const Acl& other) const {
    return resource_type == other.resource_type && pattern_type == other.pattern_type &&
           resource_name == other.resource_name;
  }
};

/// The names that kafka-acls.sh uses.
std::string_view acl_name(ResourceType type);
std::string_view acl_name(AclOperation operation);

}  // namespace braid::broker
