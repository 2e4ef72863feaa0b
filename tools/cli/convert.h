#pragma once

#include <cstdint>
#include <string>

namespace CLI {
class App;
}

namespace braid::broker {

struct ConvertOptions {
  std::string from;
  std::string to;
  std::string layout;
  std::int64_t commit_log_file_bytes = std::int64_t{1} << 30;
  std::string format = "text";
};

/// Adds `braid convert`. Parsing fills in `options`, which must outlive `app`.
CLI::App* add_convert_command(CLI::App& app, ConvertOptions& options);

/// Copies a data directory into the other layout, prints the result and returns the exit code.
int convert(const ConvertOptions& options);

}  // namespace braid::broker
