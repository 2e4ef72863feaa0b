#pragma once

#include <boost/system/error_code.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

/// The seam below everything that storage does to a disk. Two implementations: PosixFileSystem, and MemoryFileSystem,
/// which forgets, tears and fails on purpose. Both pass file_system_contract_test.
namespace braid::storage {

using protocol::ByteView;
using protocol::MutableBytes;
using protocol::Result;

class IoScheduler;

/// An errno as an error, in boost's system category: compare it with boost::system::errc values.
boost::system::error_code file_error(int error_number);
/// True for the error that says that there is no such file or directory.
bool is_missing(const boost::system::error_code& error);
/// True for ENOSPC and EDQUOT, the errors that go away when space is freed.
bool is_disk_full(const boost::system::error_code& error);
template <class T>
bool is_disk_full(const Result<T>& result) {
  return result.has_error() && is_disk_full(result.error());
}

enum class OpenMode {
  kRead,       // must exist; writes fail with EBADF
  kWrite,      // read and write; must exist
  kCreate,     // read and write; made empty when missing
  kCreateNew,  // read and write; EEXIST when it exists
};

struct OpenOptions {
  OpenMode mode = OpenMode::kRead;
  bool direct = false;     // past the page cache where the file system allows it: File::direct() says whether
  bool read_ahead = true;  // false: the kernel reads only what is asked for, as behind a file that is being written
};

struct FileRange {
  std::uint64_t at = 0;
  std::uint64_t bytes = 0;
};

/// One open file; closing it syncs nothing. Any thread, also several at once; calls block on the disk, so never on a
/// loop. A write that overlaps another in time leaves either's bytes in the overlap.
///
/// After a failed sync() or an error of write() other than "disk full" nothing is known about what the file holds since
/// the last good sync(): a second sync() may claim success for bytes that are lost. The caller stops.
class File {
 public:
  virtual ~File() = default;
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  /// Reads until `into` is full or the file ends; returns the bytes read. On a direct file `at`, address and size of
  /// `into` are multiples of kDirectAlignmentBytes (checked); the file's end need not be.
  Result<std::size_t> read(std::uint64_t at, MutableBytes into);

  /// Writes all of it, growing the file where needed, however many calls that takes. On an error any part may have
  /// been written. Alignment as for read(), piece by piece. Nothing is durable before sync().
  Result<void> write(std::uint64_t at, ByteView bytes);
  Result<void> write(std::uint64_t at, std::span<const ByteView> pieces);

  /// Bytes and size of the file are durable when it returns; its name is not (FileSystem::sync_directory).
  virtual Result<void> sync() = 0;
  /// Sends the dirty pages of the range to the disk and waits, which does not make them durable. write() does this on a
  /// paced thread, so that no later sync floods the disk. An error counts as a failed sync().
  virtual Result<void> write_back(FileRange /*range*/) { return protocol::ok(); }
  /// Cuts the file, or grows it by a hole that reads as zeros.
  virtual Result<void> truncate(std::uint64_t size_bytes) = 0;
  /// Takes space for [at, at + bytes) and grows the file to its end; new bytes read as zeros. EOPNOTSUPP where the file
  /// system can't.
  virtual Result<void> allocate(std::uint64_t at, std::uint64_t bytes) = 0;
  /// Makes the range read as zeros and frees its whole blocks. The size stays. EOPNOTSUPP where the file system can't.
  virtual Result<void> punch_hole(FileRange range);
  virtual Result<std::uint64_t> size() = 0;
  /// The disk space that the file takes. Holes and compression make it less than size().
  virtual Result<std::uint64_t> allocated_bytes() { return size(); }
  /// An offset from `at` on, such that all bytes between the two are zero: the end of the hole or of the allocated but
  /// unwritten blocks at `at`, if the file system tells. It may lie beyond the end of the file.
  virtual std::uint64_t skip_hole(std::uint64_t at) { return at; }
  /// Has this read into the page cache, and does not wait for it: a hint. Fastest where on one File each range follows
  /// the last, and nothing else is read.
  virtual void read_ahead(std::uint64_t at, std::uint64_t bytes) = 0;
  /// Hints that these scattered ranges are about to be read, so that the disk can work on them in parallel. Their
  /// positions rise. If is_paced(), it waits until they are in the page cache.
  virtual void prefetch(std::span<const FileRange> /*ranges*/) {}
  /// For MappedFile. Negative unless this is a file of the operating system.
  virtual int descriptor() const { return -1; }
  /// Starts the write-back of all dirty pages without waiting for it. This is a hint: the next sync() reports errors.
  virtual void start_write_back() {}

