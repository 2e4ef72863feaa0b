#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/outcome.h"
#include "broker/security/sasl/scram_credential.h"

namespace braid::broker {

struct BootstrapUser {
  std::string name;
  ScramMechanism mechanism;
  ScramCredential credential;
};

/// Parses `sasl.scram.bootstrap.users`: comma-separated items in the syntax of `kafka-storage.sh --add-scram`, such as
/// `SCRAM-SHA-512=[name=admin,password="secret"]`. A problem never quotes the text.
Outcome<std::vector<BootstrapUser>> parse_bootstrap_users(std::string_view text);

}  // namespace braid::broker
