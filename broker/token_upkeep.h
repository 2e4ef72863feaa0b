#pragma once

#include "broker/api/node.h"

namespace braid::broker {

/// Starts the background work for delegation tokens: the controller removes expired ones, and each broker of a cluster
/// warns while the live brokers' secret keys differ. It runs on the lane until the lane stops.
void start_token_upkeep(Node& node);

}  // namespace braid::broker
