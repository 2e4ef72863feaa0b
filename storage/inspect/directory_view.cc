#include "storage/inspect/directory_view.h"

#include <algorithm>
#include <cerrno>
#include <ranges>
#include <span>
#include <utility>

#include "protocol/base/crc32c.h"
#include "storage/commitlog/state/checkpoint.h"
#include "storage/inspect/limits.h"
#include "storage/inspect/read_only_files.h"
#include "storage/limits.h"
#include "storage/partition/catalog.h"

namespace braid::storage {
namespace {

constexpr const char* kCheckpointSlotPaths[] = {"checkpoint/0", "checkpoint/1"};
constexpr std::int64_t kMissingFingerprint = -1;

class CapturedFile final : public File {
 public:
  explicit CapturedFile(ByteView bytes) : File(false), bytes_(bytes) {}

  Result<void> sync() override { return protocol::ok(); }
  Result<void> truncate(std::uint64_t) override { return file_error(EROFS); }
  Result<void> allocate(std::uint64_t, std::uint64_t) override { return file_error(EROFS); }
  Result<std::uint64_t> size() override { return bytes_.size(); }
  void read_ahead(std::uint64_t, std::uint64_t) override {}

 private:
  Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
    const ByteView rest = bytes_.subspan(std::min<std::size_t>(at, bytes_.size()));
    const std::size_t count = std::min(rest.size(), into.size());
    std::ranges::copy(rest.first(count), into.begin());
    return count;
  }
  Result<std::size_t> write_some(std::uint64_t, std::span<const ByteView>) override { return file_error(EROFS); }

  const ByteView bytes_;
};

Result<protocol::Bytes> load_captured_file(FileSystem& files, const std::string& path) {
  TRY(const std::unique_ptr<File> file, files.open(path, {}));
  TRY(const std::uint64_t size, file->size());
  if (size > kCheckpointBytesMax) return file_error(EFBIG);
  protocol::Bytes bytes(size);
  TRY(const std::size_t read, file->read(0, bytes));
  bytes.resize(read);
  return bytes;
}

/// An I/O error is not a change, so it has no fingerprint. The inspection reports it.
std::optional<std::int64_t> fingerprint_of(const boost::system::error_code& error) {
  return is_missing(error) ? std::optional(kMissingFingerprint) : std::nullopt;
}

std::optional<std::int64_t> fingerprint_of(const Result<std::unique_ptr<File>>& file) {
  if (file.has_error()) return fingerprint_of(file.error());
  const Result<std::uint64_t> size = (*file)->size();
  return size.has_value() ? std::optional(static_cast<std::int64_t>(*size)) : std::nullopt;
}

std::optional<std::int64_t> fingerprint_of(const Result<std::vector<DirectoryEntry>>& entries) {
  if (entries.has_error()) return fingerprint_of(entries.error());
  std::uint32_t crc = 0;
  for (const DirectoryEntry& entry : *entries) crc = protocol::crc32c(protocol::as_bytes(entry.name), crc);
  return crc;
}

std::optional<Identity> find_commit_log_identity(FileSystem& files, const std::string& shard) {
  ReadOnlyFiles shard_files(files, shard);
  const auto slots = read_identity(shard_files);
  if (slots.has_error()) return std::nullopt;
  for (const std::optional<StoredIdentity>& slot : *slots)
    if (slot && slot->identity.file_bytes > 0 && slot->identity.file_bytes % kBlockBytes == 0) return slot->identity;
  return std::nullopt;
}

}  // namespace

class DirectoryView::ObservedFile final : public PassingFile {
 public:
  ObservedFile(DirectoryView& view, std::string path, std::unique_ptr<File> file)
      : PassingFile(std::move(file)), view_(view), path_(std::move(path)) {
    const std::string folder = path_in(view_.shard_, "commitlog/");
    if (path_.starts_with(folder)) log_file_ = log_file_position(std::string_view(path_).substr(folder.size()));
  }

 private:
  Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
    view_.unchecked_.insert(path_);
    TRY(const std::size_t count, PassingFile::read_some(at, into));
    // A superblock is written before the log reaches its file, so it is never hidden.
    const std::size_t kept = at < kSuperblockBytes ? kSuperblockBytes - at : 0;
    if (log_file_ && count > kept)
      view_.hide_appended(LogPosition{log_file_->value + static_cast<std::int64_t>(at + kept)},
                          into.subspan(kept, count - kept));
    return count;
  }

  DirectoryView& view_;
  const std::string path_;
  std::optional<LogPosition> log_file_;
};

