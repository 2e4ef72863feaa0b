#pragma once

#include <chrono>

#include "broker/runtime/outcome.h"
#include "broker/tiering/store/s3/settings.h"
#include "broker/transport/http_caller.h"

namespace braid::broker {

/// Asks the first source that applies, and reads its files again. If that source fails, later ones are not tried,
/// because they would give another identity. A failure is retriable if a server is unreachable or overloaded.
Outcome<AwsCredentials> find_aws_credentials(const AwsCredentialSettings& settings, HttpCaller& http,
                                             std::chrono::milliseconds timeout, const protocol::Clock& clock);

}  // namespace braid::broker
