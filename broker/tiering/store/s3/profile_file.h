#pragma once

#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "broker/tiering/store/s3/signature.h"

namespace braid::broker {

/// AWS's shared files. Either may be missing.
struct AwsProfileFiles {
  std::string credentials_path = {};
  std::string config_path = {};
};

/// Reads a profile from both files, together with the `[services NAME]` section that it names. It is empty if there is
/// no such profile.
Outcome<S3Fields> load_aws_profile(const AwsProfileFiles& files, std::string_view name);

/// The properties in one section of a profile file, with their names in lower case. In the config file, a section is
/// called `[profile NAME]`. A property that is indented below `s3 =` gets a name such as `s3.endpoint_url`.
S3Fields parse_aws_profile(std::string_view text, std::string_view name, bool is_config_file);

}  // namespace braid::broker
