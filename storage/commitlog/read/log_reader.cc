#include "storage/commitlog/read/log_reader.h"

#include <algorithm>
#include <array>
#include <functional>
#include <limits>
#include <utility>

#include "protocol/records/record_batch.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/read/mapped_loader.h"
#include "storage/env/resource_shortage.h"
#include "storage/errors.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

/// A lost record has a size of 0: its extent ends a read.
/// Returns the batch bytes that this adds at least: none for another record of the last batch.
std::size_t add(Extents& extents, LogPosition begin, std::int32_t size_bytes) {
  if (!extents.empty() && extents.back().begin == begin && size_bytes != 0) return 0;
  extents.push_back({begin, size_bytes});
  return batch_bytes_min(size_bytes);
}

bool has_window(const ReadPlan& plan) { return plan.request.position_end.value != INT64_MAX; }

const PlannedRead& planned_of(const ReadPlan& plan) { return *static_cast<const PlannedRead*>(plan.source.get()); }

}  // namespace

std::shared_ptr<const PlannedRead> plan_of(const ShardPartition& partition, const ReadRequest& request,
                                           LogPosition written) {
  auto planned = std::allocate_shared<PlannedRead>(protocol::RecyclingAllocator<PlannedRead>());
  planned->identity = partition.identity;
  const ConsumeQueue& queue = partition.queue;
  const Offset end = std::min(request.end, queue.end());
  planned->files_end = std::min(queue.written_end(), end);
  constexpr std::size_t kOfMostReads = 16;
  if (request.position_end.value == INT64_MAX) planned->extents.reserve(kOfMostReads);
  if (request.from >= end) return planned;
  std::size_t bytes = 0;
  for (std::uint32_t index = queue.first_run_from(request.from); index < queue.run_count(); ++index) {
    const QueueRun run = queue.run(index).run;
    if (run.first >= end || run.position.value + run.size_bytes > written.value) break;
    if (!planned->extents.empty() && run.position >= request.position_end) break;
    bytes += add(planned->extents, run.position, run.size_bytes);
    if (bytes > request.bytes_max || run.size_bytes == 0) break;
  }
  return planned;
}

Result<ReadBatches> LogReader::read(const ReadPlan& plan) {
  return std::move(read_many({&plan, 1}, {.bytes_left = std::numeric_limits<std::size_t>::max()}).front());
}

ReadResults LogReader::read_many(std::span<const ReadPlan> plans, ReadBudget budget) {
  protocol::RecycledVector<Selection> selections;
  const SweepPlan sweep = select(plans, budget, selections);

  MappedLoader mapped({options_.geometry, options_.seed, tail_.begin()}, log_files_, plans.size());
  if (!std::ranges::all_of(plans, &ReadPlan::from_memory)) {
    for (std::size_t i = 0; i < plans.size(); ++i)
      mapped.add(i, plans[i], *planned_of(plans[i]).identity, selections[i].from, selections[i].loaded());
    read_ahead_.start(sweep, !mapped.empty(), tail_.begin());
    mapped.load(sweep);
    if (mapped.has_missed()) read_ahead_.note_miss(sweep);
  }

  protocol::RecycledVector<BatchCollector> collectors;
  protocol::RecycledVector<WantedEntry> entries;
  collectors.reserve(plans.size());  // the entries point to them
  for (std::size_t i = 0; i < plans.size(); ++i) {
    const std::span<const Extent> copied = mapped.has(i) ? std::span<const Extent>() : selections[i].loaded();
    collectors.emplace_back(*planned_of(plans[i]).identity, selections[i].from, copied, options_.seed);
    for (const Extent& extent : copied) entries.push_back({extent, &collectors.back()});
  }
  EntryLoader loader(options_.geometry, options_.opened_at, tail_, log_files_);
  if (std::ranges::any_of(plans, &ReadPlan::avoids_disk)) loader.avoid_disk();
  loader.load(entries, sweep);
  read_bytes_.fetch_add(loader.read_bytes() + mapped.loaded_bytes(), std::memory_order_relaxed);
  asked_bytes_.fetch_add(loader.wanted_bytes() + mapped.loaded_bytes(), std::memory_order_relaxed);

  ReadResults results;
  results.reserve(plans.size());
  for (std::size_t i = 0; i < plans.size(); ++i) {
    if (collectors[i].failed() && loader.shortage()) {
      results.emplace_back(loader.shortage());
      continue;
    }
    ReadBatches found = mapped.has(i) ? mapped.take(i) : collectors[i].take();
    Result<ReadBatches>& result =
        results.emplace_back(finish(plans[i], selections[i], collectors[i], std::move(found)));
    if (result.has_value()) apply_budget(*result, plans[i].request.bytes_max, budget);
  }
  return results;
}

