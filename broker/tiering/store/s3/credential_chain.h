#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "broker/tiering/store/s3/settings.h"
#include "broker/transport/http_caller.h"

namespace braid::broker {

/// Asks the first source that applies, and reads its files again. If that source fails, later ones are not tried,
/// because they would give another identity. A failure is retriable if a server is unreachable or overloaded.
Outcome<AwsCredentials> find_aws_credentials(const AwsCredentialSettings& settings, HttpCaller& http,
                                             std::chrono::milliseconds timeout);

/// The properties in one section of a profile file, with their names in lower case. In the config file, a section is
/// called `[profile NAME]`.
S3Fields parse_aws_profile(std::string_view text, std::string_view name, bool is_config_file);

}  // namespace braid::broker
