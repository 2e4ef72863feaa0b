#include "broker/directories/testing/cleaning_audit.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/file_search.h"
#include "broker/directories/testing/machine/journal.h"
#include "broker/directories/testing/site_load.h"
#include "broker/partition/hosted_store.h"
#include "broker/replication/service/side_files.h"
#include "storage/cleaner/limits.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/relocation/relocated_files.h"

namespace braid::broker {
namespace {

/// What a promise of "within one check" leaves for the work itself: a tick of the cleaner, and its I/O.
constexpr std::chrono::milliseconds kCleaningLeeway = kSimulatedCheckInterval + std::chrono::milliseconds(1500);

HostedStore& store_at_path(SimulatedSite& site, const std::string& path) {
  HostedStore* const store =
      std::ranges::find(site.broker.node()->stores.directories(), path, &LogDirectory::path)->store;
  protocol::check(store != nullptr, "a healthy directory stays online");
  return *store;
}

/// What the broker served at one moment, and so what it must clean from then on.
class CleaningAudit {
 public:
  explicit CleaningAudit(SimulatedSite& site) : site_(site), end_serial_(site.history.next_serial()) {
    for (const NamedPartition& partition : site_.admin.partitions()) {
      served_[partition] = site_.consumer.read_available(partition).value_or(ServedPartition());
      const std::int64_t retention_ms = site_.history.policy(partition.topic).retention_ms;
      if (retention_ms >= 0)
        expired_until_ms_[partition] = site_.calendar.has_expired_until_ms(retention_ms) - retention_ms / 16;
    }
    began_at_ = virtual_now();
  }

  void wait_for_check() {
    wait_until([&] { return began_at_; });
  }

  /// The copies that erasure needs are suspended while a disk refuses records, and shortly afterwards.
  void wait_for_erasure(std::int64_t segment_ms) {
    wait_until([&] { return std::max(began_at_ + std::chrono::milliseconds(segment_ms), erasure_resumes_at_); });
  }

  void check_retention() const {
    for (const auto& [partition, before] : served_) {
      const std::optional<PartitionOffsets> offsets = site_.consumer.offsets(partition);
      if (!offsets || offsets->start > before.start || before.batches.empty()) continue;
      const auto expired = expired_until_ms_.find(partition);
      if (expired != expired_until_ms_.end() && before.first_timestamp_ms < expired->second)
        report_violation("expiry goes on", fmt::format("{} at offset {}, due {} ms before the wait", partition.text(),
                                                       before.start, expired->second - before.first_timestamp_ms));
      const std::int64_t limit_bytes = site_.history.policy(partition.topic).retention_bytes;
      if (limit_bytes >= 0 && before.bytes > limit_bytes + limit_bytes / 16 + 2 * before.batch_bytes_max)
        report_violation("retention.bytes is applied", fmt::format("{} has {} bytes", partition.text(), before.bytes));
    }
  }

  void check_compaction() const {
    for (const NamedPartition& partition : site_.admin.partitions()) {
      if (!site_.history.policy(partition.topic).compacts) continue;
      const ServedPartition served = site_.consumer.read_available(partition).value_or(ServedPartition());
      std::set<std::string> keys;
      for (const auto& [serial, batch] : served.batches)
        if (serial < end_serial_ && !batch.is_aborted && !keys.insert(key_of_serial(serial)).second)
          return report_violation("compaction keeps its deadline", batch_label(partition, serial));
    }
  }

  /// Searches all files for the records that were not served, of the topics with at most this segment.ms.
  void check_erasure(std::int64_t segment_ms) const {
    if (!site_.history.has_segment_ms_within(segment_ms)) return;
    count_event("searches for erased records");
    const bool may_expose_blocks = own_journal().find("power losses: length_without_bytes") != std::string::npos;
    std::string found;
    for (const std::string& directory : site_.paths) {
      if (keeps_unknown_partition(directory)) continue;
      visit_files(*site_.volumes.disk(directory).files, "", [&](const std::string& path, storage::File& file) {
        // Erasure does not cover set-aside files, or the freed blocks that a power loss exposes in preallocated ones.
        if (path.starts_with(kDiscardedDirectory) || path.starts_with("cut/") || path.ends_with(".cut")) return;
        if (path == "reserve" || path == "directories.tmp") return;
        if (may_expose_blocks && path.starts_with("consumequeue/")) return;  // copies of short queues get no fsync
        for (const auto& [serial, partition] : labels_in(whole_content(file)))
          if (site_.history.policy(partition.topic).segment_ms <= segment_ms && must_be_erased(partition, serial))
            found = fmt::format("{} in {}/{}", batch_label(partition, serial), directory, path);
      });
    }
    if (!found.empty()) report_violation("a deleted record is erased by its deadline", found);
  }