std::optional<FilePosition> LogReader::locate(const ReadPlan& plan) {
  const Selection selection = look_up(plan);
  if (selection.extents.empty()) return std::nullopt;
  const LogPosition entry = selection.extents.front().begin;
  return FilePosition{log_file_path(options_.geometry.file_of(entry)), options_.geometry.place_in_file(entry)};
}

Result<Offset> LogReader::batch_base(const ShardPartition& partition, Offset within) {
  LogPosition position;
  if (within >= partition.queue.written_end()) {
    position = partition.queue.find(within)->run.position;
    if (position.value == 0) return within;  // lost records are no batch any more
  } else {
    std::array<QueueUnit, 1> unit;
    const PartitionIdentity& identity = *partition.identity;
    const auto unit_read = queues_.read(identity.queue_name(), within, unit);
    if (unit_read.has_error()) {
      doubt(identity);
      return unit_read.error();
    }
    position = LogPosition{unit[0].position};
  }
  EntryHeaderBytes bytes;
  if (!tail_.copy(position, bytes)) {
    TRY(const std::shared_ptr<File> file, log_files_.open_to_read(log_file_path(options_.geometry.file_of(position))));
    TRY(const std::size_t read_bytes,
        file->read(static_cast<std::uint64_t>(options_.geometry.place_in_file(position)), bytes));
    if (read_bytes != bytes.size()) return make_error_code(StorageErrc::corrupt);
  }
  const ReadHeader found = read_header(bytes, options_.seed, position);
  const EntryHeader& header = found.header;
  const bool is_right = found.fault == HeaderFault::kNone && header.topic == partition.identity->topic &&
                        header.queue == partition.identity->queue && header.base <= within &&
                        within.value - header.base.value < header.count;
  if (is_right) return header.base;
  doubt(*partition.identity);
  return make_error_code(StorageErrc::corrupt);
}

// The budget is charged with estimates, because exact sizes are known only after loading.
SweepPlan LogReader::select(std::span<const ReadPlan> plans, ReadBudget budget,
                            protocol::RecycledVector<Selection>& selections) {
  protocol::RecycledVector<SweepPart> parts;
  parts.reserve(plans.size());
  selections.reserve(plans.size());
  for (const ReadPlan& plan : plans) {
    const Selection& selection =
        selections.emplace_back(budget.exhausted() ? Selection{.limited = true} : look_up(plan));
    parts.push_back(admit(selection.extents, plan.request, budget));
  }
  // Entries in memory need not end together.
  if (std::ranges::all_of(plans, &ReadPlan::from_memory)) budget.ends_together = false;
  SweepPlan sweep = plan_sweep(parts, budget, options_.geometry, tail_.begin());
  for (std::size_t i = 0; i < plans.size(); ++i) {
    Selection& selection = selections[i];
    selection.count = sweep.counts[i];
    selection.is_cut = selection.count < parts[i].count;
    selection.limited = selection.limited || parts[i].limited || selection.is_cut;
  }
  return sweep;
}

LogReader::Selection LogReader::look_up(const ReadPlan& plan) {
  const PlannedRead& planned = planned_of(plan);
  const bool may_skip = plan.request.timestamp_min && plan.request.from < planned.files_end;
  const ReadPlan effective = may_skip ? without_earlier(plan, planned) : plan;
  auto located = extents_of(effective, planned);
  if (located.has_error()) return {.error = located.error()};

  Extents& extents = *located;
  const auto is_lost = [](const Extent& extent) { return extent.size_bytes < kEntryHeaderBytes; };
  if (!extents.empty() && is_lost(extents.front())) return {.error = make_error_code(StorageErrc::corrupt)};
  extents.erase(std::ranges::find_if(extents, is_lost), extents.end());
  const auto misplaced = std::ranges::is_sorted_until(extents, {}, &Extent::begin);
  if (misplaced != extents.end()) doubt_unless_trimmed(plan, planned);
  extents.erase(misplaced, extents.end());
  return {.from = effective.request.from, .extents = std::move(extents)};
}

