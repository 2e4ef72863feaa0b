#include "broker/directories/producer_expiry.h"

#include <malloc.h>

#include <utility>

#include "broker/metadata/partition_walk.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {

void ProducerExpiry::passed() { spawn(lane_.loop(), prune_all()); }

boost::asio::awaitable<void> ProducerExpiry::prune_all() {
  const auto prune = [this](Partition& partition) {
    if (!partition.producers().empty())
      partition.store().producer_keeper().prune(partition, partition.view().start, lane_.ages());
  };
  auto walking = walk_partitions(registry_, metadata_.image(), prune);
  co_await std::move(walking);
  // glibc keeps small freed objects, such as expired producers and transactional ids, until it is asked to return them.
  ::malloc_trim(0);
  start();
}

}  // namespace braid::broker
