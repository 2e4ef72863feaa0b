#pragma once

#include <optional>
#include <string>

#include "tools/cli/client/session.h"

namespace CLI {
class App;
}

namespace braid::broker {

struct HealthOptions {
  std::optional<std::string> address = {};  // of the HTTP listener
  SessionOptions kafka = {};                // only its servers and its command_config are used
  double wait_seconds = 0;                  // 0: check once
  bool safe_to_restart = false;             // checks that instead of readiness
  int timeout_ms = 3000;
  std::string format = "text";
};

/// Adds `braid health`. Parsing fills in `options`, which must outlive `app`.
CLI::App* add_health_command(CLI::App& app, HealthOptions& options);

/// Queries a broker's /readyz, or requests metadata from each bootstrap server. Prints the result and returns the exit
/// code.
int health(const HealthOptions& options);

}  // namespace braid::broker
