#include "storage/cleaner/retention/grace_period.h"

#include <memory>
#include <string>

#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/cleaner/limits.h"
#include "storage/env/whole_file.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

constexpr std::uint8_t kCleanerStateVersion = 1;
constexpr std::size_t kCleanerStateCrcBytes = 4;
constexpr std::size_t kCleanerStateFixedBytes = kCleanerStateCrcBytes + 1 + 1 + 8 + 8;

struct SavedState {
  GracePeriod period;
  std::int64_t last_run_ms = 0;
};

Result<SavedState> read_cleaner_state(FileSystem& files) {
  TRY(const std::unique_ptr<File> file, files.open(kCleanerStatePath, {}));
  TRY(const std::uint64_t size, file->size());
  if (size < kCleanerStateFixedBytes || size > kCleanerStateBytesMax) return make_error_code(StorageErrc::corrupt);
  protocol::Bytes bytes(size);
  TRY_DO(file->read(0, bytes));
  protocol::Reader in(bytes);
  if (in.u32() != protocol::crc32c(ByteView(bytes).subspan(kCleanerStateCrcBytes)) || in.u8() != kCleanerStateVersion)
    in.fail();
  SavedState saved;
  saved.period.reason = static_cast<GracePeriod::Reason>(in.u8());
  saved.last_run_ms = in.i64();
  saved.period.elapsed_ms = in.i64();
  while (in.ok() && in.remaining() > 0) saved.period.topics.insert(in.uuid());
  if (!in.ok() || saved.period.reason > GracePeriod::Reason::kClockJump) return make_error_code(StorageErrc::corrupt);
  return saved;
}

}  // namespace

GracePeriod GracePeriod::load(FileSystem& files, const std::set<TopicId>& existing, std::int64_t now_ms) {
  if (existing.empty()) return {};
  const auto saved = read_cleaner_state(files);
  if (saved.has_error()) return {.reason = Reason::kUpgrade, .topics = existing};
  if (now_ms <= later_by(saved->last_run_ms, kClockJumpMs)) return saved->period;
  return {.reason = saved->period.reason == Reason::kUpgrade ? Reason::kUpgrade : Reason::kClockJump,
          .topics = existing};
}

Result<void> GracePeriod::save(FileSystem& files, std::int64_t now_ms) const {
  protocol::Bytes bytes(kCleanerStateFixedBytes + topics.size() * sizeof(TopicId));
  const MutableBytes body = MutableBytes(bytes).subspan(kCleanerStateCrcBytes);
  protocol::Writer out(body);
  out.u8(kCleanerStateVersion);
  out.u8(static_cast<std::uint8_t>(reason));
  out.i64(now_ms);
  out.i64(elapsed_ms);
  for (const TopicId& topic : topics) out.uuid(topic);
  protocol::Writer(bytes).u32(protocol::crc32c(body));

  return replace_whole_file(files, kCleanerStatePath, bytes);
}

void GracePeriod::restrict(const TopicId& topic, CleaningPolicy& policy) const {
  if (!topics.contains(topic)) return;
  policy.retention_ms = -1;
  policy.compacts = false;
  if (reason == Reason::kUpgrade) policy.retention_bytes = -1;
}

}  // namespace braid::storage
