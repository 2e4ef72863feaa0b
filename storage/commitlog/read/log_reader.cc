#include "storage/commitlog/read/log_reader.h"

#include <algorithm>
#include <array>
#include <functional>
#include <iterator>
#include <limits>
#include <ranges>
#include <utility>

#include "protocol/records/record_batch.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/read/limits.h"
#include "storage/commitlog/read/mapped_loader.h"
#include "storage/env/io_admission.h"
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
  protocol::RecycledVector<BatchCollector> collectors;
  protocol::RecycledVector<WantedEntry> entries;
  selections.reserve(plans.size());
  collectors.reserve(plans.size());  // the entries point to them
  ReadBudget estimated = budget;     // exact sizes are known only after loading
  for (const ReadPlan& plan : plans) selections.push_back(select(plan, estimated));
  if (budget.sweep_bytes > 0) keep_front(selections, budget.sweep_bytes);

  MappedLoader mapped({options_.geometry, options_.seed, tail_.begin()}, log_files_, plans.size());
  if (!std::ranges::all_of(plans, &ReadPlan::from_memory)) {
    if (budget.ends_together) align(selections);
    if (!fetch_next_window(plans, selections)) fetch_ahead(selections);
    for (std::size_t i = 0; i < plans.size(); ++i)
      mapped.add(i, plans[i], *planned_of(plans[i]).identity, selections[i].from, selections[i].extents);
    mapped.load();
  }

  for (std::size_t i = 0; i < plans.size(); ++i) {
    const std::span<const Extent> copied = mapped.has(i) ? std::span<const Extent>() : selections[i].extents;
    collectors.emplace_back(*planned_of(plans[i]).identity, selections[i].from, copied, options_.seed);
    for (const Extent& extent : copied) entries.push_back({extent, &collectors.back()});
  }
  EntryLoader loader(options_.geometry, options_.opened_at, tail_, log_files_);
  if (std::ranges::any_of(plans, &ReadPlan::avoids_disk)) loader.avoid_disk();
  loader.load(entries);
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
  ReadBudget budget{.bytes_left = 1};
  const Selection selection = select(plan, budget);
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

LogReader::Selection LogReader::select(const ReadPlan& plan, ReadBudget& budget) {
  if (budget.exhausted()) return {.limited = true};
  const PlannedRead& planned = planned_of(plan);
  const bool may_skip = plan.request.timestamp_min && plan.request.from < planned.files_end;
  const ReadPlan effective = may_skip ? without_earlier(plan, planned) : plan;
  auto located = extents_of(effective, planned);
  if (located.has_error()) return {.error = located.error()};

  Selection selection{.from = effective.request.from, .extents = *std::move(located)};
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (const Extent& extent : selection.extents) {
    const bool is_lost = extent.size_bytes < kEntryHeaderBytes;
    if (is_lost && count == 0) return {.error = make_error_code(StorageErrc::corrupt)};
    if (is_lost) break;
    if (count > 0 && extent.begin < selection.extents[count - 1].begin) {
      doubt_unless_trimmed(plan, planned);
      break;
    }
    if (count > 0 && extent.begin >= plan.request.position_end) break;
    selection.limited = !budget.take(batch_bytes_min(extent.size_bytes), bytes, plan.request.bytes_max);
    if (selection.limited) break;
    bytes += batch_bytes_min(extent.size_bytes);
    ++count;
  }
  selection.batch_count = count;
  if (count < selection.extents.size() && plan.request.from < planned.files_end)
    selection.following = selection.extents[count].begin;
  selection.extents.resize(count);
  return selection;
}

