#include "broker/tiering/service/spanning_markers.h"

#include <algorithm>
#include <string>
#include <vector>

#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/mirror_state.h"
#include "broker/partition/remote/remote_state.h"
#include "protocol/records/control_batch.h"

namespace braid::broker {

// The transactions had ended before the upload. One that is open in this log, with records below the remote end, has
// therefore lost its marker. A log that begins at the remote end does not know the producer unless it has the marker.
bool write_spanning_markers(Partition& partition, protocol::WallTime now) {
  const RemotePartition* const remote = partition.remote();
  const MirrorState* const mirror = partition.settings().mirror.get();
  if (remote == nullptr || remote->spanning.empty()) return true;
  if (mirror != nullptr && mirror->is_read_only()) return true;  // it copies the markers from its source again
  const std::vector<ProducerTable::Listed> producers = partition.producers().list();
  for (const SpanningTransaction& each : remote->spanning) {
    const auto known =
        std::ranges::find(producers, protocol::ProducerId{each.producer_id}, &ProducerTable::Listed::producer);
    const bool is_known = known != producers.end();
    const bool is_mirrored = mirror != nullptr && mirror->is_from_source(partition.place().index, each.first.value);
    const bool lacks_marker = is_known ? known->transaction_first && *known->transaction_first < remote->end
                                       : partition.view().start >= remote->end && !is_mirrored;
    if (!lacks_marker) continue;
    const protocol::EndTxnMarker marker{
        each.is_committed ? protocol::ControlType::kCommit : protocol::ControlType::kAbort, each.producer_id,
        is_known ? std::max(known->epoch, each.producer_epoch) : each.producer_epoch,
        is_known ? std::max(known->coordinator_epoch, 0) : 0};
    const protocol::Bytes batch = protocol::build_end_txn_batch(marker, now);
    if (partition.store().append_internal(partition, batch, now, storage::Purpose::kEssential).has_error())
      return false;
    log(LogLevel::kWarning, "tiering",
        "wrote a transaction marker that the remote log records and the local log lacked",
        {{"topic", partition.topic().name},
         {"partition", std::to_string(partition.place().index)},
         {"producer_id", std::to_string(each.producer_id)},
         {"outcome", each.is_committed ? "commit" : "abort"}});
  }
  return true;
}

}  // namespace braid::broker
