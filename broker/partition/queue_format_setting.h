#pragma once

#include "broker/config/resource_key.h"
#include "storage/consumequeue/format_choice.h"

namespace braid::broker {

/// The consumequeue.format in force for a topic with these configs.
storage::QueueSetting derive_queue_setting(const OwnConfigs& own, const Config& broker);

}  // namespace braid::broker
