#include "broker/schedule/timer_checkpoint.h"

#include <memory>
#include <set>
#include <string>

#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/env/whole_file.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

constexpr std::int8_t kTimerCheckpointFormat = 0;

std::string timer_checkpoint_path(const TimerDirectory& directory) { return directory.path + "/checkpoint"; }

}  // namespace

protocol::Result<void> TimerCheckpoint::write(const TimerDirectory& directory) const {
  constexpr std::size_t kFixedBytes = 4 + 1 + 8 + 4 + 4 + 4;
  constexpr std::size_t kItemBytes = 24;  // of a run and of a tombstone
  protocol::Bytes bytes(kFixedBytes + kItemBytes * (runs.size() + tombstones.size()));
  const protocol::MutableBytes body = protocol::MutableBytes(bytes).subspan(sizeof(std::uint32_t));
  protocol::Writer out(body);
  out.i8(kTimerCheckpointFormat);
  out.i64(scanned.end);
  out.i32(scanned.epoch);
  out.u32(static_cast<std::uint32_t>(runs.size()));
  for (const TimerRun::Summary& run : runs) {
    out.u64(run.id);
    out.u32(run.count);
    out.u32(run.position);
    out.i64(run.offset_min);
  }
  out.u32(static_cast<std::uint32_t>(tombstones.size()));
  for (const auto& [key, offset] : tombstones) {
    out.u64(key.low);
    out.u64(key.high);
    out.i64(offset);
  }
  protocol::Writer(bytes).u32(protocol::crc32c(body));
  return storage::replace_whole_file(*directory.files, timer_checkpoint_path(directory), bytes,
                                     storage::FileSync::kNothing, ".new");
}

protocol::Result<TimerCheckpoint> TimerCheckpoint::read(const TimerDirectory& directory) {
  constexpr std::uint64_t kBytesMax = std::uint64_t{1} << 30;
  TRY(const std::unique_ptr<storage::File> file, directory.files->open(timer_checkpoint_path(directory), {}));
  TRY(const std::uint64_t size_bytes, file->size());
  if (size_bytes > kBytesMax) return make_error_code(storage::StorageErrc::corrupt);
  protocol::Bytes bytes(size_bytes);
  TRY(const std::size_t read_bytes, file->read(0, bytes));
  protocol::Reader in(protocol::ByteView(bytes).first(read_bytes));
  const std::uint32_t crc = in.u32();
  if (!in.ok() || crc != protocol::crc32c(protocol::ByteView(bytes).subspan(sizeof crc))) in.fail();
  if (in.i8() != kTimerCheckpointFormat) in.fail();
  TimerCheckpoint checkpoint{{in.i64(), in.i32()}};
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    checkpoint.runs.push_back({in.u64(), in.u32(), in.u32(), in.i64()});
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const RecordKeyHash key{in.u64(), in.u64()};
    checkpoint.tombstones.emplace_back(key, in.i64());
  }
  if (!in.ok() || in.remaining() != 0) return make_error_code(storage::StorageErrc::corrupt);
  return checkpoint;
}

protocol::Result<void> TimerCheckpoint::remove_other_files(const TimerDirectory& directory) const {
  std::set<std::string> named{timer_checkpoint_path(directory)};
  for (const TimerRun::Summary& run : runs) named.insert(directory.path_of(run.id));
  TRY(const std::vector<storage::DirectoryEntry> entries, directory.files->list(directory.path));
  for (const storage::DirectoryEntry& entry : entries) {
    const std::string path = directory.path + "/" + entry.name;
    if (!named.contains(path)) TRY_DO(directory.files->remove_file(path));
  }
  return protocol::ok();
}

}  // namespace braid::broker
