#pragma once

#include <boost/json/array.hpp>
#include <string>
#include <vector>

#include "tools/cli/client/mirror_commands.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

struct MirrorCheckOptions {
  bool all = false;
  std::vector<std::string> ignored_kinds;
};

Outcome<> run_mirror_check(ClientSession& session, const MirrorCheckOptions& options);

/// Prints what a promotion would leave behind to standard error, and returns it as JSON. If the clusters cannot be
/// compared, that is the warning.
boost::json::array warn_before_promotion(ClientSession& session, const MirrorOptions& options);

}  // namespace braid::broker