Result<ReadBatches> LogReader::finish(const ReadPlan& plan, const Selection& selection, const BatchCollector& collector,
                                      ReadBatches found) {
  const PlannedRead& planned = planned_of(plan);
  if (planned.identity->generation.load() != plan.generation) return make_error_code(StorageErrc::stale_read);
  if (collector.suspects_queue()) doubt_unless_trimmed(plan, planned);
  found.limited = selection.limited;
  if (selection.following.value > 0 && found.batches.size() == selection.batch_count) {
    const Offset next = !found.offsets.empty()  ? found.offsets.back().end
                        : found.batches.empty() ? selection.from
                                                : Offset{protocol::RecordBatch(found.batches.back()).next_offset()};
    planned.identity->read_hints.note(plan.request.from, next, selection.following);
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
  bool files_complete = true;
  TRY(Extents extents, extents_in_files(plan, planned, files_complete));
  std::size_t bytes = 0;
  for (const Extent& extent : extents) bytes += batch_bytes_min(extent.size_bytes);
  for (const Extent& extent : planned.extents) {
    if (!files_complete || (!extents.empty() && bytes > plan.request.bytes_max)) break;
    bytes += add(extents, extent.begin, extent.size_bytes);
  }
  return extents;
}

Result<Extents> LogReader::extents_in_files(const ReadPlan& plan, const PlannedRead& planned, bool& complete) {
  const QueueName name = planned.identity->queue_name();
  const std::size_t bytes_max = plan.request.bytes_max;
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
  if (name.format != planned.identity->queue_format.load()) return extents_in_files(plan, planned, complete);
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

// Slices of equal size drift apart in the log, and the partitions in front then read it a batch at a time. Each keeps a
// quarter of its slice, so that one that is far ahead of the others is not starved.
void LogReader::align(std::span<Selection> selections) {
  protocol::RecycledVector<LogPosition> ends;
  for (const Selection& selection : selections)
    if (selection.limited && !selection.extents.empty()) ends.push_back(selection.extents.back().begin);
  if (ends.size() < kAlignedSlicesMin) return;
  const auto median = std::next(ends.begin(), std::ssize(ends) / 2);
  std::ranges::nth_element(ends, median);
  for (Selection& selection : selections) {
    if (!selection.limited || selection.extents.empty()) continue;
    Extents& extents = selection.extents;
    const auto kept_min = std::next(extents.begin(), std::ssize(extents) / 4);
    const auto last = std::ranges::lower_bound(kept_min, std::prev(extents.end()), *median, {}, &Extent::begin);
    extents.erase(std::next(last), extents.end());
  }
}

void LogReader::keep_front(std::span<Selection> selections, std::size_t bytes) {
  Extents all;
  for (const Selection& selection : selections)
    all.insert(all.end(), selection.extents.begin(), selection.extents.end());
  auto left_bytes = static_cast<std::int64_t>(bytes);
  std::int64_t all_bytes = 0;
  for (const Extent& extent : all) all_bytes += extent.size_bytes;
  if (all_bytes <= left_bytes) return;
  std::ranges::sort(all, {}, &Extent::begin);
  auto last = all.begin();
  for (; left_bytes > last->size_bytes; ++last) left_bytes -= last->size_bytes;
  for (Selection& selection : selections) {
    const auto later = std::ranges::upper_bound(selection.extents, last->begin, {}, &Extent::begin);
    selection.limited = selection.limited || later != selection.extents.end();
    selection.extents.erase(later, selection.extents.end());
  }
}

void LogReader::fetch_ahead(std::span<const Selection> selections) {
  Stretch span{LogPosition{INT64_MAX}, LogPosition{0}};
  std::int64_t bytes = 0;
  for (const Selection& selection : selections) {
    for (const Extent& extent : selection.extents) {
      span.begin = std::min(span.begin, extent.begin);
      span.end.value = std::max(span.end.value, extent.begin.value + extent.size_bytes);
      bytes += extent.size_bytes;
    }
  }
  if (bytes == 0) return;
  const auto first = log_files_.open_to_read(log_file_path(options_.geometry.file_of(span.begin)));
  if (first.has_value() && (*first)->is_paced()) return;
  Stretch next;
  {
    const std::lock_guard lock(ahead_mutex_);
    next = ahead_.next(span, bytes);
  }
  read_ahead(next);
}

// The disk would otherwise be idle while the response is sent and the consumer prepares its next request.
bool LogReader::fetch_next_window(std::span<const ReadPlan> plans, std::span<const Selection> selections) {
  const std::ptrdiff_t count = std::ranges::count_if(plans, has_window);
  if (count == 0) return false;
  // A few reads may have windows of their own.
  auto windowed = plans | std::views::filter(has_window);
  const LogPosition end = std::next(windowed.begin(), count / 2)->request.position_end;
  LogPosition begin = end;
  std::int64_t cost_bytes = 0;
  for (std::size_t i = 0; i < plans.size(); ++i) {
    if (plans[i].request.position_end != end) continue;
    for (const Extent& extent : selections[i].extents) {
      begin = std::min(begin, extent.begin);
      cost_bytes += std::max<std::int64_t>(extent.size_bytes, kIoOperationBytes);
    }
  }
  const std::int64_t bytes = end.value - begin.value;
  if (cost_bytes >= bytes) read_ahead({end, LogPosition{end.value + std::min(bytes, kWindowReadAheadBytesMax)}});
  return true;
}

void LogReader::read_ahead(Stretch next) {
  // What is in memory is not read from the disk, and the writer may be at work there.
  next.end = std::min(next.end, tail_.begin());
  while (next.begin < next.end) {
    const LogPosition end = std::min(next.end, options_.geometry.next_file(next.begin));
    const auto file = log_files_.open_to_read_ahead(log_file_path(options_.geometry.file_of(next.begin)));
    const auto place = static_cast<std::uint64_t>(options_.geometry.place_in_file(next.begin));
    if (file.has_value()) (*file)->read_ahead(place, static_cast<std::uint64_t>(end.value - next.begin.value));
    next.begin = end;
  }
}

}  // namespace braid::storage
