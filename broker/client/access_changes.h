#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/client/access.h"
#include "broker/client/cluster.h"
#include "broker/security/sasl/scram_credential.h"

namespace braid::client {

// Changes a cluster's ACLs, client quotas and SCRAM users. Each function retries as changes.h describes.

/// Returns the result of each ACL, in order. Creating one that exists is no error.
std::vector<Outcome<>> create_acls(Cluster& cluster, std::span<const AclBinding> acls, double timeout_seconds);
/// Deletes exactly these ACLs, and returns the result of each, in order. One that is already gone is no error.
std::vector<Outcome<>> delete_acls(Cluster& cluster, std::span<const AclBinding> acls, double timeout_seconds);

/// New limits by key. None removes a limit.
using QuotaEdits = std::map<std::string, std::optional<double>>;
/// Applies all edits or none.
Outcome<> alter_quotas(Cluster& cluster, const QuotaOwner& owner, const QuotaEdits& edits, bool validate_only,
                       const Deadline& deadline);

/// Creates or replaces one credential. Only a salted hash of the password is sent.
Outcome<> set_scram_credential(Cluster& cluster, const ScramUser& user, std::string_view password,
                               const Deadline& deadline);
Outcome<> delete_scram_credential(Cluster& cluster, const ScramUser& user, const Deadline& deadline);

}  // namespace braid::client
