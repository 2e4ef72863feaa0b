#include "broker/partition/producer_expiry.h"

#include <malloc.h>

#include "broker/partition/hosted_store.h"

namespace braid::broker {

void ProducerExpiry::passed() {
  const protocol::WallTime now = lane_.age_now();
  for (Partition* const partition : registry_.partitions())
    if (!partition->producers().empty())
      partition->store().producer_keeper().prune(*partition, partition->view().start, now);
  // glibc keeps small freed objects, such as expired producers and transactional ids, until it is asked to return them.
  ::malloc_trim(0);
  start();
}

}  // namespace braid::broker
