#include "storage/commitlog/maintenance/space_reserve.h"

#include <algorithm>
#include <bit>
#include <boost/system/errc.hpp>
#include <cerrno>
#include <chrono>
#include <cstring>

#include "storage/env/split_mix.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

constexpr const char* kReservePath = "reserve";
/// A large log reserves up to a 64th of its size, so that the live half of a file can be relocated on a full disk.
constexpr std::int64_t kRelocationReserveBytesMax = std::int64_t{512} << 20;

/// The first part that release_until() frees: enough for a few catalog entries and new files.
constexpr std::uint64_t kReservePartBytesMin = std::uint64_t{64} << 10;

/// How much of the file's size has blocks behind it.
Result<std::uint64_t> occupied_bytes(File& file) {
  TRY(const std::uint64_t size, file.size());
  TRY(const std::uint64_t allocated, file.allocated_bytes());
  return std::min(size, allocated);
}

/// Grows the reserve file, provided that as much space again remains free, or shrinks one that is too large for its
/// volume. A full disk is not an error here: it would postpone the tasks that free space.
class GrowReserve final : public StoreChore {
 public:
  GrowReserve(FileSystem& files, std::int64_t bytes, std::int64_t bytes_max, bool only_measures)
      : files_(files),
        bytes_(static_cast<std::uint64_t>(bytes)),
        bytes_max_(static_cast<std::uint64_t>(bytes_max)),
        only_measures_(only_measures) {}
  bool succeeded() const { return succeeded_; }
  std::int64_t found_bytes() const { return found_bytes_; }
  std::int64_t available_bytes() const { return available_bytes_; }

 private:
  Result<void> work() override {
    const Result<void> grown = grow();
    succeeded_ = grown.has_value();
    return is_disk_full(grown) ? protocol::ok() : grown;
  }

  Result<void> grow() {
    TRY(const std::unique_ptr<File> file, files_.open(kReservePath, {.mode = OpenMode::kCreate}));
    TRY(const std::uint64_t held, occupied_bytes(*file));
    found_bytes_ = static_cast<std::int64_t>(held);
    if (held > bytes_max_) return file->truncate(bytes_max_);
    if (held >= bytes_) return protocol::ok();
    TRY(const DiskSpace space, files_.space());
    available_bytes_ = static_cast<std::int64_t>(std::min(space.available_bytes, 2 * bytes_));
    if (only_measures_ || space.available_bytes + held < 2 * bytes_) return file_error(ENOSPC);
    const Result<void> occupied = occupy_space(*file, bytes_);
    if (occupied.has_error()) TRY_DO(file->truncate(held));
    return occupied;
  }

  FileSystem& files_;
  const std::uint64_t bytes_;
  const std::uint64_t bytes_max_;
  const bool only_measures_;
  std::int64_t found_bytes_ = 0;
  std::int64_t available_bytes_ = 0;
  bool succeeded_ = false;
};

}  // namespace

Result<void> occupy_space(File& file, std::uint64_t bytes) {
  TRY(const std::uint64_t size, file.size());
  TRY(const std::uint64_t before, occupied_bytes(file));
  const auto allocated = file.allocate(0, bytes);
  if (allocated.has_error() && allocated.error() != boost::system::errc::operation_not_supported) return allocated;
  // On ZFS, fallocate succeeds and reserves nothing.
  TRY(const std::uint64_t after, occupied_bytes(file));
  if (after >= bytes) return protocol::ok();
  SplitMix random(bytes);  // zeros would take no space on a compressing file system
  protocol::Bytes piece(kZerosBytes);
  for (std::uint64_t at = before == size ? size : 0; at < bytes; at += piece.size()) {
    for (std::size_t index = 0; index < piece.size(); index += sizeof(std::uint64_t)) {
      const std::uint64_t word = random.next();
      std::memcpy(&piece[index], &word, sizeof word);
    }
    TRY_DO(file.write(at, ByteView(piece).first(std::min<std::size_t>(piece.size(), bytes - at))));
  }
  return protocol::ok();
}

