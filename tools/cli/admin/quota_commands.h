#pragma once

#include "broker/client/access_changes.h"
#include "tools/cli/admin/change_plan.h"

namespace braid::broker {

struct QuotaCommandOptions {
  client::QuotaOwner owner;
  client::QuotaEdits edits;  // empty: delete all quotas of the owner
  ChangeMode mode = ChangeMode::kUnlessLockingOut;
  bool if_exists = false;
};

/// Lists the quotas whose owner has all parts of the given one.
Outcome<> run_quota_list(ClientSession& session, const QuotaCommandOptions& options);
/// `braid quota set` and `braid quota delete`.
Outcome<> run_quota_change(ClientSession& session, const QuotaCommandOptions& options);

}  // namespace braid::broker
