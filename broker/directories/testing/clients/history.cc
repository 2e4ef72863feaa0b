#include "broker/directories/testing/clients/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "broker/directories/testing/machine/journal.h"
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

std::map<std::uint64_t, NamedPartition> labels_in(std::string_view content) {
  constexpr std::string_view kPrefix = "batch of ";
  constexpr std::size_t kLabelBytesMax = 32;
  std::map<std::uint64_t, NamedPartition> found;
  for (std::size_t at = content.find(kPrefix); at != std::string_view::npos; at = content.find(kPrefix, at + 1)) {
    const std::string_view text = content.substr(at, kLabelBytesMax);
    const std::size_t dash = text.find('-');
    const std::size_t hash = text.find('#');
    if (hash == std::string_view::npos || dash > hash) continue;
    NamedPartition partition{std::string(text.substr(kPrefix.size(), dash - kPrefix.size()))};
    std::uint64_t serial = 0;
    std::from_chars(text.data() + dash + 1, text.data() + hash, partition.index);
    std::from_chars(text.data() + hash + 1, text.data() + text.size(), serial);
    // A label may be partly overwritten.
    if (!found.contains(serial) && text.starts_with(batch_label(partition, serial))) found.emplace(serial, partition);
  }
  return found;
}

std::string key_of_serial(std::uint64_t serial) { return fmt::format("key-{}", serial % 23); }

bool History::has_segment_ms_within(std::int64_t segment_ms) const {
  return std::ranges::any_of(policies_, [&](const auto& each) { return each.second.segment_ms <= segment_ms; });
}

void History::refused() {
  ++refusals_;
  tally_event("refused writes");
}

void History::acknowledged(const NamedPartition& partition, std::uint64_t serial, AcknowledgedBatch batch) {
  Promises& promises = partitions_[partition];
  // The response to a retry may come after the batch was deleted.
  if (batch.offset >= promises.deleted_below) promises.batches.emplace(serial, std::move(batch));
}

void History::deleted(const NamedPartition& partition, std::int64_t below) {
  Promises& promises = partitions_[partition];
  promises.deleted_below = std::max(promises.deleted_below, below);
  std::erase_if(promises.batches, [&](const auto& each) { return each.second.offset < below; });
}

void History::deleted(const std::string& topic) {
  std::erase_if(partitions_, [&](const auto& each) { return each.first.topic == topic; });
}

void History::lost(const NamedPartition& partition, Loss loss) {
  partitions_[partition].losses.push_back(loss);
  partitions_[partition].deleted_below = 0;
  last_loss_at_ = loss.end;
  serial_at_last_loss_ = serial_;
}

void History::metadata_restored(protocol::Instant at) {
  last_loss_at_ = metadata_restored_at_ = at;
  serial_at_last_loss_ = serial_;
}

void History::saw_start(const NamedPartition& partition, std::int64_t start) {
  const Promises& promises = partitions_[partition];
  const std::int64_t until_ms = calendar_.may_expire_until_ms(policy(partition.topic).retention_ms);
  for (const auto& [serial, batch] : promises.batches)
    // After a loss, other batches may have taken these offsets.
    if (batch.offset < start && batch.timestamp_ms > until_ms && batch.sent_at > last_loss_at_)
      return report_violation("nothing expires early", fmt::format("{} by {} ms", batch_label(partition, serial),
                                                                   batch.timestamp_ms - until_ms));
}

bool History::may_be_cleaned(const NamedPartition& partition, std::uint64_t serial,
                             const ServedPartition& served) const {
  const Promises& promises = partitions_.at(partition);
  const AcknowledgedBatch& batch = promises.batches.at(serial);
  const TopicPolicy& topic = policy(partition.topic);
  if (topic.compacts) {
    if (batch.transaction != nullptr &&
        (batch.transaction->committed != true || may_end_otherwise(*batch.transaction, promises)))
      return true;
    const std::string key = key_of_serial(serial);
    return std::ranges::any_of(served.batches, [&](const auto& each) {
      return each.second.offset > batch.offset && !each.second.is_aborted && key_of_serial(each.first) == key;
    });
  }
  if (batch.offset >= served.start) return false;
  if (topic.retention_bytes >= 0) return served.bytes >= topic.retention_bytes;
  return topic.retention_ms >= 0 && batch.timestamp_ms <= calendar_.may_expire_until_ms(topic.retention_ms);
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

void History::audit(const NamedPartition& partition, const ServedPartition& served, const Evidence& evidence) {
  Promises& promises = partitions_[partition];
  for (auto& [serial, batch] : promises.batches) {
    const auto found = served.batches.find(serial);
    if (found == served.batches.end()) {
      if (may_be_cleaned(partition, serial, served)) {
        tally_event(policy(partition.topic).compacts ? "batches found compacted" : "batches found expired");
      } else {
        audit_missing(partition, promises, serial, evidence);
      }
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
  std::erase_if(promises.batches, [&](const auto& each) { return !served.batches.contains(each.first); });
  promises.losses.clear();
}

}  // namespace braid::broker
