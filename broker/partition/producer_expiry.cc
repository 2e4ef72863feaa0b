#include "broker/partition/producer_expiry.h"

#include <malloc.h>

#include "broker/partition/hosted_store.h"

namespace braid::broker {

void ProducerExpiry::passed() {
  const storage::AgeClock& ages = lane_.ages();
  for (Partition* const partition : registry_.partitions())
    if (!partition->producers().empty())
      partition->store().producer_keeper().prune(*partition, partition->view().start, ages);
  // glibc keeps small freed objects, such as expired producers and transactional ids, until it is asked to return them.
  ::malloc_trim(0);
  start();
}

}  // namespace braid::broker
