#include "storage/inspect/verify_queues.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>

#include "protocol/base/printable.h"
#include "protocol/records/record_scanner.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/consumequeue/compact_queue_files.h"
#include "storage/consumequeue/queue_times_format.h"
#include "storage/consumequeue/topic_directory.h"
#include "storage/errors.h"
#include "storage/inspect/entry_text.h"
#include "storage/inspect/read_only_files.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

constexpr std::int64_t kVerifiedChunkUnits = 3000;  // 100 chunks a file
constexpr std::uint64_t kProgressQueues = 1000;

std::string queue_text(const PartitionIdentity& identity) {
  const std::string topic =
      identity.name.empty() ? protocol::to_text(identity.topic) : protocol::printable(identity.name);
  return topic + "-" + std::to_string(identity.queue.value);
}

std::string range_text(Offset begin, Offset end) {
  const std::string first = "offset " + std::to_string(begin.value);
  return end.value - begin.value == 1 ? first : first + " to " + std::to_string(end.value - 1);
}

bool same(const QueueUnit& a, const QueueUnit& b) { return a.position == b.position && a.size_bytes == b.size_bytes; }

}  // namespace

QueueVerification::QueueVerification(FileSystem& files, const LogSource& source, const std::string& shard,
                                     InspectOutput& out)
    : files_(files),
      source_(source),
      queues_(path_in(shard, "consumequeue")),
      out_(out),
      log_files_(files, kOpenLogFilesMax) {}

void QueueVerification::run(const ShardReading& reading) {
  for (const auto& [id, partition] : reading.state.partitions()) {
    if (out_.enough()) return;
    if (partition.identity->provisional) continue;  // nothing said that it exists: a finding of its own
    if (!out_.begin_part(queue_path(*partition.identity))) continue;
    if (counts_.queues % kProgressQueues == 0)
      out_.progress("queue " + number(static_cast<std::int64_t>(counts_.queues)) + " of " +
                    std::to_string(reading.state.partitions().size()));
    for (const InspectFinding& finding : check_queue(partition)) out_.finding(finding);
    ++counts_.queues;
  }
  note_stale_directories(reading.state);
}

QueueVerification::Findings QueueVerification::check_queue(const ShardPartition& partition) {
  Findings findings;
  const ConsumeQueue& queue = partition.queue;
  if (queue.written_end() > queue.begin() && check_owner(partition, findings)) {
    if (partition.identity->queue_format.load() == QueueFormat::kCompact) {
      check_batches(partition, findings);
    } else {
      check_units(partition, findings);
      check_times(partition, findings);
    }
  }
  check_memory(partition, findings);
  return findings;
}

bool QueueVerification::check_owner(const ShardPartition& partition, Findings& findings) {
  const PartitionIdentity& identity = *partition.identity;
  const auto owner = TopicDirectories(files_, queues_).id_of(identity.name);
  if (owner.has_value() && *owner == identity.topic) return true;
  findings.push_back({.what = queue_text(identity) + ": not the directory of topic id " +
                              protocol::to_text(identity.topic) + ", which has units in files",
                      .path = queues_ + "/" + identity.name + "/topic-id"});
  return false;
}

bool QueueVerification::may_have_tags(const QueueUnit& unit) {
  LogScan scan = source_.scan(files_);
  const LogScan::Found found = scan.at(LogPosition{unit.position});
  if (found.verdict != LogScan::Verdict::kEntry) return true;  // the check of the log reports it
  const protocol::RecordBatch batch(payload_of(found.header, found.entry));
  bool has_headers = false;
  const auto scanned = protocol::RecordScanner().for_each(batch, [&](const protocol::Record& record, ByteView) {
    has_headers = record.headers.left() > 0;
    return !has_headers;
  });
  return batch.control() || (scanned.has_value() && has_headers);
}