DirectoryView::DirectoryView(FileSystem& files, std::string shard)
    : PassingFileSystem(files), files_(files), shard_(std::move(shard)) {
  const std::optional<Identity> identity = find_commit_log_identity(files_, shard_);
  listings_ = list_captured_directories();
  for (int attempt = 0; attempt < kCaptureAttemptsMax; ++attempt) {
    capture_files(identity);
    const Listings before = std::exchange(listings_, list_captured_directories());
    is_current_ = before == listings_;
    if (is_current_) break;
  }
  if (identity) capture_log_end(*identity);
}

DirectoryView::Listings DirectoryView::list_captured_directories() {
  Listings listings;
  for (const std::string& directory : {shard_, path_in(shard_, "commitlog")})
    if (auto entries = files_.list(directory); entries.has_value()) listings.emplace(directory, *std::move(entries));
  return listings;
}

void DirectoryView::capture_files(const std::optional<Identity>& identity) {
  captured_files_.clear();
  const auto capture = [this](const char* name, const std::function<bool(ByteView)>& may_be_torn) {
    const std::string path = path_in(shard_, name);
    unchecked_.insert(path);
    auto bytes = load_captured_file(files_, path);
    if (bytes.has_value() && may_be_torn && may_be_torn(*bytes)) bytes = load_captured_file(files_, path);
    if (bytes.has_value()) {
      captured_files_.emplace(path, *std::move(bytes));
    } else if (is_missing(bytes.error())) {
      captured_files_.emplace(path, std::nullopt);
    }
  };
  capture("identity", {});
  capture(kCatalogPath, {});
  // A checkpoint is overwritten in place, so a read that overlaps the write sees parts of two.
  for (const char* const slot : kCheckpointSlotPaths)
    capture(slot, [&](ByteView bytes) { return identity && !read_checkpoint_header(bytes, identity->store); });
}

void DirectoryView::capture_log_end(const Identity& identity) {
  const auto listing = listings_.find(path_in(shard_, "commitlog"));
  if (listing == listings_.end()) return;
  geometry_ = {identity.file_bytes};
  seed_ = identity.seed;
  std::set<LogPosition> log_files;
  for (const DirectoryEntry& entry : listing->second)
    if (const auto file = log_file_position(entry.name)) log_files.insert(*file);
  if (log_files.empty()) return;

  // The search starts at the newest checkpoint, or in the last file that has entries if that is later.
  const auto last_used = std::find_if(log_files.rbegin(), log_files.rend(),
                                      [this](LogPosition file) { return has_entry_at(geometry_.entry_after(file)); });
  LogPosition end = last_used != log_files.rend() ? *last_used : *log_files.begin();
  for (const char* const slot : kCheckpointSlotPaths) {
    const auto captured = captured_files_.find(path_in(shard_, slot));
    if (captured == captured_files_.end() || !captured->second) continue;
    const auto header = read_checkpoint_header(*captured->second, identity.store);
    if (header && header->position <= geometry_.next_file(*log_files.rbegin())) end = std::max(end, header->position);
  }
  LogScan entries = scan(std::move(log_files));
  for (bool has_resumed = false;;) {
    end = geometry_.entry_after(end);
    const LogScan::Found found = entries.at(end);
    if (found.verdict == LogScan::Verdict::kEntry) {
      end = found.header.end();
      continue;
    }
    const auto next =
        entries.next(LogPosition{end.value + kEntryAlignmentBytes}, LogPosition{end.value + kLogEndSearchBytes});
    // An entry that is there now was appended meanwhile, or a read has failed. The latter must not end the log early,
    // and the former must not keep the search going forever.
    if (has_entry_at(end)) {
      if (std::exchange(has_resumed, true)) break;
    } else if (next) {
      end = next->header.position;
    } else {
      break;
    }
  }
  log_end_ = end;
}

LogScan DirectoryView::scan(std::set<LogPosition> log_files) const {
  return {files_, geometry_, seed_, std::move(log_files),
          [this](LogPosition file) { return path_in(shard_, log_file_path(file)); }};
}

