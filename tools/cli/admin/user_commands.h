#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/security/sasl/scram_credential.h"
#include "tools/cli/admin/change_plan.h"

namespace braid::broker {

struct UserCommandOptions {
  std::vector<std::string> users;          // exactly one to create or set
  std::set<ScramMechanism> mechanisms;     // empty: those that the user has, or all for a new user
  std::optional<std::int32_t> iterations;  // none: as before, or the minimum for a new credential
  std::string password_file;
  ChangeMode mode = ChangeMode::kUnlessLockingOut;
  bool if_not_exists = false;
  bool if_exists = false;
};

Outcome<> run_user_list(ClientSession& session, const UserCommandOptions& options);
/// Fails if the user exists.
Outcome<> run_user_create(ClientSession& session, const UserCommandOptions& options);
/// Replaces the password, or creates the user.
Outcome<> run_user_set(ClientSession& session, const UserCommandOptions& options);
Outcome<> run_user_delete(ClientSession& session, const UserCommandOptions& options);

}  // namespace braid::broker
