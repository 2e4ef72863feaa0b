#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "broker/security/acl/acl_set.h"

namespace braid::broker {

/// What a client can learn about how it is authorized. Kafka reveals neither of the last two settings once they are
/// set.
struct AccessPolicy {
  std::optional<std::string> caller = {};  // its principal; none if a certificate or a token decides it
  std::string host = {};
  std::optional<std::set<std::string>> super_users = {};
  std::optional<bool> is_open_without_acl = {};  // allow.everyone.if.no.acl.found
};

struct AccessWarning {
  std::string message = {};
  bool locks_out = false;  // the change needs --execute
};

/// The consequences that are easy to overlook when a caller who may alter the cluster turns the ACLs `before` into
/// `after` by creating or deleting `changed`. It is a pure function.
std::vector<AccessWarning> access_warnings(const AclSet& before, const AclSet& after, std::span<const Acl> changed,
                                           const AccessPolicy& policy);

}  // namespace braid::broker
