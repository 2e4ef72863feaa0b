#pragma once

#include <cstdint>
#include <span>

#include "broker/api/audit_rules.h"
#include "broker/api/request.h"
#include "protocol/base/result.h"
#include "protocol/messages/api.h"

namespace braid::broker {

/// Who may send a request. The session enforces the login. The handler enforces the ACL, because only it knows the
/// resources and where the error goes; compat-tests/authorization verifies each handler against this declaration.
struct Access {
  enum class Kind {
    kUndeclared,    // the dispatcher refuses the request
    kBeforeLogin,   // anyone, even before authentication
    kAnyPrincipal,  // any authenticated client
    kAcl,           // requires `operation` on a resource of type `resource`, and possibly more
  };
  Kind kind = Kind::kUndeclared;
  AclOperation operation = AclOperation::kUnknown;
  ResourceType resource = ResourceType::kUnknown;
};

/// Answers a request, or promises to. An error: the bytes are no such request, and its connection must be closed.
using Handler = protocol::Result<Answer> (*)(RequestContext& context);

/// One row of the table from which dispatch and ApiVersions are derived. An API is listed only when all of its versions
/// are complete.
struct ServedApi {
  const protocol::Api* api = nullptr;
  std::int16_t served_min = 0;
  std::int16_t served_max = 0;
  std::int16_t advertised_min = 0;   // may be below served_min where a raised minimum makes clients switch features off
  bool answers_any_version = false;  // the handler is called for unknown versions too
  bool is_pipelined = false;  // a request may start while its connection waits only for responses of the same API
  Access access = {};
  Handler handler = nullptr;
  AuditRule audit;

  bool serves(std::int16_t version) const { return version >= served_min && version <= served_max; }
};

/// All APIs that this broker serves, by rising key. Any thread.
std::span<const ServedApi> served_apis();

/// Braid's own APIs, which are neither advertised nor counted in the request metrics. Any thread.
std::span<const ServedApi> private_apis();

/// Null when `apis` has no such key.
const ServedApi* find_served(std::span<const ServedApi> apis, std::int16_t key);

}  // namespace braid::broker
