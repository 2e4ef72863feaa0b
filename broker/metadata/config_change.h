#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/metadata/config_resource.h"

namespace braid::broker {

/// What is done to a key, by Kafka's numbers; a client may send others.
enum class ConfigOperation : std::int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

struct ConfigChange {
  std::string_view key;
  ConfigOperation operation = ConfigOperation::kSet;
  std::optional<std::string_view> value;
};

/// What is to become of one resource's configuration. Borrows from the request.
struct ConfigWish {
  ConfigResource type = ConfigResource::kTopic;
  std::string_view name;
  std::vector<ConfigChange> changes;
  bool replaces = false;  // what the resource has and `changes` do not name goes
};

/// A resource's own configuration after a change, or why it may not be changed.
struct ChangedConfigs {
  OwnConfigs configs;
  ApiError objection;
};

/// `own` as the wish has it: all of it, or an objection. Values are trimmed, and valid together. Appending to a key
/// that the resource does not have begins with what is in force. INVALID_REQUEST for a key twice, a value that is
/// missing, an unknown operation; else as configs_objection().
ChangedConfigs changed_configs(const ConfigWish& wish, const OwnConfigs& own, const Config& broker);

}  // namespace braid::broker
