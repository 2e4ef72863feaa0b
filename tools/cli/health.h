#pragma once

#include <string>

namespace CLI {
class App;
}

namespace braid::broker {

struct HealthOptions {
  std::string address = "127.0.0.1:9404";
  int timeout_ms = 3000;
  std::string format = "text";
};

/// Adds `braid health`. Parsing fills in `options`, which must outlive `app`.
CLI::App* add_health_command(CLI::App& app, HealthOptions& options);

/// Queries a running broker's /readyz, prints the result and returns the exit code.
int health(const HealthOptions& options);

}  // namespace braid::broker
