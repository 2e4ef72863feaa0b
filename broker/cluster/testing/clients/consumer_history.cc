#include "broker/cluster/testing/clients/consumer_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {

void ConsumerHistory::committed(const std::string& group, const NamedPartition& partition, std::int64_t offset) {
  std::int64_t& highest = committed_offsets_[{group, partition}];
  highest = std::max(highest, offset);
}

std::int64_t ConsumerHistory::fetch_checked_offset(CoordinatorClient& group, const NamedPartition& partition) {
  const std::int64_t promised = committed_offsets_[{group.key(), partition}];
  const std::int64_t offset = group.fetch_offset(partition);
  if (offset < promised)
    report_violation("a committed offset does not go back",
                     fmt::format("{} has {} for {}, not {}", group.key(), offset, partition.text(), promised));
  committed(group.key(), partition, offset);
  return offset;
}

void ConsumerHistory::received(const NamedPartition& partition, const ServedPartition& batches) {
  for (const auto& [serial, batch] : batches.batches) {
    if (batch.is_aborted) continue;
    tally_event("batches consumed");
    if (received_serials_[partition].try_emplace(batch.offset, serial).first->second != serial)
      report_violation("an offset has one record", batch_label(partition, serial));
  }
}

void ConsumerHistory::audit_reads(const NamedPartition& partition, const ServedPartition& served) const {
  if (!received_serials_.contains(partition)) return;
  for (const auto& [offset, serial] : received_serials_.at(partition)) {
    if (offset < served.start) continue;
    const auto found = served.batches.find(serial);
    if (found == served.batches.end() || found->second.offset != offset)
      return report_violation("a record that was read stays", batch_label(partition, serial));
    if (found->second.is_aborted) return report_violation("no aborted record is read", batch_label(partition, serial));
  }
}

void ConsumerHistory::copied(std::uint64_t serial, const NamedPartition& source, std::int64_t offset) {
  source_offsets_[source][serial] = offset;
}

void ConsumerHistory::audit_copies(const NamedPartition& source, std::int64_t end, const ServedTopic& copies) const {
  if (!source_offsets_.contains(source)) return;
  const std::map<std::uint64_t, std::int64_t>& sources = source_offsets_.at(source);
  std::set<std::int64_t> copied_offsets;
  for (const auto& [index, partition] : copies) {
    for (const auto& [serial, batch] : partition.batches) {
      if (batch.is_aborted || !sources.contains(serial)) continue;
      if (const std::int64_t offset = sources.at(serial); offset >= end || !copied_offsets.insert(offset).second)
        return report_violation("a record is copied once", fmt::format("offset {} of {}", offset, source.text()));
    }
  }
  if (std::ssize(copied_offsets) != end)
    report_violation("every record below the committed offset is copied",
                     fmt::format("{} of {} in {}", copied_offsets.size(), end, source.text()));
  count_event("copies audited", source.text(), copied_offsets.size());
}

}  // namespace braid::broker
