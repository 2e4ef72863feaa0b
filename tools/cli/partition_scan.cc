#include "tools/cli/partition_scan.h"

#include <cstddef>
#include <string>

namespace braid::broker {

void scan_stored_partition(std::string_view topic, const storage::ReadablePartition& partition,
                           storage::InspectOutput& out,
                           const std::function<protocol::Result<void>(const protocol::RecordBatch&)>& visit) {
  constexpr std::size_t kReadBytes = 1 << 20;
  storage::Offset next = partition.offsets.begin;
  const auto place = [&] {
    return std::string(topic) + "-" + std::to_string(partition.queue.value) + " at offset " +
           std::to_string(next.value);
  };
  const auto report = [&](const boost::system::error_code& error) {
    if (error) out.finding({.what = std::string("cannot read ").append(place()).append(": ").append(error.message())});
  };
  while (next < partition.offsets.end && !out.enough()) {
    const auto read = partition.read({next, partition.offsets.end, kReadBytes});
    if (read.has_error() || read->batches.empty()) return report(read.error());
    for (const protocol::ByteView bytes : read->batches) {
      const protocol::RecordBatch batch(bytes);
      report(visit(batch).error());
      next = storage::Offset{batch.next_offset()};
    }
    out.progress(place());
  }
}

}  // namespace braid::broker
