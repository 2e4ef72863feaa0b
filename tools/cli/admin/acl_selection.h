#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/outcome.h"
#include "broker/security/acl/acl_set.h"

namespace braid::broker {

/// The ACLs that a command line names. The results of its functions borrow from it.
struct AclSelection {
  struct Resource {
    ResourceType type = ResourceType::kUnknown;
    PatternType pattern = PatternType::kLiteral;
    std::string name = {};
  };

  std::vector<std::string> principals = {};
  std::vector<std::string> hosts = {};
  std::vector<Resource> resources = {};
  std::vector<AclOperation> operations = {};
  bool producer = false;
  bool consumer = false;
  AclPermission permission = AclPermission::kAny;
  bool covering = false;  // a resource's name also selects the prefixes and wildcards that cover it

  /// The ACLs to create, sorted. They allow access from any host unless the selection says otherwise. Fails if a
  /// resource or a right would have no effect.
  Outcome<std::vector<Acl>> to_acls() const;
  /// The filters to list or delete with. Whatever the selection leaves out matches everything.
  Outcome<std::vector<AclFilter>> to_filters() const;
};

/// Accepts DescribeConfigs, DESCRIBE_CONFIGS and describe-configs alike.
Outcome<AclOperation> parse_acl_operation(std::string_view text);

/// Why an ACL is valid but probably never applies. Empty if nothing suggests that.
std::string acl_doubt(const Acl& acl);

}  // namespace braid::broker
