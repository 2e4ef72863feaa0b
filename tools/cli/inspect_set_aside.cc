#include "tools/cli/inspect_set_aside.h"

#include <fmt/format.h>
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/directories/disks/opened_directories.h"
#include "broker/replication/service/side_files.h"
#include "broker/runtime/system_clock.h"
#include "protocol/base/printable.h"
#include "protocol/records/control_batch.h"
#include "protocol/records/record_scanner.h"
#include "storage/env/file_access.h"
#include "storage/env/posix_file_system.h"
#include "storage/errors.h"
#include "storage/files/store_lock.h"
#include "storage/inspect/record_rows.h"
#include "storage/inspect/shard_snapshot.h"
#include "storage/layout/offline_store.h"
#include "tools/cli/directory_list.h"
#include "tools/cli/offline_metadata.h"
#include "tools/cli/set_aside_list.h"

namespace braid::broker {
namespace {

using protocol::Result;

void print_set_aside(const SetAsideRecords& records, storage::InspectOutput& out) {
  using enum SetAsideRecords::Kind;
  const char* const in_log = records.kind == kUnknown ? "unknown" : "spare";
  const std::string_view kind = records.kind == kFile ? "file" : in_log;
  const std::string path = records.kind == kFile ? records.directory + "/shard-0/" + records.file : records.directory;
  if (out.format() == storage::InspectFormat::kText)
    return out.row(protocol::printable(fmt::format("{}  {:<7}  {}-{}, offsets {} to {}, {} bytes, in {}", records.id,
                                                   kind, records.topic, records.partition, records.start.value,
                                                   records.end.value - 1, records.bytes, path)));
  storage::JsonRow row;
  row.text("id", records.id);
  row.text("kind", kind);
  row.text("topic", records.topic);
  row.text("topic_id", records.topic_id);
  row.number("partition", records.partition);
  row.number("start_offset", records.start.value);
  row.number("end_offset", records.end.value);
  row.number("bytes", records.bytes);
  row.text("path", path);
  out.row(row.line());
}

/// A first pass finds the markers, so that each transactional record can say how its transaction ended.
void print_set_aside_records(const SetAsideRecords& records, storage::InspectOutput& out) {
  std::map<std::pair<std::int64_t, std::int64_t>, protocol::ControlType> markers;  // by producer id and offset
  scan_set_aside(records, out, [&](const protocol::RecordBatch& batch) -> Result<void> {
    if (!batch.control() || batch.record_count() == 0) return protocol::ok();
    TRY(const protocol::EndTxnMarker marker, protocol::read_end_txn_batch(batch));
    markers.emplace(std::pair(batch.producer_id(), batch.base_offset()), marker.type);
    return protocol::ok();
  });
  protocol::RecordScanner scanner;
  const storage::QueueId queue{records.partition};
  scan_set_aside(records, out, [&](const protocol::RecordBatch& batch) -> Result<void> {
    if (batch.control()) return protocol::ok();
    std::string transaction = batch.transactional() ? "open" : "none";
    const auto marker = markers.lower_bound({batch.producer_id(), batch.base_offset()});
    if (batch.transactional() && marker != markers.end() && marker->first.first == batch.producer_id())
      transaction = marker->second == protocol::ControlType::kCommit ? "committed" : "aborted";
    return scanner.for_each(batch, [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
      if (out.format() == storage::InspectFormat::kText) {
        out.row("transaction=" + transaction + " " + storage::record_text(queue, record));
      } else {
        storage::JsonRow row = storage::record_json(records.topic, queue, record);
        row.text("transaction", transaction);
        out.row(row.line());
      }
      return !out.enough();
    });
  });
}

Result<void> write_set_aside_segment(const SetAsideRecords& records, const std::string& output,
                                     storage::InspectOutput& out) {
  const std::filesystem::path path = std::filesystem::absolute(output);
  TRY(const auto folder, storage::open_posix_file_system(path.parent_path().string()));
  TRY(const auto file, folder->open(path.filename().string(), {.mode = storage::OpenMode::kCreateNew}));
  std::uint64_t position = 0;
  Result<void> written = protocol::ok();
  scan_set_aside(records, out, [&](const protocol::RecordBatch& batch) {
    if (written.has_value()) written = file->write(position, batch.bytes());
    position += batch.bytes().size();
    return protocol::ok();
  });
  if (written.has_value()) written = file->sync();
  if (written.has_error()) {
    static_cast<void>(folder->remove_file(path.filename().string()));  // the first error is the one to report
    return written;
  }
  return folder->sync_directory("");
}

/// `path` is one of the directories, and so is its metadata directory.
Result<StoredMetadata> load_metadata_of(const std::vector<SurveyedDirectory>& directories, const std::string& path) {
  const auto own = std::ranges::find(directories, path, &SurveyedDirectory::path);
  const auto metadata = std::ranges::find(directories, own->record.metadata,
                                          [](const SurveyedDirectory& each) { return each.record.self; });
  TRY(const auto shard, storage::open_posix_file_system(metadata->path + "/shard-0"));
  TRY(const auto snapshot, storage::ShardSnapshot::open(*shard, ""));
  return load_offline_metadata(snapshot->store());
}

Result<void> remove_stored_partition(DataDirectory& data, const SetAsideRecords& records) {
  storage::OfflineStore store(*data.store);
  for (const storage::PartitionId stored : store->partitions()) {
    const storage::PartitionView view = store->view(stored);
    if (view.queue.value != records.partition || protocol::to_text(view.topic) != records.topic_id) continue;
    TRY_DO(store.retry([&] { return store->remove(stored); }));
    store->request_sync();
    TRY_DO(store.work());
    return data.layout.close();
  }
  return make_error_code(storage::StorageErrc::unknown_partition);
}

/// Returns the problem, or nothing.
std::string delete_set_aside(const std::vector<SurveyedDirectory>& directories, const SetAsideRecords& records) {
  const std::string root = records.directory + "/shard-0";
  const auto shard = storage::open_posix_file_system(root);
  if (shard.has_error()) return shard.error().message();
  if (records.kind == SetAsideRecords::Kind::kFile) {
    const Result<void> removed = remove_side_file(**shard, records.file);
    return removed.has_error() ? removed.error().message() : "";
  }
  if (const Result<void> switched = storage::act_as_owner_of(root + "/identity"); switched.has_error())
    return "cannot switch to the owner of the directory: " + switched.error().message();
  if (const auto lock = storage::lock_store(**shard); lock.has_error())
    return lock.error().message() + "; these records are in the log, so the broker must be stopped";
  const Result<StoredMetadata> metadata = load_metadata_of(directories, records.directory);
  if (metadata.has_error()) return "cannot read the metadata: " + metadata.error().message();
  const Config defaults;
  StorageSettings settings;
  settings.layout = storage::detect_layout(**shard).value_or(storage::Layout::kCommitLog);
  settings.file_bytes = defaults.integer("commitlog.file.bytes");
  settings.tail_bytes = defaults.integer("commitlog.tail.bytes");
  settings.flush_interval = std::chrono::milliseconds(defaults.integer("flush.interval.ms"));
  settings.flush_bytes = defaults.integer("flush.bytes");
  const SystemClock clock;
  const bool clustered = metadata->membership().has_value();  // its recovery must not raise leader epochs
  const auto opened = open_data_directory(posix_volumes(), records.directory, settings, clock, clustered);
  if (opened.has_error()) return opened.error().message;
  const Result<void> removed = remove_stored_partition(**opened, records);
  return removed.has_error() ? removed.error().message() : "";
}

}  // namespace

void inspect_set_aside(const InspectOptions& options, storage::InspectOutput& out) {
  std::vector<SurveyedDirectory> directories;
  for (const std::string& path : split_directory_list(options.path))
    directories.push_back(survey_directory(posix_volumes(), path));
  std::vector<SetAsideRecords> found = list_set_aside(directories, out);
  if (!options.export_id && !options.delete_id) {
    for (const SetAsideRecords& each : found) print_set_aside(each, out);
    if (found.empty() && out.summary().findings == 0) out.note("no records are set aside");
    return;
  }
  const std::string& id = options.export_id ? *options.export_id : *options.delete_id;
  std::erase_if(found, [&](const SetAsideRecords& each) { return each.id != id; });
  if (found.size() != 1)
    return out.finding({.what = fmt::format("{} has the id '{}'; list them without --export and --delete",
                                            found.empty() ? "nothing that is set aside" : "more than one entry", id)});
  const SetAsideRecords& records = found.front();
  if (options.delete_id) {
    if (const std::string problem = delete_set_aside(directories, records); !problem.empty())
      return out.finding({.what = "cannot delete the records: " + problem, .path = records.directory});
    out.note("deleted these records:");
    print_set_aside(records, out);
  } else if (!options.output) {
    print_set_aside_records(records, out);
  } else if (const Result<void> written = write_set_aside_segment(records, *options.output, out); written.has_error()) {
    out.finding({.what = "cannot write the segment: " + written.error().message(), .path = *options.output});
  }
}

}  // namespace braid::broker
