#pragma once

#include <string>
#include <vector>

#include "tools/cli/client/session.h"

namespace braid::broker {

struct MirrorOptions {
  std::vector<std::string> topics;  // empty: all
  bool force = false;
};

Outcome<> run_mirror_status(ClientSession& session, const MirrorOptions& options);
Outcome<> run_mirror_promote(ClientSession& session, const MirrorOptions& options);

}  // namespace braid::broker