std::int64_t reserve_bytes_for(std::int64_t log_bytes, VolumeSizes volume) {
  const auto share = static_cast<std::int64_t>(std::bit_floor(static_cast<std::uint64_t>(log_bytes / 4)));
  const std::int64_t wanted = std::max(std::clamp(share, kSpaceReserveBytesMin, kSpaceReserveBytesMax),
                                       std::min(share / 16, kRelocationReserveBytesMax));
  return std::min(wanted, volume.reserve_bytes_max());
}

Result<void> SpaceReserve::load() {
  const auto file = files_.open(kReservePath, {.mode = OpenMode::kRead});
  if (file.has_error()) return is_missing(file.error()) ? protocol::ok() : Result<void>(file.error());
  TRY(const std::uint64_t bytes, occupied_bytes(**file));
  held_bytes_ = static_cast<std::int64_t>(bytes);
  return protocol::ok();
}

std::int64_t SpaceReserve::floor_bytes() const { return std::max(whole_bytes_ / 4 * 3, kSpaceReserveBytesMin); }

ReserveState SpaceReserve::state() const {
  const bool released = is_released();
  return {.is_released = released,
          .left_bytes = released ? usable_bytes_ - used_bytes_ : held_bytes(),
          .floor_bytes = floor_bytes(),
          .can_free_more = held_bytes() > 0};
}

/// Returns false if the file is missing or not larger, or if a copy-on-write file system has no space to truncate it.
bool SpaceReserve::shorten(std::uint64_t bytes) {
  const auto file = files_.open(kReservePath, {.mode = OpenMode::kWrite});
  if (file.has_error()) return false;
  const Result<std::uint64_t> size = (*file)->size();
  if (size.has_error() || *size <= bytes || (*file)->truncate(*size - bytes).has_error()) return false;
  releases_.fetch_add(1);
  held_bytes_ = static_cast<std::int64_t>(*size - bytes);
  return true;
}

Result<void> SpaceReserve::release_above_floor() {
  const std::int64_t bytes = held_bytes_ - floor_bytes();
  return bytes <= 0 || shorten(static_cast<std::uint64_t>(bytes)) ? protocol::ok() : release();
}

Result<void> SpaceReserve::release() {
  const Result<void> removed = remove_tree(files_, kReservePath);
  releases_.fetch_add(1);
  held_bytes_ = 0;
  return is_disk_full(removed) ? protocol::ok() : removed;
}

Result<void> SpaceReserve::release_until(const std::function<Result<void>()>& attempt) {
  for (std::uint64_t bytes = kReservePartBytesMin; shorten(bytes); bytes *= 2) {
    if (const Result<void> done = attempt(); !is_disk_full(done)) return done;
  }
  TRY_DO(release());
  return attempt();
}

std::unique_ptr<StoreChore> SpaceReserve::next_chore(std::int64_t log_bytes, VolumeSizes volume,
                                                     protocol::Instant now) {
  const std::int64_t bytes = reserve_bytes_for(log_bytes, volume);
  const bool is_too_small =
      log_bytes / 4 >= kSpaceReserveBytesMin && bytes > std::min<std::int64_t>(held_bytes_, whole_bytes_);
  if (now < retry_at_ || (!is_released() && !is_too_small)) return nullptr;
  auto task = std::make_unique<GrowReserve>(files_, bytes, volume.reserve_bytes_max(), is_lent_.exchange(false));
  task->then(
      [this, &done = *task, bytes, now, releases = releases_.load(), used = used_bytes_.load()](bool /*disk_full*/) {
        // After a restart on a full disk, the task finds what the last run reserved.
        const std::int64_t held = done.succeeded() ? bytes : done.found_bytes();
        if (releases == releases_.load()) held_bytes_ = held;
        if (done.succeeded()) {
          whole_bytes_ = bytes;
          usable_bytes_ = used_bytes_ + held;
          restored_releases_.store(releases);
        } else {
          whole_bytes_ = std::max(whole_bytes_.load(), bytes);
          usable_bytes_ = used + held + done.available_bytes();
          retry_at_ = now + std::chrono::milliseconds(kDiskFullRetryMs);
        }
      });
  return task;
}

}  // namespace braid::storage
