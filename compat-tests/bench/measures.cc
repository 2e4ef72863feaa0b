#include "compat-tests/bench/measures.h"

namespace braid::bench {

std::vector<std::string> Bench::broker_command() const {
  return {broker,       "serve",
          "--override", "listeners=PLAINTEXT://127.0.0.1:0",
          "--override", "log.dirs=" + workspace.path() + "/data",
          "--override", "http.listener="};
}

Costs costs_between(const ProcessStatistics& before, const ProcessStatistics& after, double requests, double bytes) {
  constexpr double kMicroseconds = 1e6;
  constexpr double kGB = 1e9;
  const double cpu_seconds = after.cpu_seconds - before.cpu_seconds;
  Costs costs{{"CPU us a request", cpu_seconds * kMicroseconds / requests}};
  if (bytes > 0) costs.emplace_back("CPU s/GB", cpu_seconds * kGB / bytes);
  costs.emplace_back("switches a request", static_cast<double>(after.switches - before.switches) / requests);
  if (bytes > 0)
    costs.emplace_back("bytes written a byte", static_cast<double>(after.written_bytes - before.written_bytes) / bytes);
  costs.emplace_back("MiB RSS at most", static_cast<double>(after.resident_bytes_max) / kMiB);
  costs.emplace_back("files", static_cast<double>(after.descriptors));
  return costs;
}

}  // namespace braid::bench
