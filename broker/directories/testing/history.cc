#include "broker/directories/testing/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "broker/directories/testing/journal.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {

std::string batch_label(const NamedPartition& partition, std::uint64_t serial) {
  return fmt::format("batch of {} #{};", partition.text(), serial);
}

std::optional<std::uint64_t> serial_in(protocol::ByteView batch, const NamedPartition& partition) {
  const std::string_view text(reinterpret_cast<const char*>(batch.data()), batch.size());
  const std::string prefix = "batch of " + partition.text() + " #";
  const std::size_t at = text.find(prefix);
  if (at == std::string_view::npos || !protocol::RecordBatch(batch).crc_matches()) return std::nullopt;
  std::uint64_t serial = 0;
  std::from_chars(text.data() + at + prefix.size(), text.data() + text.size(), serial);
  return serial;
}

void History::acknowledged(const NamedPartition& partition, std::uint64_t serial, AcknowledgedBatch batch) {
  partitions_[partition].batches.emplace(serial, std::move(batch));
}

void History::deleted(const NamedPartition& partition, std::int64_t below) {
  std::erase_if(partitions_[partition].batches, [&](const auto& each) { return each.second.offset < below; });
}

void History::deleted(const std::string& topic) {
  std::erase_if(partitions_, [&](const auto& each) { return each.first.topic == topic; });
}

void History::lost(const NamedPartition& partition, Loss loss) {
  partitions_[partition].losses.push_back(loss);
  last_loss_at_ = loss.end;
}

/// A transaction whose marker is lost is aborted, unless it cannot be told from its producer's next one.
bool History::may_end_otherwise(const SeenTransaction& transaction, const Promises& promises) const {
  if (transaction.begun_at < metadata_restored_at_) return true;
  if (transaction.has_own_epoch && transaction.committed == false) return false;
  return std::ranges::any_of(promises.losses, [&](const Loss& loss) { return transaction.begun_at < loss.end; });
}

void History::audit_missing(const NamedPartition& partition, const Promises& promises, std::uint64_t serial,
                            const Evidence& evidence) const {
  const AcknowledgedBatch& batch = promises.batches.at(serial);
  const std::string detail = fmt::format("{} at offset {}", batch_label(partition, serial), batch.offset);
  const auto loss = std::ranges::find_if(promises.losses, [&](const Loss& each) {
    return batch.acknowledged_at >= each.begin && batch.sent_at < each.end;
  });
  if (loss != promises.losses.end()) {
    if (loss->must_be_reported && !evidence.is_reported_lost(partition))
      report_violation("a lost record is reported", detail);
  } else if (evidence.is_set_aside(partition, serial)) {
    count_event("batches found set aside", detail);
  } else if (batch.sent_at > last_loss_at_) {
    report_violation("an acknowledged record is stored", detail);
  } else {
    report_violation("a record that outlasts a loss is served or set aside", detail);
  }
}

void History::audit(const NamedPartition& partition, const ServedBatches& served, const Evidence& evidence) {
  Promises& promises = partitions_[partition];
  for (auto& [serial, batch] : promises.batches) {
    const auto found = served.find(serial);
    if (found == served.end()) {
      audit_missing(partition, promises, serial, evidence);
      continue;
    }
    const std::string detail = fmt::format("{} at offset {}", batch_label(partition, serial), batch.offset);
    if (found->second.offset != batch.offset) report_violation("a record keeps its offset", detail);
    if (batch.transaction == nullptr) continue;
    const bool is_committed = !found->second.is_aborted;
    if (batch.transaction->committed.value_or(is_committed) != is_committed &&
        !may_end_otherwise(*batch.transaction, promises))
      report_violation(is_committed ? "an aborted transaction stays aborted" : "a committed transaction is not aborted",
                       detail);
    batch.transaction = std::make_shared<SeenTransaction>(
        SeenTransaction{batch.transaction->begun_at, is_committed, batch.transaction->has_own_epoch});
  }
  std::erase_if(promises.batches, [&](const auto& each) { return !served.contains(each.first); });
  promises.losses.clear();
}

}  // namespace braid::broker