  /// Direct I/O was asked for and given, so alignment is due.
  bool direct() const { return direct_; }

  /// Null unless the file was opened through pace_file_system().
  const std::shared_ptr<IoScheduler>& scheduler() const { return scheduler_; }
  /// Must be called before the file is used.
  virtual void set_scheduler(const std::shared_ptr<IoScheduler>& io_scheduler) { scheduler_ = io_scheduler; }
  /// Whether the calling thread's reads and writes of this file wait for permits at the moment.
  bool is_paced() const;

 protected:
  explicit File(bool direct) : direct_(direct) {}

  /// One system call each: may do less than asked, or be interrupted (EINTR). 0 read bytes: the end.
  virtual Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) = 0;
  virtual Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) = 0;

 private:
  Result<std::size_t> read_direct_paced(std::uint64_t at, MutableBytes into);
  Result<void> write_paced(std::uint64_t at, std::span<const ByteView> pieces);

  const bool direct_;
  std::shared_ptr<IoScheduler> scheduler_;
};

/// Held until it is destroyed or the process ends, whatever way it ends.
class FileLock {
 public:
  FileLock() = default;
  virtual ~FileLock() = default;
  FileLock(const FileLock&) = delete;
  FileLock& operator=(const FileLock&) = delete;
};

enum class FileKind { kFile, kDirectory, kOther };

struct DirectoryEntry {
  std::string name;
  FileKind kind = FileKind::kFile;
  bool operator==(const DirectoryEntry&) const = default;
};

struct DiskSpace {
  std::uint64_t total_bytes = 0;
  std::uint64_t available_bytes = 0;  // to this process: without what is kept for root
  std::uint64_t total_inodes = 0;     // 0 if the file system has no limit
  std::uint64_t available_inodes = 0;
  /// File::allocated_bytes() does not say what a hole has freed: the file system compresses, or frees whole extents
  /// only.
  bool has_inexact_blocks = false;
};

/// The failed syncs of a FileSystem, by any thread. See SyncWatch.
struct SyncFailures {
  std::uint64_t count = 0;
  boost::system::error_code last = {};
};

/// A directory tree. Paths are relative to its root (file_path.h), "" is the root where a directory is meant; any other
/// form is EINVAL. Symbolic links to directories are followed, links to files are not. Any thread, also several at
/// once; calls block on the disk. Files and locks may outlive it.
class FileSystem {
 public:
  FileSystem() = default;
  virtual ~FileSystem() = default;
  FileSystem(const FileSystem&) = delete;
  FileSystem& operator=(const FileSystem&) = delete;

  /// EISDIR for a directory, EINVAL for what is neither that nor a file.
  virtual Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) = 0;
  /// Atomic; takes the place of a file, or of an empty directory, at `to`. Durable after sync_directory of both
  /// parents.
  virtual Result<void> rename(std::string_view from, std::string_view to) = 0;
  /// The bytes stay until the last open File is closed.
  virtual Result<void> remove_file(std::string_view path) = 0;
  virtual Result<void> make_directory(std::string_view path) = 0;
  /// ENOTEMPTY when it is not empty.
  virtual Result<void> remove_directory(std::string_view path) = 0;
  /// Without "." and "..", sorted by name.
  virtual Result<std::vector<DirectoryEntry>> list(std::string_view directory) = 0;
  /// Every name made, renamed or removed in this directory is durable when it returns; the directory's own name, and
  /// what its files hold, are not.
  virtual Result<void> sync_directory(std::string_view directory) = 0;
  /// Counted by track_disk_activity(). A file system with a single writer needs no count.
  virtual SyncFailures sync_failures() const { return {}; }
  /// The scheduler of pace_file_system(), or null.
  virtual IoScheduler* scheduler() const { return nullptr; }
  /// Makes the file when missing. EAGAIN while another holder, in this process or not, has it.
  virtual Result<std::unique_ptr<FileLock>> lock(std::string_view path) = 0;
  virtual Result<DiskSpace> space() = 0;
};

/// Removes a file or a directory with all that is in it; nothing happens when there is none. Of a symbolic link, only
/// the link is removed.
Result<void> remove_tree(FileSystem& files, const std::string& path);

}  // namespace braid::storage
