#include "broker/partition/producer_expiry.h"

#include <malloc.h>

namespace braid::broker {

void ProducerExpiry::passed() {
  const protocol::WallTime now = shard_.age_now();
  for (Partition* const partition : shard_.partitions())
    if (!partition->producers().empty()) shard_.producer_keeper().prune(*partition, shard_.view(*partition).start, now);
  // glibc keeps small freed objects, such as expired producers and transactional ids, until it is asked to return them.
  ::malloc_trim(0);
  start();
}

}  // namespace braid::broker