void QueueVerification::check_units(const ShardPartition& partition, Findings& findings) {
  const ConsumeQueue& queue = partition.queue;
  const PartitionIdentity& identity = *partition.identity;
  protocol::Bytes chunk(static_cast<std::size_t>(kVerifiedChunkUnits) * kQueueUnitBytes);
  Offset run_begin = queue.begin();
  QueueUnit run;
  bool keeps_tags = false;
  const auto end_run = [&](Offset end) {
    if (run_begin >= end) return;
    std::string what = entry_fault(identity, run_begin, end, run);
    if (what.empty() && !keeps_tags && run.tag_hash != 0) keeps_tags = may_have_tags(run);
    if (what.empty() && !keeps_tags && run.tag_hash != 0)
      what = "tag hash " + number(run.tag_hash) + ", and this partition keeps no tags";
    if (what.empty()) return;
    const UnitPlace place = place_of(run_begin.value);
    findings.push_back({.what = queue_text(identity) + ", " + range_text(run_begin, end) + ": " + what,
                        .path = queue_path(identity) + "/" + queue_file_name(place.file_number),
                        .at = static_cast<std::int64_t>(place.at_bytes)});
  };
  for (Offset at = queue.begin(); at < queue.written_end();) {
    const UnitPlace place = place_of(at.value);
    const std::int64_t file_end = (place.file_number + 1) * kQueueFileUnits;
    const std::int64_t count =
        std::min({kVerifiedChunkUnits, queue.written_end().value - at.value, file_end - at.value});
    const std::string path = queue_path(identity) + "/" + queue_file_name(place.file_number);
    const auto file = files_.open(path, {.mode = OpenMode::kRead});
    const auto bytes = MutableBytes(chunk).first(static_cast<std::size_t>(count) * kQueueUnitBytes);
    const auto read = file.has_value() ? (*file)->read(place.at_bytes, bytes) : Result<std::size_t>(file.error());
    const std::int64_t there = read.has_value() ? static_cast<std::int64_t>(*read / kQueueUnitBytes) : 0;
    for (std::int64_t i = 0; i < there; ++i, ++at.value) {
      const QueueUnit unit =
          decode(ByteView(chunk).subspan(static_cast<std::size_t>(i) * kQueueUnitBytes).first<kQueueUnitBytes>());
      const bool same_tag = keeps_tags || unit.tag_hash == run.tag_hash;
      if (same(unit, run) && same_tag && at > run_begin) continue;
      end_run(at);
      run_begin = at;
      run = unit;
    }
    counts_.units += static_cast<std::uint64_t>(there);
    if (there == count) continue;
    end_run(at);
    const Offset missing_end{at.value + count - there};
    findings.push_back({.what = queue_text(identity) + ", " + range_text(at, missing_end) + ": the units are missing" +
                                (read.has_error() ? ": " + read.error().message() : ""),
                        .path = path,
                        .at = static_cast<std::int64_t>(place_of(at.value).at_bytes)});
    at = run_begin = missing_end;
  }
  end_run(queue.written_end());
}

void QueueVerification::check_batches(const ShardPartition& partition, Findings& findings) {
  const PartitionIdentity& identity = *partition.identity;
  const QueueName name = identity.queue_name();
  OpenFiles open_files(files_, 1);
  CompactQueueFiles compact(files_, open_files, queues_);
  for (Offset at = partition.queue.begin(); at < partition.queue.written_end();) {
    const Offset end =
        std::min(partition.queue.written_end(), Offset{compact_file_begin(at).value + kCompactFileOffsets});
    const std::string path = compact.path(name, at);
    const auto checked = compact.for_each(name, at, end, [&](const CompactEntry& entry) {
      const std::string what =
          entry_fault(identity, entry.first, entry.end, {entry.position.value, entry.size_bytes}, entry.timestamp_max);
      if (!what.empty())
        findings.push_back({.what = queue_text(identity) + ", " + range_text(entry.first, entry.end) + ": " + what,
                            .path = path,
                            .at = entry.at_bytes()});
      counts_.units += static_cast<std::uint64_t>(entry.end.value - entry.first.value);
      at = entry.end;
      return true;
    });
    if (checked.has_error()) {
      const bool is_corrupt = checked.error() == make_error_code(StorageErrc::corrupt);
      findings.push_back({.what = queue_text(identity) + ", " + range_text(at, end) + ": " +
                                  (is_corrupt ? "the entries are missing or corrupt" : checked.error().message()),
                          .path = path});
    }
    at = end;
  }
}

void QueueVerification::check_times(const ShardPartition& partition, Findings& findings) {
  constexpr std::int64_t kFilePages = kQueueFileUnits / kQueuePageUnits;
  const ConsumeQueue& queue = partition.queue;
  protocol::Bytes times(static_cast<std::size_t>(kFilePages) * kQueueTimeBytes);
  const std::int64_t pages_end = queue.written_end().value / kQueuePageUnits;
  for (std::int64_t page = queue.begin().value / kQueuePageUnits; page < pages_end;) {
    const std::int64_t file_number = page / kFilePages;
    const std::string path = queue_path(*partition.identity) + "-" + queue_file_name(file_number) + ".times";
    const auto file = files_.open(path, {.mode = OpenMode::kRead});
    const auto read = file.has_value() ? (*file)->read(0, times) : Result<std::size_t>(file.error());
    const std::size_t there = read.has_value() ? *read / kQueueTimeBytes : 0;
    if (read.has_error() && !is_missing(read.error()))
      findings.push_back({.what = read.error().message(), .path = path});
    for (; page < pages_end && page / kFilePages == file_number; ++page) {
      const auto index = static_cast<std::size_t>(page % kFilePages);
      if (index >= there) continue;  // not known: a look-up looks into the page
      const auto slot = ByteView(times).subspan(index * kQueueTimeBytes).first<kQueueTimeBytes>();
      const bool is_blank = std::ranges::all_of(slot, [](std::byte byte) { return byte == std::byte{0}; });
      const Offset begin{page * kQueuePageUnits};
      ++counts_.times;
      if (is_blank || decode_time(begin, slot) != kUnknownTimestamp) continue;
      findings.push_back({.what = queue_text(*partition.identity) + ": the time index checksum at offset " +
                                  number(begin.value) + " does not match",
                          .path = path,
                          .at = static_cast<std::int64_t>(index * kQueueTimeBytes),
                          .bytes = static_cast<std::int64_t>(kQueueTimeBytes)});
    }
  }
}

