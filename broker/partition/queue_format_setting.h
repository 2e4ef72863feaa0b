#pragma once

#include "broker/config/resource_key.h"
#include "storage/consumequeue/queue_name.h"

namespace braid::broker {

/// The consumequeue.format in force for a topic with these configs.
storage::QueueFormat derive_queue_format(const OwnConfigs& own, const Config& broker);

}  // namespace braid::broker
