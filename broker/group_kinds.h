#pragma once

#include <array>

#include "broker/coordinator/groups/live_consumer_group.h"
#include "broker/coordinator/streams/streams_group.h"
#include "broker/share/members/share_group.h"

namespace braid::broker {

/// The kinds of group that this broker coordinates, besides classic groups.
inline constexpr std::array kGroupKinds = {
    &kConsumerGroupKind,
    &kShareGroupKind,
    &kStreamsGroupKind,
};

}  // namespace braid::broker
