#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/client/producer.h"
#include "tools/cli/client/schedule_topics.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

struct ProduceOptions {
  client::ProducerOptions producer;
  std::optional<std::string> key;
  std::optional<std::string> key_separator;
  std::optional<std::string> null_marker;
  bool raw = false;
  DueOptions due;

  // The lines are the JSON objects that `consume` prints.
  bool json_input = false;
  bool keeps_partitions = true;
  bool keeps_timestamps = true;
};

/// Resolves \t, \r, \n, \0, \0OO, \\, \xHH and \uHHHH in a separator. Any other backslash stands for itself.
std::string unescape_separator(std::string_view text);

/// `braid topic produce`: one record per line of standard input. Records are sent as soon as the input pauses.
Outcome<> run_topic_produce(ClientSession& session, const ProduceOptions& options);

}  // namespace braid::broker
