#include "broker/tiering/store/directory_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <set>

#include "broker/config/value.h"
#include "broker/runtime/random_uuid.h"
#include "broker/tiering/store/limits.h"
#include "broker/tiering/store/object_checks.h"
#include "storage/env/file_path.h"

namespace braid::broker {
namespace {

constexpr std::string_view kIncompleteObjectsFolder = ".incomplete";

std::string_view folder_of_key(std::string_view key) {
  const std::size_t slash = key.rfind('/');
  return key.substr(0, slash == std::string_view::npos ? 0 : slash);
}

bool is_absent_object(const boost::system::error_code& error) {
  return storage::is_missing(error) || error == storage::file_error(ENOTDIR) || error == storage::file_error(EISDIR);
}

ObjectError object_file_error(std::string_view verb, std::string_view key, const boost::system::error_code& error) {
  const bool is_full = error == storage::file_error(ENOSPC) || error == storage::file_error(EDQUOT);
  if (is_full || error == storage::file_error(EFBIG)) {
    return object_error(ObjectErrorCause::kRejected, verb, key,
                        fmt::format("{} ({})", is_full ? kObjectStoreIsFull : kObjectIsTooLarge, error.message()));
  }
  const bool denied = error == storage::file_error(EACCES) || error == storage::file_error(EPERM) ||
                      error == storage::file_error(EROFS);
  return object_error(denied ? ObjectErrorCause::kCredentials : ObjectErrorCause::kUnavailable, verb, key,
                      error.message());
}

protocol::Result<void> make_object_folders(storage::FileSystem& files, std::string_view folder) {
  if (folder.empty()) return protocol::ok();
  TRY_DO(make_object_folders(files, folder_of_key(folder)));
  const protocol::Result<void> made = files.make_directory(folder);
  return made.has_error() && made.error() == storage::file_error(EEXIST) ? protocol::ok() : made;
}

/// Moves a finished file to its key. It tries again if a concurrent removal prunes the empty folder in between.
protocol::Result<void> publish_object_file(storage::FileSystem& files, const std::string& path, std::string_view key) {
  protocol::Result<void> moved;
  for (int attempt = 0; attempt < kObjectRenameAttemptsMax; ++attempt) {
    moved = make_object_folders(files, folder_of_key(key));
    if (moved.has_value()) moved = files.rename(path, key);
    if (moved.has_value() || !storage::is_missing(moved.error())) break;
  }
  TRY_DO(moved);
  // Another writer may have made a parent without syncing it yet.
  for (std::string_view name = key; !name.empty(); name = folder_of_key(name))
    TRY_DO(files.sync_directory(folder_of_key(name)));
  return files.sync_directory(kIncompleteObjectsFolder);
}

/// Removes `folder` and its parents while they are empty, and syncs the first one that remains.
protocol::Result<void> prune_object_folders(storage::FileSystem& files, std::string_view folder) {
  for (; !folder.empty(); folder = folder_of_key(folder)) {
    if (files.remove_directory(folder).has_value()) continue;
    const protocol::Result<void> synced = files.sync_directory(folder);
    if (synced.has_value() || !is_absent_object(synced.error())) return synced;
  }
  return files.sync_directory("");
}

/// Fills one page in the order of the names in each folder. The continuation is the path of the last entry.
class ObjectFolderWalk {
 public:
  ObjectFolderWalk(storage::FileSystem& files, const ObjectQuery& query)
      : files_(files), recursive_(query.recursive), after_(storage::path_names(query.continuation)) {}

  /// `prefix` is empty, or ends in a slash.
  protocol::Result<void> visit(const std::string& prefix) {
    const auto entries = files_.list(folder_of_key(prefix));
    if (entries.has_error() && is_absent_object(entries.error())) return protocol::ok();
    if (entries.has_error()) return entries.error();
    for (const storage::DirectoryEntry& entry : *entries) {
      if (!page_.continuation.empty()) break;
      const std::string path = prefix + entry.name;
      if (!is_object_key(path) || entry.kind == storage::FileKind::kOther) continue;
      const bool is_folder = entry.kind == storage::FileKind::kDirectory;
      const bool descends = is_folder && recursive_;
      const bool resumes_inside = descends && names_lead_to_continuation(path);
      if (!resumes_inside && storage::path_names(path) <= after_) continue;
      TRY_DO(descends ? visit(path + "/") : add(path, is_folder));
    }
    return protocol::ok();
  }

