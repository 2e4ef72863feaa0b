#pragma once

#include <cstddef>
#include <span>
#include <string>

#include "tools/bench/compare/launch.h"

namespace braid::bench {

/// The listeners of a Kafka node, which is both a broker and a controller.
struct KafkaNode {
  Address clients = {};
  Address controller = {};
};

/// How every benchmark configures and starts Apache Kafka: this is the plan for `nodes[index]`, whose id is index + 1.
/// Fails if `home` is not an installation, or if Java cannot be found.
Outcome<Launch> plan_kafka(const std::string& home, std::span<const KafkaNode> nodes, std::size_t index);

}  // namespace braid::bench
