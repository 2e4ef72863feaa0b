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
  const auto command = [&topic = partition.topic_name](const std::string& verb, const std::string& options) {
    return "`braid topic " + verb + " " + (topic.starts_with('-') ? options + " -- " + topic : topic + " " + options) +
           "`";
  };
  const std::string offset = std::to_string(resume.value);
  std::string advice = "If no replica or backup has the records, resume compaction with ";
  if (!partition.configured.retention.deletes())
    advice += command("alter",
                      "--config cleanup.policy=compact,delete --config retention.ms=-1 --config retention.bytes=-1") +
              " and then ";
  return advice +
         command("delete-records", "--partition " + std::to_string(partition.entry.key.queue.value) +
                                       " --before-offset " + offset + " --execute") +
         ". That deletes all of the partition's records below offset " + offset +
         ", also the intact ones, so every key without a later record is lost";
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
  ++access.counters().errors;
  if (access.blocked_compactions().is_recent(partition.id, damaged)) return make_error_code(StorageErrc::not_yet);
  std::string cause = make_error_code(StorageErrc::corrupt).message();
  if (const std::optional<FilePosition> damage = access.store().find_damage(partition.id, damaged))
    cause += " in " + damage->path + " at position " + std::to_string(damage->position);
  std::optional<Offset> resume = access.store().find_resume_offset(partition.id, damaged);
  if (!resume) {
    TRY(resume, find_end_of_damage(access, partition, damaged));
  }
  access.blocked_compactions().note(partition.id, damaged);
  access.host().report(CleanerHost::Severity::kAlert,
                       "compaction of " + partition.name() + " is blocked at offset " + std::to_string(damaged.value) +
                           ", so the partition keeps growing: " + cause + ". " + advise_unblocking(partition, *resume));
  return make_error_code(StorageErrc::not_yet);
}

}  // namespace braid::storage
