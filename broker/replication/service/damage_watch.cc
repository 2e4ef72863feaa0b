#include "broker/replication/service/damage_watch.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/logging/log.h"
#include "broker/partition/read/partition_reads.h"
#include "broker/replication/service/limits.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "protocol/records/record_batch.h"
#include "storage/errors.h"

namespace braid::broker {

void DamageWatch::observe(storage::RelocatingStore& store, bool recovery_found_damage) {
  verifies_all_ = verifies_all_ || recovery_found_damage;
  store.observe_corrupt_reads([this, &store](storage::PartitionId partition, storage::Offset offset) {
    post_to(lane_.loop(), [this, &store, partition, offset] {
      if (store.progress().failed || !store.layout().contains(partition)) return;
      const storage::PartitionView view = store.view(partition);
      found({view.topic, view.queue.value}, offset);
    });
  });
}

void DamageWatch::start(std::vector<ReplicaKey> replicas, Report report) {
  report_ = std::move(report);
  for (const auto& [key, offset] : std::exchange(unreported_, {})) report_(key, offset);
  if (verifies_all_) spawn(lane_.loop(), verify_all(std::move(replicas)));
}

void DamageWatch::found(const ReplicaKey& key, storage::Offset offset) {
  if (report_) return report_(key, offset);
  storage::Offset& lowest = unreported_.try_emplace(key, offset).first->second;
  lowest = std::min(lowest, offset);
}

boost::asio::awaitable<void> DamageWatch::verify_all(std::vector<ReplicaKey> replicas) {
  protocol::Instant log_at = lane_.clock().now();
  for (std::size_t done = 0; done < replicas.size(); ++done) {
    if (lane_.clock().now() >= log_at) {
      log(LogLevel::kInfo, "replication", "recovery found damage; reading all replicas to locate it",
          {{"done", std::to_string(done)}, {"replicas", std::to_string(replicas.size())}});
      log_at = lane_.clock().now() + kVerifyProgressInterval;
    }
    co_await verify(replicas[done]);
  }
  log(LogLevel::kInfo, "replication", "finished reading all replicas");
}

/// Reads up to the first corrupt batch, which the store reports. What is appended meanwhile needs no check.
boost::asio::awaitable<void> DamageWatch::verify(ReplicaKey key) {
  storage::Offset next{0};
  storage::Offset end{INT64_MAX};
  for (int retries = 0; retries < kVerifyRetriesMax;) {
    const Partition* const partition = registry_.find(key.topic, key.index);
    if (partition == nullptr) co_return;
    next = std::max(next, partition->view().start);
    end = std::min(end, partition->view().end);
    if (next >= end) co_return;
    const storage::ReadRequest request{next, end, kVerifyReadBytes};
    const auto read = co_await read_batches(*partition, request);
    if (read.has_value() && !read->batches.empty()) {
      next = storage::Offset{protocol::RecordBatch(read->batches.back()).next_offset()};
    } else if (read.has_value() || read.error() == make_error_code(storage::StorageErrc::corrupt)) {
      co_return;
    } else {  // its index is being rebuilt, or the cleaner has moved the records
      ++retries;
      co_await delay(kVerifyRetryDelay);
    }
  }
  if (const Partition* const partition = registry_.find(key.topic, key.index))
    log(LogLevel::kWarning, "replication", "cannot check a replica for damage",
        {{"topic", partition->topic().name}, {"partition", std::to_string(key.index)}});
}

}  // namespace braid::broker
