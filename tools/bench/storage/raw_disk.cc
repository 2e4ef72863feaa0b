#include "tools/bench/storage/raw_disk.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <thread>
#include <utility>

#include "protocol/base/check.h"
#include "storage/threads/doorbell.h"
#include "tools/bench/storage/machine.h"
#include "tools/bench/storage/measures.h"

namespace braid::storage {
namespace {

constexpr std::string_view kName = "raw";
constexpr std::size_t kBufferBytes = std::size_t{8} << 20;

double rate(std::uint64_t bytes, double seconds) {
  return static_cast<double>(bytes) / static_cast<double>(kMiB) / seconds;
}

template <class T>
T must(Result<T> result) {
  protocol::check(result.has_value(), "the disk does what the floor asks");
  return *std::move(result);
}

void must(const Result<void>& result) { protocol::check(result.has_value(), "the disk does what the floor asks"); }

}  // namespace

RawDisk::RawDisk(FileSystem& files, std::uint64_t bytes)
    : files_(files), bytes_(bytes), buffer_(must(AlignedBuffer::allocate(kBufferBytes))) {
  direct_ = must(files.open(kName, {.mode = OpenMode::kCreate, .direct = true}));
  std::ranges::fill(buffer_.bytes(), std::byte{0x5A});
  for (std::uint64_t at = 0; at < bytes; at += kMiB) must(direct_->write(at, buffer_.bytes().first(kMiB)));
  must(direct_->sync());
  buffered_ = must(files.open(kName, {.mode = OpenMode::kWrite}));
}

RawDisk::~RawDisk() {
  static_cast<void>(files_.remove_file(kName));  // what stays behind goes with the directory
}

std::uint64_t RawDisk::whole_blocks(std::uint64_t group_bytes) const {
  return std::min<std::uint64_t>((group_bytes + 4095) / 4096 * 4096, buffer_.size());
}

double RawDisk::write_direct(std::span<const std::uint32_t> sizes, std::uint64_t unsynced_max,
                             std::uint64_t total_bytes) {
  settle();
  const double begin = seconds_now();
  std::uint64_t done = 0;
  for (std::size_t i = 0; done < total_bytes; i = (i + 1) % sizes.size()) {
    const std::uint64_t group = whole_blocks(sizes[i]);
    write_group(group, unsynced_max);
    done += group;
  }
  return rate(done, seconds_now() - begin);
}

double RawDisk::write_new_blocks(std::span<const std::uint32_t> sizes, std::uint64_t unsynced_max,
                                 std::uint64_t total_bytes) {
  constexpr std::string_view kNewName = "raw-new";
  auto file = must(files_.open(kNewName, {.mode = OpenMode::kCreate, .direct = true}));
  const std::uint64_t bytes = total_bytes + whole_blocks(std::ranges::max(sizes));
  must(file->allocate(0, bytes));
  must(file->sync());
  std::swap(file, direct_);
  const std::uint64_t at = std::exchange(at_, 0);
  const std::uint64_t old_bytes = std::exchange(bytes_, bytes);
  const double figure = write_direct(sizes, unsynced_max, total_bytes);
  std::swap(file, direct_);
  at_ = at;
  bytes_ = old_bytes;
  must(files_.remove_file(kNewName));
  return figure;
}

void RawDisk::settle() {
  must(direct_->sync());
  unsynced_ = 0;
}

void RawDisk::write_group(std::uint64_t group, std::uint64_t unsynced_max) {
  if (at_ + group > bytes_) at_ = 0;
  must(direct_->write(at_, buffer_.bytes().first(group)));
  at_ += group;
  unsynced_ += group;
  if (unsynced_ < unsynced_max) return;
  settle();
}

double RawDisk::write_handed_over(std::span<const std::uint32_t> sizes, std::uint64_t unsynced_max,
                                  std::uint64_t total_bytes) {
  const protocol::Bytes source(whole_blocks(std::ranges::max(sizes)), std::byte{0x5A});
  const auto group = [&](std::uint64_t number) { return whole_blocks(sizes[number % sizes.size()]); };
  std::uint64_t groups = 0;
  std::uint64_t bytes = 0;
  for (; bytes < total_bytes; ++groups) bytes += group(groups);
  settle();
  Doorbell here;
  Doorbell there;
  std::atomic<std::uint64_t> filled{0};
  std::atomic<std::uint64_t> written{0};
  const double begin = seconds_now();
  std::thread writer([&] {
    while (written.load() < groups) {
      there.look();
      if (filled.load() > written.load()) {
        write_group(group(written.load()), unsynced_max);
        written.fetch_add(1);
        here.ring();
      } else {
        there.sleep(std::nullopt);
      }
    }
  });
  while (written.load() < groups) {
    here.look();
    if (filled.load() == written.load() && filled.load() < groups) {
      std::ranges::copy(ByteView(source).first(group(filled.load())), buffer_.bytes().begin());
      filled.fetch_add(1);
      there.ring();
    } else if (written.load() < groups) {
      here.sleep(std::nullopt);
    }
  }
  writer.join();
  return rate(bytes, seconds_now() - begin);
}

double RawDisk::write_buffered(std::uint64_t group_bytes, std::uint64_t total_bytes) {
  const double begin = seconds_now();
  std::uint64_t done = 0;
  std::uint64_t at = 0;
  for (; done < total_bytes; done += group_bytes, at += group_bytes) {
    if (at + group_bytes > bytes_) at = 0;
    must(buffered_->write(at, ByteView(buffer_.bytes()).first(group_bytes)));
  }
  const double seconds = seconds_now() - begin;
  must(buffered_->sync());
  return rate(done, seconds);
}

double RawDisk::sync_seconds(int times) {
  double spent = 0;
  for (int i = 0; i < times; ++i) {
    must(direct_->write(static_cast<std::uint64_t>(i) * 4096, buffer_.bytes().first(4096)));
    const double begin = seconds_now();
    must(direct_->sync());
    spent += seconds_now() - begin;
  }
  return spent / times;
}

double RawDisk::read_through(std::uint64_t piece_bytes) {
  const double begin = seconds_now();
  for (std::uint64_t at = 0; at + piece_bytes <= bytes_; at += piece_bytes)
    must(buffered_->read(at, buffer_.bytes().first(piece_bytes)));
  return rate(bytes_, seconds_now() - begin);
}

}  // namespace braid::storage
