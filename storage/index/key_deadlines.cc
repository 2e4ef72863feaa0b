#include "storage/index/key_deadlines.h"

#include <algorithm>
#include <iterator>

#include "protocol/wire/reader.h"
#include "storage/errors.h"
#include "storage/files/number_file.h"

namespace braid::storage {

std::int64_t KeyDeadlines::apply(const KeyLosses& losses, std::span<const IndexFileInfo> infos,
                                 std::optional<std::int64_t> watched_ms) {
  std::int64_t watched_deadline_ms = INT64_MAX;
  for (auto& [created_ms, deadline_ms] : files) deadline_ms = std::min(deadline_ms, losses.deadline_ms_max);
  for (const auto& [id, loss] : losses.partitions) {
    if (loss.generation > 0) generations[id] = loss.generation;
    for (const IndexFileInfo& info : infos) {
      const auto end = info.ends.find(id);
      if (end == info.ends.end()) continue;
      const std::int64_t deadline_ms = std::min(loss.deadline_ms, losses.deadline_ms_max);
      std::int64_t& earliest_ms = files.try_emplace(info.created_ms, deadline_ms).first->second;
      earliest_ms = std::min(earliest_ms, deadline_ms);
      if (info.created_ms == watched_ms) watched_deadline_ms = std::min(watched_deadline_ms, deadline_ms);
      if (end->second >= loss.end) break;
    }
  }
  return watched_deadline_ms;
}

void KeyDeadlines::prune(const IndexCheckpoint& checkpoint) {
  std::erase_if(files, [&](const auto& each) {
    return std::ranges::find(checkpoint.files, each.first, &IndexFileInfo::created_ms) == checkpoint.files.end();
  });
  std::erase_if(generations, [&](const auto& each) { return !checkpoint.partitions.contains(each.first); });
}

Result<KeyDeadlines> KeyDeadlines::load(FileSystem& directory) {
  TRY(const Bytes bytes, load_number_file(directory, kKeyDeadlinesPath));
  KeyDeadlines loaded;
  if (bytes.empty()) return loaded;
  protocol::Reader in(bytes);
  for (std::int64_t left = in.i64(); left > 0 && in.ok(); --left) {
    const std::int64_t created_ms = in.i64();
    loaded.files[created_ms] = in.i64();
  }
  while (in.ok() && in.remaining() > 0) {
    const IndexedId id{in.uuid(), QueueId{static_cast<std::int32_t>(in.i64())}};
    loaded.generations[id] = static_cast<std::uint32_t>(in.i64());
  }
  if (!in.ok()) return make_error_code(StorageErrc::corrupt);
  return loaded;
}

Result<void> KeyDeadlines::store(FileSystem& directory) const {
  NumberList numbers;
  numbers.add({std::ssize(files)});
  for (const auto& [created_ms, deadline_ms] : files) numbers.add({created_ms, deadline_ms});
  for (const auto& [id, generation] : generations) {
    numbers.add_id(id.topic);
    numbers.add({id.queue.value, generation});
  }
  return store_number_file(directory, kKeyDeadlinesPath, numbers);
}

std::map<IndexedId, OffsetSpan> spans_of_last_file(std::span<const IndexFileInfo> infos) {
  std::map<IndexedId, OffsetSpan> spans;
  for (const auto& [id, end] : infos.back().ends) {
    OffsetSpan& span = spans[id] = {Offset{0}, end};
    for (const IndexFileInfo& earlier : infos.first(infos.size() - 1))
      if (const auto found = earlier.ends.find(id); found != earlier.ends.end())
        span.begin = std::max(span.begin, found->second);
  }
  return spans;
}

}  // namespace braid::storage