  ObjectPage take_page() { return std::move(page_); }

 private:
  bool names_lead_to_continuation(const std::string& path) const {
    const std::vector<std::string_view> names = storage::path_names(path);
    return std::ranges::mismatch(names, after_).in1 == names.end();
  }

  protocol::Result<void> add(const std::string& path, bool is_folder) {
    if (is_folder) {
      page_.folders.push_back(path + "/");
    } else {
      const auto file = files_.open(path, {});
      if (file.has_error() && is_absent_object(file.error())) return protocol::ok();
      if (file.has_error()) return file.error();
      TRY(const std::uint64_t size_bytes, (*file)->size());
      page_.objects.push_back({path, size_bytes});
    }
    if (page_.objects.size() + page_.folders.size() == kObjectPageEntriesMax) page_.continuation = path;
    return protocol::ok();
  }

  storage::FileSystem& files_;
  const bool recursive_;
  const std::vector<std::string_view> after_;
  ObjectPage page_;
};

class DirectoryObjectStore final : public ObjectStore {
 public:
  DirectoryObjectStore(std::string url, ObjectDirectoryOpener open_root, const protocol::Clock& clock)
      : url_(std::move(url)), open_root_(std::move(open_root)), clock_(clock) {}

  ObjectResult<> put(const std::string& key, ObjectSource& source) override {
    TRY_DO(require_object_key("write", key));
    TRY(const std::shared_ptr<storage::FileSystem> files, root("write", key));
    const std::int64_t now_ms = clock_.wall_now().milliseconds;
    if (now_ms >= next_sweep_ms_) remove_abandoned_files(*files, now_ms);
    const std::string path = fmt::format("{}/{}.{}.{}", kIncompleteObjectsFolder, now_ms, writer_, ++file_count_);
    ObjectResult<> result = write_file(*files, path, key, source);
    if (result.has_value()) {
      const protocol::Result<void> published = publish_object_file(*files, path, key);
      if (published.has_value()) return {};
      result = object_file_error("write", key, published.error());
    }
    static_cast<void>(files->remove_file(path));  // otherwise a later put removes it
    return result;
  }

  ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) override {
    TRY_DO(require_object_key("read", key));
    TRY(const std::shared_ptr<storage::FileSystem> files, root("read", key));
    protocol::Result<ObjectPart> part = read_file(*files, key, range);
    if (part.has_value()) return *std::move(part);
    if (is_absent_object(part.error())) return object_error(ObjectErrorCause::kNotFound, "read", key, kObjectIsMissing);
    return object_file_error("read", key, part.error());
  }

  ObjectResult<> remove(std::span<const std::string> keys) override {
    if (keys.empty()) return {};
    for (const std::string& key : keys) TRY_DO(require_object_key("remove", key));
    TRY(const std::shared_ptr<storage::FileSystem> files, root("remove", keys.front()));
    std::set<std::string_view> folders;
    for (const std::string& key : keys) {
      if (cancelled_) return cancelled_object_call("remove", key);
      const protocol::Result<void> removed = files->remove_file(key);
      if (removed.has_error() && !is_absent_object(removed.error()))
        return object_file_error("remove", key, removed.error());
      folders.insert(folder_of_key(key));
    }
    for (const std::string_view folder : folders) {
      const protocol::Result<void> pruned = prune_object_folders(*files, folder);
      if (pruned.has_error()) return object_file_error("remove", folder, pruned.error());
    }
    return {};
  }

  ObjectResult<ObjectPage> list(const ObjectQuery& query) override {
    TRY_DO(require_object_prefix(query.prefix));
    TRY(const std::shared_ptr<storage::FileSystem> files, root("list", query.prefix));
    ObjectFolderWalk walk(*files, query);
    const protocol::Result<void> walked = walk.visit(query.prefix);
    if (walked.has_error()) return object_file_error("list", query.prefix, walked.error());
    return walk.take_page();
  }

