#include "broker/directories/placement/copy_opening.h"

#include "broker/directories/placement/copy_rules.h"
#include "broker/directories/placement/remote_continuation.h"
#include "broker/partition/hosted_store.h"
#include "storage/errors.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {
namespace {

/// An unfinished copy is served only after a restore or a loss, and its records are its own from then on.
protocol::Result<void> clear_unfinished_mark(HostedStore& store, storage::PartitionId stored) {
  const CopyExtent copy = CopyExtent::of(store.log().view(stored));
  if (!copy.is_unfinished) return protocol::ok();
  store.tell_writer_soon();
  store.log().keep_state(stored, copy.start, {});
  const protocol::Result<storage::LogPosition> persisted = store.parts().relocation->layout().persist_state(stored);
  // A full disk must not keep the partition offline. The next checkpoint then stores the change.
  if (persisted.has_value() || persisted.error() == make_error_code(storage::StorageErrc::disk_full))
    return protocol::ok();
  store.log().keep_state(stored, copy.start, kUnfinishedCopyState);  // so that the next attempt finds it
  return persisted.error();
}

}  // namespace

protocol::Result<void> prepare_to_serve(HostedStore& store, storage::PartitionId stored, const TopicImage& topic,
                                        std::int32_t index, bool is_clustered) {
  TRY_DO(clear_unfinished_mark(store, stored));
  return is_clustered ? protocol::ok() : continue_remote_log(store, stored, topic, index);
}

}  // namespace braid::broker
