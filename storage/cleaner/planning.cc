#include "storage/cleaner/planning.h"

#include <string>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/survey/space_report.h"

namespace braid::storage {

Result<void> PlanningJob::run_round(const CleanerRound& round) {
  const Survey& survey = round.survey;
  const LayoutSpace& layout = access_.store().layout();
  std::vector<FileUse> files = measure_files(survey, round.files);
  punching_.describe(files, round.seen.has_refused);
  const std::vector<PartitionId> failed = relocation_.take_failed();
  DirectoryState state{.survey = survey,
                       .deadlines = erasure_.deadlines().by_file(),
                       .files = files,
                       .spares = erasure_.spares(),
                       .active_since_ms = erasure_.deadlines().active_since_ms(),
                       .tail_bytes = layout.tail_bytes(),
                       .appended = round.seen.traffic.appended,
                       .disk = access_.disk_pressure(),
                       .has_refused = round.seen.has_refused,
                       .running = relocation_.has_planned_work() ? plan_.kind : MoveKind::kNone,
                       .failed = failed,
                       .is_compacting = compaction_.has_work(),
                       .bytes_per_second_max = round.settings.bytes_per_second_max,
                       .now_ms = round.now_ms,
                       .uptime_ms = round.seen.uptime_ms,
                       .retention_interval_ms = round.settings.retention_interval_ms,
                       .retention_checked_ms = round.checks.retention_checked_ms};
  state.punches_holes = !files.empty() && punching_.is_supported();
  const auto look = [&] {
    state.disk.reserve_bytes = layout.reserve_bytes();
    state.resuming_bytes = layout.resuming_bytes(state.disk.total_bytes) + kRelocationSlackBytes;
  };
  TRY_DO(access_.host().on_lane(look));
  const bool was_suspended = plan_.memory.is_scatter_suspended;
  plan_ = plan_cleaning(state, std::move(plan_.memory));
  if (plan_.memory.is_scatter_suspended != was_suspended)
    access_.host().report(
        CleanerHost::Severity::kInfo,
        was_suspended
            ? "relocation of scattered records has resumed"
            : "most scattered records stay in the CommitLog, because their partitions are too small to pay for a copy");
  punching_.schedule(files, plan_);
  report_shortfall(state, round.files);
  overdue_log_bytes_ = erasure_.report_overdue(files, state.now_ms, state.uptime_ms);
  return carry_out(survey);
}

void PlanningJob::report_shortfall(const DirectoryState& state, std::span<const SharedFile> files) {
  shortfall_bytes_ = 0;
  if (plan_.level != DiskLevel::kFull || !plan_.refuses) return;
  const Shortage shortage{.volume_bytes = state.disk.total_bytes,
                          .missing_bytes = state.resuming_bytes - state.disk.available_bytes - state.disk.reserve_bytes,
                          .estimate_bytes = estimate_shortfall(state),
                          .punches_holes = punching_.is_supported()};
  shortfall_bytes_ = bytes_to_delete(state.survey, files, shortage);
  if (shortfall_bytes_ > 0 && plan_.is_idle && state.has_refused &&
      shortfall_warning_.admit(shortfall_bytes_, state.uptime_ms))
    access_.host().report(CleanerHost::Severity::kWarning,
                          "the disk is full and relocation cannot free enough; delete or move about " +
                              std::to_string((shortfall_bytes_ >> 20) + 1) +
                              " MiB more of the oldest records, or enlarge the volume");
}

Result<void> PlanningJob::carry_out(const Survey& survey) {
  RelocatingStore& store = access_.store();
  bool catalog_is_bloated = false;
  const auto request = [&] {
    if (plan_.discards_spares) store.layout().discard_spare_files();
    if (plan_.rolls) store.layout().roll();
    if (plan_.rewrites_internal_topics) access_.host().rewrite_internal_topics();
    catalog_is_bloated = store.catalog().is_bloated();
  };
  TRY_DO(access_.host().on_lane(request));
  if (plan_.replaces_moves) relocation_.schedule(survey, plan_);
  if (plan_.needs_reserve) TRY_DO(store.layout().release_reserve());
  return plan_.rewrites_internal_topics || catalog_is_bloated ? rewrite_catalog(access_) : protocol::ok();
}

}  // namespace braid::storage