  void cancel() override { cancelled_ = true; }
  std::string url() const override { return url_; }

 private:
  ObjectResult<std::shared_ptr<storage::FileSystem>> root(std::string_view verb, std::string_view key) const {
    if (cancelled_) return cancelled_object_call(verb, key);
    auto files = open_root_();
    if (files.has_value()) return *std::move(files);
    if (!is_absent_object(files.error())) return object_file_error(verb, key, files.error());
    return object_error(ObjectErrorCause::kBucket, verb, key,
                        fmt::format("the directory of {} does not exist; create or mount it", url_));
  }

  ObjectResult<> write_file(storage::FileSystem& files, const std::string& path, const std::string& key,
                            ObjectSource& source) const {
    if (const auto made = make_object_folders(files, kIncompleteObjectsFolder); made.has_error())
      return object_file_error("write", key, made.error());
    const auto file = files.open(path, {.mode = storage::OpenMode::kCreateNew});
    if (file.has_error()) return object_file_error("write", key, file.error());
    protocol::Bytes gathered;
    std::uint64_t written_bytes = 0;
    protocol::Result<void> written;
    const auto flush = [&] {
      written = (*file)->write(written_bytes, protocol::ByteView(gathered));
      written_bytes += gathered.size();
      gathered.clear();
    };
    TRY_DO(read_object_source(key, source, [&](protocol::ByteView piece) -> ObjectResult<> {
      if (cancelled_) return cancelled_object_call("write", key);
      gathered.insert(gathered.end(), piece.begin(), piece.end());
      if (gathered.size() >= kObjectFileWriteBytes) flush();
      if (written.has_error()) return object_file_error("write", key, written.error());
      return {};
    }));
    if (!gathered.empty()) flush();
    if (written.has_value()) written = (*file)->sync();
    if (written.has_error()) return object_file_error("write", key, written.error());
    return {};
  }

  static protocol::Result<ObjectPart> read_file(storage::FileSystem& files, const std::string& key, ObjectRange range) {
    TRY(const std::unique_ptr<storage::File> file, files.open(key, {}));
    TRY(const std::uint64_t size_bytes, file->size());
    ObjectPart part{protocol::Bytes(std::min(range.bytes, size_bytes - std::min(range.at, size_bytes))), size_bytes};
    if (part.bytes.empty()) return part;
    TRY(const std::size_t read_bytes, file->read(range.at, part.bytes));
    if (read_bytes < part.bytes.size()) return storage::file_error(EIO);
    return part;
  }

  /// Removes what killed brokers left. The name of an incomplete file starts with the time of its creation.
  void remove_abandoned_files(storage::FileSystem& files, std::int64_t now_ms) {
    next_sweep_ms_ = now_ms + kIncompleteObjectAgeMsMax;
    const auto entries = files.list(kIncompleteObjectsFolder);
    if (entries.has_error()) return;
    for (const storage::DirectoryEntry& entry : *entries) {
      const auto created_ms = parse_integer(std::string_view(entry.name).substr(0, entry.name.find('.')));
      if (!created_ms || *created_ms > now_ms - kIncompleteObjectAgeMsMax) continue;
      static_cast<void>(files.remove_file(fmt::format("{}/{}", kIncompleteObjectsFolder, entry.name)));  // next time
    }
  }

  const std::string url_;
  const ObjectDirectoryOpener open_root_;
  const protocol::Clock& clock_;
  const std::string writer_ = protocol::to_text(random_uuid());
  std::atomic<std::uint64_t> file_count_ = 0;
  std::atomic<std::int64_t> next_sweep_ms_ = 0;
  std::atomic<bool> cancelled_ = false;
};

}  // namespace

std::unique_ptr<ObjectStore> make_directory_store(std::string url, ObjectDirectoryOpener open_root,
                                                  const protocol::Clock& clock) {
  return std::make_unique<DirectoryObjectStore>(std::move(url), std::move(open_root), clock);
}

}  // namespace braid::broker