 private:
  /// Waits until the leeway after that time has passed. A disk that stays full is audited all the same.
  void wait_until(const std::function<protocol::Instant()>& promised_at) {
    const auto refuses = [&](const std::string& path) {
      return !store_at_path(site_, path).has_space_for(storage::Purpose::kProduce);
    };
    const auto has_passed = [&] {
      if (std::ranges::any_of(site_.paths, refuses))
        erasure_resumes_at_ = virtual_now() + std::chrono::milliseconds(storage::kReclaimingPauseMs);
      return virtual_now() >= promised_at() + kCleaningLeeway;
    };
    static_cast<void>(poll_until(has_passed, kRecoveryPatience + std::chrono::milliseconds(site_.scenario.moving_ms)));
  }

  /// Such a partition is set aside in place, and keeps its log files until the operator deletes it.
  bool keeps_unknown_partition(const std::string& directory) const {
    const storage::LogStore& log = store_at_path(site_, directory).log();
    return site_.history.serial_at_last_loss() > 0 &&
           std::ranges::any_of(log.partitions(), [&](storage::PartitionId stored) {
             const storage::PartitionView view = log.view(stored);
             return site_.broker.node()->registry.find(view.topic, view.queue.value) == nullptr;
           });
  }

  /// What preceded the loss of a directory may be in a copy that is set aside, which erasure does not cover.
  bool must_be_erased(const NamedPartition& partition, std::uint64_t serial) const {
    const auto served = served_.find(partition);
    return serial > site_.history.serial_at_last_loss() && serial < end_serial_ &&
           (served == served_.end() || !served->second.batches.contains(serial));
  }

