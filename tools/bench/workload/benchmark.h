#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tools/bench/workload/workload.h"

namespace braid::bench {

/// The options of `braid bench`.
struct BenchOptions {
  std::vector<Address> bootstrap_servers = {};
  std::string command_config = {};      // a client properties file with TLS and SASL settings; empty for plaintext
  NewTopic topic = {.partitions = 16};  // the name is generated
  Workload workload = {};
  Quota quota = {.seconds = 10, .bytes = 2048 * kMiB};
  double warm_up_seconds = 1;
  double timeout_seconds = 60;
  int reads = 1;       // in consume mode, how often the records are read
  bool pause = false;  // in consume mode, wait for a line on standard input before and after each read
};

/// Receives lines of progress for the user.
using Notify = std::function<void(const std::string&)>;

/// Gives the servers the TLS and SASL settings of a client properties file, unless its name is empty.
Outcome<std::vector<Address>> with_security(std::vector<Address> servers, const std::string& command_config,
                                            const Notify& notify);

/// Connects, calls `run` with the topic of the options under a unique name, and deletes the topics that it created.
Outcome<> with_temporary_topics(const BenchOptions& options, const Notify& notify,
                                const std::function<Outcome<>(Admin&, const NewTopic&)>& run);

/// Runs a workload on a new topic, and deletes the topic afterwards, also after a failure or Ctrl-C.
Outcome<WorkloadResult> run_benchmark(const BenchOptions& options, const Notify& notify);

}  // namespace braid::bench
