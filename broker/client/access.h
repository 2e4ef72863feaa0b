#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/client/connection.h"

namespace braid::client {

// Reads a cluster's ACLs, client quotas and SCRAM users. Each function makes one attempt, and returns all entries or
// fails. The failure has the code UNSUPPORTED_VERSION if the broker lacks the API.

/// The numbers are those of the protocol. The broker may send some that this program does not know.
struct AclBinding {
  std::int8_t resource_type = 0;
  std::int8_t pattern_type = 0;
  std::string resource_name = {};
  std::string principal = {};
  std::string host = {};
  std::int8_t operation = 0;
  std::int8_t permission = 0;
};
/// Fails with SECURITY_DISABLED if the cluster has no authorizer.
Outcome<std::vector<AclBinding>> describe_acls_on(Connection& broker, const Deadline& deadline);

/// Names by entity type. None is the default of the type.
using QuotaOwner = std::map<std::string, std::optional<std::string>>;

struct ClientQuota {
  QuotaOwner entity = {};
  std::string key = {};
  double value = 0;
};
Outcome<std::vector<ClientQuota>> describe_quotas_on(Connection& broker, const Deadline& deadline);

struct ScramUser {
  std::string name = {};
  std::int8_t mechanism = 0;
  std::int32_t iterations = 0;
};
/// Returns one entry for each mechanism of a user.
Outcome<std::vector<ScramUser>> describe_scram_users_on(Connection& broker, const Deadline& deadline);

}  // namespace braid::client