  SimulatedSite& site_;
  const std::uint64_t end_serial_;
  std::map<NamedPartition, ServedPartition> served_;
  std::map<NamedPartition, std::int64_t> expired_until_ms_;  // long enough for a step of the log start to be due
  protocol::Instant began_at_;
  protocol::Instant erasure_resumes_at_{};
};

/// What the quiet partitions may take in a directory beyond 1.5 times their live bytes. Their state is in the latest
/// snapshot and in the relocation catalog, and dead files wait until they are worth two more snapshots. Each of their
/// segments has a last block that is partly filled, which may also hold its few deleted records.
std::int64_t quiet_allowance_bytes(SimulatedSite& site, const std::string& directory, std::int64_t count) {
  constexpr std::int64_t kBlockBytes = 4096;
  if (count == 0) return 0;
  const storage::TopicId topic = site.broker.node()->metadata.image()->find(kQuietTopic)->id;
  const std::string relocated = storage::relocated_directory({topic, storage::QueueId{0}});
  std::int64_t segments = 0;
  visit_files(*site.volumes.disk(directory).files, "", [&](const std::string& path, storage::File& /*file*/) {
    const bool is_quiet = path.starts_with(kQuietTopic) || path.starts_with(relocated.substr(0, relocated.rfind('-')));
    if (is_quiet && path.ends_with(".log")) ++segments;
  });
  return segments * kBlockBytes + (site.scenario.layout == "commitlog" ? 4 * count * kStateBytesPerQuietPartition : 0);
}

/// Describes a directory whose log files and segments take more than its live records allow, if there is one.
std::string find_excess_space(SimulatedSite& site) {
  constexpr std::int64_t kDeletedBytesPerPartition = 1 << 20;  // the head of its oldest segment
  constexpr std::int64_t kFittedFileBytes = 4 << 20;
  const SiteScenario& scenario = site.scenario;
  // A file that is fitted to the volume grows by the space that it keeps for a snapshot.
  const std::int64_t file_bytes =
      std::cmp_less(scenario.file_bytes, scenario.volume_bytes)
          ? scenario.file_bytes
          : kFittedFileBytes + scenario.quiet_partition_count * kStateBytesPerQuietPartition / 2;
  for (const auto& [directory, use] : site.admin.describe_directories()) {
    std::int64_t bytes = 0;
    const storage::LogPosition end = store_at_path(site, directory).appended_end();
    visit_files(*site.volumes.disk(directory).files, "", [&](const std::string& path, storage::File& file) {
      const bool is_allocated_ahead = storage::log_file_position(path.substr(path.find('/') + 1)) >= end;
      if (role_of_path(path) != FileRole::kOther && !is_allocated_ahead && !path.starts_with(kDiscardedDirectory))
        bytes += static_cast<std::int64_t>(*file.allocated_bytes());
    });
    const std::int64_t quiet_count = std::ranges::count(use.partitions, kQuietTopic, &NamedPartition::topic);
    const std::int64_t bytes_max = use.bytes * 3 / 2 +
                                   (std::ssize(use.partitions) - quiet_count) * kDeletedBytesPerPartition +
                                   quiet_allowance_bytes(site, directory, quiet_count) +
                                   (scenario.layout == "commitlog" ? 3 * file_bytes : kDeletedBytesPerPartition);
    if (bytes > bytes_max)
      return fmt::format("{} holds {} bytes for {} live ones, above {}", directory, bytes, use.bytes, bytes_max);
  }
  return {};
}

}  // namespace

void audit_cleaning(SimulatedSite& site) {
  const auto has_no_moves = [&] {
    return std::ranges::none_of(site.admin.describe_directories(),
                                [](const auto& each) { return each.second.is_move_target; });
  };
  // An unused copy that cannot be set aside keeps its space, and a move of its partition to that directory waits.
  const auto has_kept_copy = [] {
    return own_journal().find("so the copy stays in its log: the disk is full") != std::string::npos;
  };
  if (!poll_until(has_no_moves, kRecoveryPatience))
    return has_kept_copy() ? count_event("moves behind an unused copy") : report_violation("every move ends", "");
  CleaningAudit audit(site);
  std::optional<SiteLoad> load;
  if (site.random.chance(1, 2))
    load.emplace(site).add_producer(SimulatedProducer::Kind::kIdempotent, site.admin.partitions());
  count_event("audits of cleaning", load ? "under load" : "idle");
  audit.wait_for_check();
  audit.check_retention();
  // A run without a short segment.ms has no such deadline to wait for.
  const std::int64_t moving_ms =
      site.history.has_segment_ms_within(kSimulatedSegmentMs.back() + site.scenario.moving_ms) ? site.scenario.moving_ms
                                                                                               : 0;
  for (const std::int64_t segment_ms : kSimulatedSegmentMs) {
    audit.wait_for_erasure(segment_ms + moving_ms);
    audit.check_erasure(segment_ms + moving_ms);
  }
  static_assert(kSimulatedSegmentMs.back() >= 2 * kSimulatedCompactionLagMs, "the lag, and the wait for a gap");
  audit.check_compaction();
  load.reset();

  // Copies that are set aside take space too.
  if (site.history.serial_at_last_loss() > 0 || has_kept_copy()) return;
  // Only holes can free a file whose partitions cost more space to move than it takes, and holes wait for responses.
  if (!site.quiet_partitions.empty()) site.consumer.release_stalled();
  count_event("checks of the space bound");
  const auto is_within_bound = [&] {
    if (find_excess_space(site).empty()) return true;
    pass_time(std::chrono::milliseconds(site.scenario.quiet_partition_count / 4));  // each look visits all files
    return false;
  };
  if (!poll_until(is_within_bound, std::chrono::milliseconds(30'000 + site.scenario.moving_ms)))
    report_violation("the disk holds at most 1.5 times the live bytes and three files", find_excess_space(site));
}

void audit_idleness(SimulatedSite& site) {
  constexpr std::chrono::seconds kSilence{65};  // longer than the interval of any periodic write but the clock's
  // The coordinators trim their logs after five minutes, and erasure may have a segment to copy for each partition.
  const protocol::Instant deadline =
      virtual_now() + std::chrono::minutes(10) + std::chrono::milliseconds(30) * site.scenario.quiet_partition_count;
  std::map<std::string, std::uint64_t> write_counts;
  count_event("checks that an idle broker stops writing");
  for (protocol::Instant written_at = virtual_now(); virtual_now() - written_at < kSilence;) {
    pass_time(std::chrono::seconds(1));
    for (const std::string& path : site.paths) {
      const FaultyDisk& disk = site.volumes.disk(path);
      if (std::exchange(write_counts[path], disk.write_count) == disk.write_count) continue;
      written_at = virtual_now();
      if (written_at > deadline)
        return report_violation("an idle broker stops writing", path + "/" + disk.last_written_path);
    }
  }
}

}  // namespace braid::broker
