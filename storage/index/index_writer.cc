#include "storage/index/index_writer.h"

#include <algorithm>
#include <boost/system/errc.hpp>
#include <cstddef>
#include <iterator>

#include "protocol/base/check.h"
#include "storage/consumequeue/tag_hash.h"
#include "storage/env/file_syncs.h"
#include "storage/env/io_admission.h"
#include "storage/errors.h"
#include "storage/index/limits.h"
#include "storage/index/record_tag.h"

namespace braid::storage {

Result<std::vector<std::int64_t>> IndexWriter::add(const Input& input, IndexedPartition& partition) {
  TRY(auto hashes, extract(input, partition));
  if (partition.checksums) partition.checksums->append(input.span.begin, hashes);
  for (TagQueue& queue : partition.queues) {
    TRY_DO(ensure_directory(kTagQueueDirectory));
    TRY_DO(queue.append(files_, input.span.begin, hashes, unsynced_));
  }
  TRY_DO(add_keys(input.id));
  if (partition.keys_end) partition.keys_end = std::max(*partition.keys_end, input.span.end);
  return hashes;
}

Result<std::vector<std::int64_t>> IndexWriter::extract(const Input& input, const IndexedPartition& partition) {
  const IndexKeyHasher hash_key(input.topic_name);
  const Offset keys_begin = partition.keys_end.value_or(input.span.end);
  std::vector<std::int64_t> hashes(input.span.size());
  keys_.clear();
  for (const ByteView bytes : input.batches) {
    const protocol::RecordBatch batch(bytes);
    const bool is_control = batch.control();
    const auto take = [&](const protocol::Record& record, ByteView /*encoded*/) {
      const Offset offset{record.offset};
      if (offset < input.span.begin || offset >= input.span.end) return offset < input.span.end;
      if (!partition.tag_header.empty()) {
        hashes[static_cast<std::size_t>(offset.value - input.span.begin.value)] =
            is_control ? kControlTagHash : tag_hash(tag_of(record, partition.tag_header));
      }
      if (record.key && !is_control && offset >= keys_begin && offset < RecordAddress::kOffsetEnd)
        keys_.push_back({hash_key(protocol::as_text(*record.key)), offset, record.timestamp});
      return true;
    };
    TRY_DO(records_.for_each(batch, take));
  }
  return hashes;
}

Result<void> IndexWriter::add_keys(const IndexedId& id) {
  // After a truncation, offsets are indexed again. The ends say which file is responsible for each.
  for (IndexFileInfo& info : infos_)
    if (const auto end = info.ends.find(id); end != info.ends.end() && !keys_.empty())
      end->second = std::min(end->second, keys_.front().offset);
  for (std::span<const Key> rest = keys_; !rest.empty();) {
    TRY_DO(prepare_index_file());
    const std::size_t count =
        std::min(rest.size(), static_cast<std::size_t>(geometry_.entries - active_->next_entry()));
    for (const Key& key : rest.first(count))
      active_->add(key.hash, RecordAddress{id.queue, key.offset}.encode(), key.timestamp);
    infos_.back().next_entry = active_->next_entry();
    infos_.back().ends[id] = Offset{rest[count - 1].offset.value + 1};
    rest = rest.subspan(count);
  }
  return protocol::ok();
}

/// Afterwards the active file has space, and less than a piece in its buffer.
Result<void> IndexWriter::prepare_index_file() {
  const bool is_closed = infos_.empty() || is_last_file_closed();
  if (!active_ && !is_closed) {
    TRY(active_, IndexFileWriter::open(files_, index_file_path(infos_.back().created_ms), geometry_));
  }
  if (!is_closed && active_->next_entry() < geometry_.entries) return active_->write_entries(kIoPieceBytes);
  if (active_) {
    TRY_DO(active_->sync());
  }
  TRY_DO(ensure_directory(kIndexFileDirectory));
  const std::int64_t created_ms = unused_name_ms();
  TRY(active_, IndexFileWriter::create(files_, index_file_path(created_ms), geometry_));
  infos_.push_back({created_ms});
  return protocol::ok();
}

std::int64_t IndexWriter::unused_name_ms() const {
  std::int64_t name_ms = std::max(clock_.wall_now().milliseconds, replacement_ ? replacement_->created_ms + 1 : 0);
  for (const IndexFileInfo& info : infos_) name_ms = std::max(name_ms, info.created_ms + 1);
  return name_ms;
}

bool IndexWriter::is_last_file_closed() const {
  const std::int64_t created_ms = infos_.back().created_ms;
  if (replacement_ && replacement_->replaced_ms == created_ms) return true;
  return infos_.size() < kIndexFilesRolledByTimeMax &&
         clock_.wall_now().milliseconds - created_ms >= std::max(roll_ms_, kIndexFileRollMsMin);
}

void IndexWriter::note_losses(const KeyLosses& losses) {
  const auto replaced_ms = replacement_ ? std::optional(replacement_->replaced_ms) : std::nullopt;
  const std::int64_t deadline_ms = deadlines_.apply(losses, infos_, replaced_ms);
  if (replacement_) replacement_->deadline_ms = std::min(replacement_->deadline_ms, deadline_ms);
}

std::optional<std::map<IndexedId, OffsetSpan>> IndexWriter::begin_replacement() {
  if (replacement_ || deadlines_.files.empty()) return std::nullopt;
  const std::int64_t now_ms = clock_.wall_now().milliseconds;
  const auto due = std::ranges::find_if(infos_, [&](const IndexFileInfo& info) {
    const auto deadline = deadlines_.files.find(info.created_ms);
    return deadline != deadlines_.files.end() && deadline->second <= now_ms;
  });
  if (due == infos_.end()) return std::nullopt;
  replacement_ = Replacement{.replaced_ms = due->created_ms, .created_ms = unused_name_ms()};
  return spans_of_last_file({infos_.begin(), std::next(due)});
}

Result<void> IndexWriter::add_again(const Input& input) {
  protocol::check(awaits_records(), "a replacement has been begun");
  TRY_DO(extract(input, {.keys_end = input.span.begin}));
  if (keys_.empty()) return protocol::ok();
  std::optional<IndexFileWriter>& file = replacement_->file;
  if (!file) {
    TRY(file, IndexFileWriter::create(files_, index_file_path(replacement_->created_ms), geometry_));
  }
  if (std::ssize(keys_) > geometry_.entries - file->next_entry()) return make_error_code(StorageErrc::too_large);
  TRY_DO(file->write_entries());
  for (const Key& key : keys_) file->add(key.hash, RecordAddress{input.id.queue, key.offset}.encode(), key.timestamp);
  return protocol::ok();
}

Result<void> IndexWriter::exchange_files() {
  if (!replacement_ || !replacement_->is_complete) return protocol::ok();
  std::optional<IndexFileWriter>& file = replacement_->file;
  // It may have expired meanwhile.
  if (const auto replaced = std::ranges::find(infos_, replacement_->replaced_ms, &IndexFileInfo::created_ms);
      replaced != infos_.end()) {
    if (file) {
      TRY_DO(file->sync());
      TRY_DO(ensure_directory(kIndexFileDirectory));
    }
    if (std::next(replaced) == infos_.end()) active_.reset();
    if (file) {
      replaced->created_ms = replacement_->created_ms;
      replaced->next_entry = file->next_entry();
      if (replacement_->deadline_ms < INT64_MAX) deadlines_.files[replaced->created_ms] = replacement_->deadline_ms;
    } else {
      infos_.erase(replaced);
    }
  }
  replacement_.reset();
  return protocol::ok();
}

Result<void> IndexWriter::ensure_directory(std::string_view directory) {
  if (directories_.contains(directory)) return protocol::ok();
  const auto made = files_.make_directory(directory);
  if (made.has_error() && made.error() != boost::system::errc::file_exists) return made;
  directories_.insert(directory);
  return protocol::ok();
}

Result<void> IndexWriter::commit(IndexCheckpoint& checkpoint, const IndexCheckpoint* previous) {
  expire_index_files(checkpoint);
  Result<void> stored = exchange_files();
  checkpoint.files = infos_;
  if (stored.has_value()) stored = sync();
  // The deadlines come first, because a restart finds further losses by comparing the log with the checkpoint.
  if (stored.has_value() && deadlines_ != stored_deadlines_) stored = deadlines_.store(files_);
  if (stored.has_value()) {
    stored_deadlines_ = deadlines_;
    stored = store_index_checkpoint(files_, checkpoint, previous);
  }
  if (stored.has_value()) deadlines_.prune(checkpoint);
  // Also after a failure, because it may be a full disk. The old checkpoint then causes a rebuild at worst.
  TRY_DO(remove_unlisted(checkpoint));
  return stored;
}

void IndexWriter::expire_index_files(const IndexCheckpoint& checkpoint) {
  for (IndexFileInfo& info : infos_) {
    std::erase_if(info.ends, [&](const auto& end) {
      const auto found = checkpoint.partitions.find(end.first);
      return found == checkpoint.partitions.end() || !found->second->keys_end || found->second->start >= end.second;
    });
  }
  if (!infos_.empty() && infos_.back().ends.empty()) active_.reset();
  std::erase_if(infos_, [](const IndexFileInfo& info) { return info.ends.empty(); });
}

Result<void> IndexWriter::sync() {
  if (active_) {
    TRY_DO(active_->sync());
  }
  // An fsync of a tag queue is not repeated: its entries have checksums, so a loss is detected.
  const auto paths = std::exchange(unsynced_, {});
  const auto directories = std::exchange(directories_, {});
  TRY_DO(sync_files(files_, PathSet(paths.begin(), paths.end())));
  for (const std::string_view directory : directories) TRY_DO(files_.sync_directory(directory));
  return protocol::ok();
}

Result<void> IndexWriter::remove_unlisted(const IndexCheckpoint& checkpoint) {
  std::set<std::string> listed;
  for (const IndexFileInfo& info : checkpoint.files) listed.insert(index_file_path(info.created_ms));
  if (replacement_) listed.insert(index_file_path(replacement_->created_ms));
  for (const auto& [id, partition] : checkpoint.partitions) {
    for (const TagQueue& queue : partition->queues)
      for (std::size_t i = 0; i < queue.file_ends.size(); ++i) listed.insert(queue.path(i));
  }
  for (const std::string_view directory : {kIndexFileDirectory, kTagQueueDirectory}) {
    const auto entries = files_.list(directory);
    if (entries.has_error() && is_missing(entries.error())) continue;
    if (entries.has_error()) return entries.error();
    for (const DirectoryEntry& entry : *entries) {
      const std::string path = std::string(directory) + "/" + entry.name;
      if (entry.kind != FileKind::kFile || listed.contains(path)) continue;
      TRY_DO(files_.remove_file(path));
      unsynced_.erase(path);
    }
  }
  return protocol::ok();
}

}  // namespace braid::storage
