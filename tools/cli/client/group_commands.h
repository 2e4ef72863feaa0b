#pragma once

#include <vector>

#include "tools/cli/client/session.h"

namespace braid::broker {

struct ListGroupsOptions {
  bool omits_lag = false;
};
Outcome<> run_group_list(ClientSession& session, const ListGroupsOptions& options);

std::vector<Outcome<>> run_group_describe(ClientSession& session, client::Names groups);

std::vector<Outcome<>> run_group_delete(ClientSession& session, client::Names groups);

}  // namespace braid::broker
