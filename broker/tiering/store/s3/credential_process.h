#pragma once

#include <chrono>
#include <functional>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "broker/tiering/store/s3/signature.h"

namespace braid::broker {

/// Runs a profile's `credential_process`, and blocks until it exits. The command is split at spaces outside of quotes,
/// and no shell is involved. The process is killed after the timeout, or once `is_cancelled` returns true. A failure
/// contains neither its arguments nor its output, because both may be secret.
Outcome<AwsCredentials> run_credential_process(std::string_view command, std::chrono::milliseconds timeout,
                                               const std::function<bool()>& is_cancelled);

}  // namespace braid::broker
