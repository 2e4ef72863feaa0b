#include "tools/cli/set_aside_list.h"

#include <fmt/format.h>
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "broker/config/value.h"
#include "broker/replication/service/side_files.h"
#include "protocol/base/crc32c.h"
#include "storage/env/posix_file_system.h"
#include "storage/errors.h"
#include "storage/inspect/directory_view.h"
#include "storage/inspect/shard_snapshot.h"
#include "storage/segment/batch_scanner.h"
#include "tools/cli/partition_scan.h"

namespace braid::broker {
namespace {

using protocol::Result;

constexpr std::size_t kSetAsideWindowBytes = 64 << 10;

/// Calls `visit(file, position, header)` for each batch of a file, until it fails or the output has had enough.
template <class Visit>
Result<void> walk_set_aside_file(storage::FileSystem& shard, const std::string& path, storage::InspectOutput& out,
                                 const Visit& visit) {
  TRY(const std::unique_ptr<storage::File> file, shard.open(path, {}));
  TRY(const std::uint64_t size, file->size());
  storage::BatchScanner scanner(*file, static_cast<std::int64_t>(size), kSetAsideWindowBytes);
  for (std::int64_t position = 0; std::cmp_less(position, size) && !out.enough();) {
    TRY(const std::optional<storage::BatchSummary> header, scanner.header_at(position));
    if (!header) return make_error_code(storage::StorageErrc::corrupt);
    TRY_DO(visit(*file, position, *header));
    position += header->bytes;
    out.progress(path);
  }
  return protocol::ok();
}

/// The folder's name is PARTITION-EPOCH-TOPIC_ID.
SetAsideRecords describe_set_aside_file(storage::FileSystem& shard, const std::string& topic, const std::string& folder,
                                        const std::string& path, storage::InspectOutput& out) {
  constexpr std::size_t kTopicIdCharacters = 22;
  SetAsideRecords records{
      .file = path,
      .topic = topic,
      .topic_id = folder.substr(folder.size() - std::min(folder.size(), kTopicIdCharacters)),
      .partition = static_cast<std::int32_t>(parse_integer(folder.substr(0, folder.find('-'))).value_or(-1))};
  const auto note = [&](storage::File& /*file*/, std::int64_t position, const storage::BatchSummary& header) {
    if (position == 0) records.start = header.base;
    records.end = header.end;
    records.bytes += header.bytes;
    return protocol::ok();
  };
  if (const Result<void> walked = walk_set_aside_file(shard, path, out, note); walked.has_error())
    out.finding({.what = "cannot read all set-aside records: " + walked.error().message(), .path = path});
  return records;
}

Result<void> add_set_aside_files(storage::FileSystem& shard, storage::InspectOutput& out,
                                 std::vector<SetAsideRecords>& found) {
  const auto topics = shard.list(kDiscardedDirectory);
  if (topics.has_error()) return storage::is_missing(topics.error()) ? protocol::ok() : topics.error();
  for (const storage::DirectoryEntry& topic : *topics) {
    if (topic.kind != storage::FileKind::kDirectory) continue;
    TRY(const auto folders, shard.list(fmt::format("{}/{}", kDiscardedDirectory, topic.name)));
    for (const storage::DirectoryEntry& folder : folders) {
      if (folder.kind != storage::FileKind::kDirectory) continue;
      const std::string parent = fmt::format("{}/{}/{}", kDiscardedDirectory, topic.name, folder.name);
      TRY(const auto files, shard.list(parent));
      for (const storage::DirectoryEntry& file : files)
        if (file.name.ends_with(storage::kLogSuffix))
          found.push_back(
              describe_set_aside_file(shard, topic.name, folder.name, fmt::format("{}/{}", parent, file.name), out));
    }
  }
  return protocol::ok();
}

Result<void> add_unplaced_partitions(storage::FileSystem& shard, const storage::DirectoryId& own,
                                     const storage::DirectoryRecord& ledger, std::vector<SetAsideRecords>& found) {
  storage::DirectoryView captured(shard, "");
  TRY(const auto snapshot, storage::ShardSnapshot::open(captured, ""));
  for (const storage::PartitionId stored : snapshot->store().partitions()) {
    const storage::PartitionView view = snapshot->store().view(stored);
    const storage::DirectoryRecord::PartitionName key{view.topic, view.queue.value};
    const auto place = ledger.partitions.find(key);
    const bool is_known = place != ledger.partitions.end();
    // The ledger does not list the metadata's own partition.
    if (view.start == view.end || (is_known ? place->second == own : own == ledger.self)) continue;
    // The target of a move is listed too, because the move may be waiting for this copy to be saved.
    found.push_back({.kind = is_known ? SetAsideRecords::Kind::kSpare : SetAsideRecords::Kind::kUnknown,
                     .topic = std::string(view.name),
                     .topic_id = protocol::to_text(view.topic),
                     .partition = view.queue.value,
                     .start = view.start,
                     .end = view.end,
                     .bytes = view.size_bytes});
  }
  return protocol::ok();
}

Result<void> add_set_aside(const SurveyedDirectory& directory, const storage::DirectoryRecord* ledger,
                           storage::InspectOutput& out, std::vector<SetAsideRecords>& found) {
  TRY(const auto shard, storage::open_posix_file_system(directory.path + "/shard-0"));
  TRY_DO(add_set_aside_files(*shard, out, found));
  if (directory.kind != SurveyedDirectory::Kind::kMember) return protocol::ok();
  if (ledger != nullptr) return add_unplaced_partitions(*shard, directory.record.self, *ledger, found);
  out.note("only the files of " + directory.path + " are listed; add the metadata directory to check its log too");
  return protocol::ok();
}

Result<void> scan_set_aside_shard(const SetAsideRecords& records, storage::InspectOutput& out,
                                  const BatchVisitor& visit) {
  TRY(const auto shard, storage::open_posix_file_system(records.directory + "/shard-0"));
  if (records.kind == SetAsideRecords::Kind::kFile) {
    protocol::Bytes bytes;
    const auto read = [&](storage::File& file, std::int64_t at, const storage::BatchSummary& header) -> Result<void> {
      bytes.resize(static_cast<std::size_t>(header.bytes));
      TRY(const std::size_t count, file.read(static_cast<std::uint64_t>(at), bytes));
      const protocol::RecordBatch batch(bytes);
      if (count < bytes.size() || !batch.crc_matches()) return make_error_code(storage::StorageErrc::corrupt);
      return visit(batch);
    };
    return walk_set_aside_file(*shard, records.file, out, read);
  }
  storage::DirectoryView captured(*shard, "");
  TRY(const auto partitions, storage::open_stored_topic(captured, records.topic));
  for (const storage::ReadablePartition& each : partitions) {
    if (each.queue.value != records.partition || protocol::to_text(each.topic) != records.topic_id) continue;
    scan_stored_partition(records.topic, each, out, visit);
    return protocol::ok();
  }
  return make_error_code(storage::StorageErrc::unknown_partition);
}

}  // namespace

std::vector<SetAsideRecords> list_set_aside(const std::vector<SurveyedDirectory>& directories,
                                            storage::InspectOutput& out) {
  std::vector<SetAsideRecords> all;
  for (const SurveyedDirectory& directory : directories) {
    if (directory.kind == SurveyedDirectory::Kind::kEmpty || directory.kind == SurveyedDirectory::Kind::kUnusable) {
      out.finding({.what = directory.problem.empty() ? "not a Braid data directory" : directory.problem,
                   .path = directory.path});
      continue;
    }
    const auto metadata = std::ranges::find_if(directories, [&](const SurveyedDirectory& each) {
      return each.kind == SurveyedDirectory::Kind::kMember && each.record.self == directory.record.metadata;
    });
    std::vector<SetAsideRecords> found;
    const Result<void> listed =
        add_set_aside(directory, metadata == directories.end() ? nullptr : &metadata->record, out, found);
    if (listed.has_error()) out.finding({.what = listed.error().message(), .path = directory.path});
    for (SetAsideRecords& each : found) {
      const std::string name = fmt::format("{} {} {} {} {}", protocol::to_text(directory.record.self), each.file,
                                           each.topic_id, each.partition, each.end.value);
      each.id = fmt::format("{:08x}", protocol::crc32c(protocol::as_bytes(name)));
      each.directory = directory.path;
      all.push_back(std::move(each));
    }
  }
  return all;
}

void scan_set_aside(const SetAsideRecords& records, storage::InspectOutput& out, const BatchVisitor& visit) {
  if (const Result<void> scanned = scan_set_aside_shard(records, out, visit); scanned.has_error())
    out.finding({.what = "cannot export all records: " + scanned.error().message(), .path = records.directory});
}

}  // namespace braid::broker
