#include "storage/cleaner/compaction/compaction_scan.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "storage/errors.h"

namespace braid::storage {
namespace {

/// For the CommitLog. Steps that double find the far side of the damage, and bisection finds its end.
Result<Offset> find_end_of_damage(StoreAccess& access, const SurveyedPartition& partition, Offset damaged) {
  const auto stop = [](const protocol::RecordBatch& /*batch*/) { return ScanStep::kStop; };
  std::int64_t bad = damaged.value;
  std::int64_t good = partition.spans.empty() ? bad + 1 : std::max(bad + 1, partition.spans.back().end.value);
  while (good - bad > 1) {
    const std::int64_t next = bad + std::min(bad - damaged.value + 1, (good - bad) / 2);
    const Result<void> read = access.scan(partition, Offset{next}, Offset{next + 1}, stop);
    if (read.has_error() && read.error() != make_error_code(StorageErrc::corrupt)) return read.error();
    (read.has_value() ? good : bad) = next;
  }
  return Offset{good};
}

/// Only a topic with `delete` in its cleanup.policy allows the deletion, and adding that must not start retention.
std::string advise_unblocking(const SurveyedPartition& partition, Offset resume) {
  const std::string& topic = partition.topic_name;
  const std::string advice =
      "If no replica or backup has the records, let compaction continue with "
      "`braid topic delete-records " +
      topic + " --partition " + std::to_string(partition.entry.key.queue.value) + " --before-offset " +
      std::to_string(resume.value) + " --execute`, which also deletes the intact records before them";
  const bool has_retention = partition.configured.retention_ms >= 0 || partition.configured.retention_bytes >= 0;
  return advice + (has_retention ? ""
                                 : ". Allow the deletion first with `braid topic alter " + topic +
                                       " --config cleanup.policy=compact,delete --config retention.ms=-1"
                                       " --config retention.bytes=-1`");
}

}  // namespace

Result<std::optional<Offset>> scan_for_compaction(StoreAccess& access, const SurveyedPartition& partition, Offset from,
                                                  Offset end, const StoreAccess::Visitor& visit) {
  bool is_rejected = false;
  const auto follow = [&](const protocol::RecordBatch& batch) {
    from = Offset{batch.next_offset()};
    const Result<ScanStep> step = visit(batch);
    is_rejected = step.has_error();
    return step;
  };
  const Result<void> scanned = access.scan(partition, from, end, follow);
  if (scanned.has_value()) return std::optional<Offset>();
  if (is_rejected || scanned.error() != make_error_code(StorageErrc::corrupt)) return scanned.error();
  if (from >= partition.entry.boundary) return report_blocked_compaction(access, partition, from).error();
  return std::optional(from);
}

Result<void> report_blocked_compaction(StoreAccess& access, const SurveyedPartition& partition, Offset damaged) {
  std::string cause = make_error_code(StorageErrc::corrupt).message();
  if (const std::optional<FilePosition> damage = access.store().find_damage(partition.id, damaged))
    cause += " in " + damage->path + " at position " + std::to_string(damage->position);
  std::optional<Offset> resume = access.store().find_resume_offset(partition.id, damaged);
  if (!resume) {
    TRY(resume, find_end_of_damage(access, partition, damaged));
  }
  ++access.counters().errors;
  access.host().report(CleanerHost::Severity::kError, "compaction of " + partition.name() +
                                                          " failed and will be retried: " + cause + ". " +
                                                          advise_unblocking(partition, *resume));
  return make_error_code(StorageErrc::not_yet);
}

}  // namespace braid::storage