bool DirectoryView::has_entry_at(LogPosition position) const {
  return scan({geometry_.file_of(position)}).at(position).verdict == LogScan::Verdict::kEntry;
}

bool DirectoryView::log_has_grown() {
  log_has_grown_ = log_has_grown_ || (log_end_ && has_entry_at(*log_end_));
  return log_has_grown_;
}

/// The test for growth follows the read: if the log has not grown by now, the bytes are a torn tail and stay visible.
void DirectoryView::hide_appended(LogPosition position, MutableBytes bytes) {
  if (!log_end_) return;
  const auto visible = static_cast<std::size_t>(std::max<std::int64_t>(log_end_->value - position.value, 0));
  if (visible < bytes.size() && log_has_grown()) std::ranges::fill(bytes.subspan(visible), std::byte{0});
}

Result<std::unique_ptr<File>> DirectoryView::open(std::string_view path, OpenOptions options) {
  std::string name(path);
  if (const auto captured = captured_files_.find(path); captured != captured_files_.end()) {
    unchecked_.insert(std::move(name));
    if (!captured->second) return file_error(ENOENT);
    return std::make_unique<CapturedFile>(*captured->second);
  }
  auto file = files_.open(path, options);
  observe(name, fingerprint_of(file));
  if (is_missing(file.error())) last_missing_ = name;
  if (file.has_error()) return file.error();
  return std::make_unique<ObservedFile>(*this, std::move(name), *std::move(file));
}

Result<std::vector<DirectoryEntry>> DirectoryView::list(std::string_view directory) {
  const auto captured = listings_.find(directory);
  auto entries =
      captured != listings_.end() ? Result<std::vector<DirectoryEntry>>(captured->second) : files_.list(directory);
  observe(std::string(directory) + "/", fingerprint_of(entries));
  // Searching a running broker's preallocated files for entries takes so long that it frees other files meanwhile.
  if (entries.has_value() && directory == path_in(shard_, "commitlog") && log_has_grown())
    std::erase_if(*entries, [this](const DirectoryEntry& entry) { return log_file_position(entry.name) > log_end_; });
  return entries;
}

void DirectoryView::observe(const std::string& name, std::optional<std::int64_t> fingerprint) {
  if (!fingerprint) return;
  if (fingerprints_.try_emplace(name, *fingerprint).first->second != *fingerprint) is_current_ = false;
  unchecked_.insert(name);
}

/// A broker records a deletion or truncation in the log or the catalog before it changes the files. Either that record
/// is new, or the change was pending at the capture and shows in the files that were used.
bool DirectoryView::is_current() {
  if (unchecked_.empty()) return is_current_;
  const auto header_is_unchanged = [this](const std::string& path) {
    return captured_file_is_unchanged(path, kBlockBytes);
  };
  is_current_ = is_current_ &&
                std::ranges::all_of(unchecked_, [this](const auto& name) { return is_unchanged(name); }) &&
                !log_has_grown() && std::ranges::all_of(std::views::keys(captured_files_), header_is_unchanged);
  unchecked_.clear();
  return is_current_;
}

bool DirectoryView::is_unchanged(const std::string& name) {
  if (captured_files_.contains(name)) return captured_file_is_unchanged(name, SIZE_MAX);
  const auto first = fingerprints_.find(name);
  const std::optional<std::int64_t> now = name.ends_with('/')
                                              ? fingerprint_of(files_.list(name.substr(0, name.size() - 1)))
                                              : fingerprint_of(files_.open(name, {}));
  return first == fingerprints_.end() || !now || *now == first->second;
}

bool DirectoryView::captured_file_is_unchanged(const std::string& path, std::size_t compared_bytes_max) {
  const std::optional<protocol::Bytes>& captured = captured_files_.at(path);
  const auto file = files_.open(path, {});
  const std::optional<std::int64_t> size = fingerprint_of(file);
  if (size && *size != (captured ? std::ssize(*captured) : kMissingFingerprint)) return false;
  if (!captured || file.has_error()) return true;
  protocol::Bytes bytes(std::min(captured->size(), compared_bytes_max));
  return (*file)->read(0, bytes).has_error() || std::ranges::equal(bytes, ByteView(*captured).first(bytes.size()));
}

}  // namespace braid::storage
