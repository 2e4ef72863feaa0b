#pragma once

#include <optional>
#include <string>

#include "broker/client/producer.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

struct ProduceOptions {
  client::ProducerOptions producer;
  std::optional<std::string> key;
  std::optional<std::string> key_separator;
  std::optional<std::string> null_marker;
};

/// `braid topic produce`: one record per line of standard input. Records are sent as soon as the input pauses.
Outcome<> run_topic_produce(ClientSession& session, const ProduceOptions& options);

}  // namespace braid::broker
