#pragma once

#include "tools/cli/admin/acl_selection.h"
#include "tools/cli/admin/change_plan.h"

namespace braid::broker {

struct AclCommandOptions {
  AclSelection selection;
  ChangeMode mode = ChangeMode::kUnlessLockingOut;
  bool if_exists = false;
};

Outcome<> run_acl_list(ClientSession& session, const AclCommandOptions& options);
Outcome<> run_acl_create(ClientSession& session, const AclCommandOptions& options);
/// Deletes the ACLs that it lists, one by one, so none that another client creates meanwhile.
Outcome<> run_acl_delete(ClientSession& session, const AclCommandOptions& options);

}  // namespace braid::broker
