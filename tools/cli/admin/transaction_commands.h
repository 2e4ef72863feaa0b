#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/cli/admin/change_plan.h"
#include "tools/cli/client/reset_offsets.h"

namespace braid::broker {

struct TransactionCommandOptions {
  std::string id;
  bool only_open = false;
  std::vector<ResetOffsetsOptions::Topic> topics;  // empty: all
  std::optional<std::int64_t> start_offset;
  bool force = false;
  ChangeMode mode = ChangeMode::kDryRun;
};

Outcome<> run_transaction_list(ClientSession& session, const TransactionCommandOptions& options);
Outcome<> run_transaction_describe(ClientSession& session, const TransactionCommandOptions& options);
/// Lists the transactions that are open in a partition although no coordinator will end them there.
Outcome<> run_transaction_find_hanging(ClientSession& session, const TransactionCommandOptions& options);
/// Aborts the transaction of `id` through its coordinator, or else a hanging one in the only partition of `topics`.
Outcome<> run_transaction_abort(ClientSession& session, const TransactionCommandOptions& options);

}  // namespace braid::broker