void QueueVerification::check_memory(const ShardPartition& partition, Findings& findings) {
  const ConsumeQueue& queue = partition.queue;
  Offset begin = std::max(queue.written_end(), queue.begin());
  for (std::uint32_t i = 0; i < queue.run_count(); ++i) {
    const auto [run, end] = queue.run(i);
    const std::string what =
        entry_fault(*partition.identity, begin, end, {.position = run.position.value, .size_bytes = run.size_bytes});
    if (!what.empty())
      findings.push_back({.what = queue_text(*partition.identity) + ", " + range_text(begin, end) +
                                  ", units not in files yet: " + what});
    counts_.units += static_cast<std::uint64_t>(end.value - begin.value);
    begin = end;
  }
}

std::string QueueVerification::entry_fault(const PartitionIdentity& identity, Offset begin, Offset end,
                                           const QueueUnit& unit, std::optional<std::int64_t> timestamp_max) {
  std::string fault = compare_with_entry(identity, begin, end, unit, timestamp_max);
  if (!fault.empty() && kind_of(unit) == UnitKind::kEntry && source_.was_deleted(files_, LogPosition{unit.position}))
    fault.clear();
  return fault;
}

std::string QueueVerification::compare_with_entry(const PartitionIdentity& identity, Offset begin, Offset end,
                                                  const QueueUnit& unit, std::optional<std::int64_t> timestamp_max) {
  if (unit.position == 0 && unit.size_bytes == 0) return "the records are lost";
  if (kind_of(unit) != UnitKind::kEntry) return "the unit does not point to an entry";
  const LogPosition position{unit.position};
  const std::string place = source_.path_of(position) + " at " + number(source_.geometry.place_in_file(position));
  const auto file = log_files_.open_to_read(source_.path_of(position));
  if (file.has_error()) return place + ": " + file.error().message();
  EntryHeaderBytes bytes;
  const auto read = (*file)->read(static_cast<std::uint64_t>(source_.geometry.place_in_file(position)), bytes);
  if (read.has_error()) return place + ": " + read.error().message();
  const ReadHeader found = read_header(ByteView(bytes).first(*read), source_.seed, position);
  if (found.fault != HeaderFault::kNone) return "no entry's header is valid in " + place;
  const EntryHeader& header = found.header;
  if (header.type != EntryType::kBatch || header.topic != identity.topic || header.queue != identity.queue)
    return "another entry lies in " + place;
  if (begin < header.base || end.value > std::int64_t{header.base.value} + header.count)
    return "the entry in " + place + " holds offset " + number(header.base.value) + " to " +
           number(header.base.value + header.count - 1);
  if (header.size_bytes != unit.size_bytes)
    return "size " + number(unit.size_bytes) + ", and the entry in " + place + " has " + number(header.size_bytes);
  if (timestamp_max && *timestamp_max != header.timestamp_max)
    return "timestamp " + number(*timestamp_max) + ", and the entry in " + place + " has " +
           number(header.timestamp_max);
  return {};
}

void QueueVerification::note_stale_directories(const ShardState& state) {
  const TopicDirectories topics(files_, queues_);
  const auto names = topics.names();
  if (names.has_error()) {
    if (!is_missing(names.error())) out_.finding({.what = names.error().message(), .path = queues_});
    return;
  }
  for (const std::string& name : *names) {
    const auto owner = topics.id_of(name);
    const bool is_living =
        owner.has_value() && *owner && std::ranges::any_of(state.partitions(), [&](const auto& entry) {
          return entry.second.identity->topic == **owner && entry.second.identity->name == name;
        });
    if (!is_living)
      out_.note(queues_ + "/" + protocol::printable(name) + " belongs to no existing topic: it is never read");
  }
}

std::string QueueVerification::queue_path(const PartitionIdentity& identity) const {
  return queues_ + "/" + identity.name + "/" + std::to_string(identity.queue.value);
}

}  // namespace braid::storage