Result<ReadBatches> LogReader::finish(const ReadPlan& plan, const Selection& selection, const BatchCollector& collector,
                                      ReadBatches found) {
  const PlannedRead& planned = planned_of(plan);
  if (planned.identity->generation.load() != plan.generation) return make_error_code(StorageErrc::stale_read);
  if (collector.suspects_queue()) doubt_unless_trimmed(plan, planned);
  found.limited = selection.limited;
  if (plan.request.from < planned.files_end && !selection.is_cut && selection.count < selection.extents.size() &&
      found.batches.size() == selection.count) {
    const Offset next = !found.offsets.empty()  ? found.offsets.back().end
                        : found.batches.empty() ? selection.from
                                                : Offset{protocol::RecordBatch(found.batches.back()).next_offset()};
    planned.identity->read_hints.note(plan.request.from, next, selection.extents[selection.count].begin);
  }
  // Trimmed since it was planned: the files that it needs may be gone, and nothing is damaged. A punch that began
  // before the mapped batches were lent would not spare them.
  const bool is_trimmed = plan.request.from.value < planned.identity->start.load();
  const bool is_read = !found.batches.empty() || !(selection.error || collector.failed());
  if (is_read && (!is_trimmed || found.files.empty())) return found;
  if (is_trimmed) return make_error_code(StorageErrc::offset_out_of_range);
  return selection.error ? selection.error : make_error_code(StorageErrc::corrupt);
}

ReadPlan LogReader::without_earlier(ReadPlan plan, const PlannedRead& planned) {
  const QueueName name = planned.identity->queue_name();
  const auto page = queues_.find_time_page(name, *plan.request.timestamp_min, plan.request.from, planned.files_end);
  if (page.has_value()) plan.request.from = page->value_or(planned.files_end);
  return plan;
}

Result<Extents> LogReader::extents_of(const ReadPlan& plan, const PlannedRead& planned) {
  if (plan.request.from >= planned.files_end) return planned.extents;
  const std::size_t bytes_max = lookup_bytes(plan.request);
  bool files_complete = true;
  TRY(Extents extents, extents_in_files(plan, planned, bytes_max, files_complete));
  std::size_t bytes = 0;
  for (const Extent& extent : extents) bytes += batch_bytes_min(extent.size_bytes);
  for (const Extent& extent : planned.extents) {
    if (!files_complete || (!extents.empty() && bytes > bytes_max)) break;
    bytes += add(extents, extent.begin, extent.size_bytes);
  }
  return extents;
}

Result<Extents> LogReader::extents_in_files(const ReadPlan& plan, const PlannedRead& planned, std::size_t bytes_max,
                                            bool& complete) {
  const QueueName name = planned.identity->queue_name();
  Extents extents;
  std::size_t bytes = 0;
  bool is_sound = true;
  complete = true;
  const auto take = [&](const Extent& extent) {
    is_sound = is_possible(extent);  // nothing is allocated because a damaged unit says so
    if (is_sound) bytes += add(extents, extent.begin, extent.size_bytes);
    complete = is_sound && bytes <= bytes_max && (extents.size() < 2 || extent.begin < plan.request.position_end);
    return complete;
  };
  const QueueScan range{plan.request.from, planned.files_end, has_window(plan) ? 0 : bytes_max};
  const Result<void> scanned = queues_.scan(name, range, std::cref(take));
  if (scanned.has_value() && is_sound) return extents;
  complete = false;
  if (is_resource_shortage(scanned.error())) return scanned.error();
  // The files of a format that was replaced meanwhile are rightly gone.
  if (name.format != planned.identity->queue_format.load()) return extents_in_files(plan, planned, bytes_max, complete);
  doubt_unless_trimmed(plan, planned);
  if (extents.empty()) return make_error_code(answer_without_units(*planned.identity));
  return extents;
}

bool LogReader::is_possible(const Extent& entry) const {
  const std::int64_t file_bytes = options_.geometry.file_bytes;
  if (entry.begin.value < 0 || entry.begin.value > INT64_MAX - file_bytes) return false;
  const std::int64_t place = options_.geometry.place_in_file(entry.begin);
  return entry.size_bytes >= kEntryHeaderBytes && entry.size_bytes <= options_.entry_bytes_max &&
         place >= kSuperblockBytes && entry.size_bytes <= file_bytes - place;
}

}  // namespace braid::storage
