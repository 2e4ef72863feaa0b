#include "broker/tiering/admin/partition_copy.h"

#include <fmt/format.h>
#include <algorithm>
#include <atomic>
#include <span>
#include <utility>
#include <vector>

#include "broker/tiering/format/object_reader.h"
#include "broker/tiering/manifest/limits.h"
#include "broker/tiering/manifest/stored_partition.h"

namespace braid::broker {
namespace {

/// Lets the readers of objects verify one that is already in memory.
class LoadedObject final : public ObjectStore {
 public:
  explicit LoadedObject(const ObjectPart& whole) : whole_(whole) {}

  ObjectResult<ObjectPart> get(const std::string& /*key*/, ObjectRange range) override {
    const auto rest = std::span(whole_.bytes).subspan(std::min<std::size_t>(range.at, whole_.bytes.size()));
    const auto part = rest.first(std::min<std::size_t>(range.bytes, rest.size()));
    return ObjectPart{protocol::Bytes(part.begin(), part.end()), whole_.object_bytes};
  }
  ObjectResult<> put(const std::string& /*key*/, ObjectSource& /*source*/) override { return refusal(); }
  ObjectResult<> remove(std::span<const std::string> /*keys*/) override { return refusal(); }
  ObjectResult<ObjectPage> list(const ObjectQuery& /*query*/) override { return refusal(); }
  void cancel() override {}
  std::string url() const override { return {}; }

 private:
  static ObjectError refusal() { return {ObjectErrorCause::kRejected}; }

  const ObjectPart& whole_;
};

/// The first upload of the new partition, in an epoch that no later one is below.
UploadId restored_upload(const UploadId& source) {
  return {1, storage::LeaderEpoch{0}, kRestoreWriter, source.random ^ source.writer, source.time_ms};
}

ManifestEntry restored_entry(ManifestEntry object) {
  object.upload = restored_upload(object.upload);
  return object;
}

/// The range shrinks to the objects that are left. The id depends on them, so that no key gets two contents.
Manifest head_of_remains(Manifest head, const std::vector<ManifestEntry>& objects) {
  constexpr std::uint64_t kMultiplier = 0x9e3779b97f4a7c15;
  head.start = objects.empty() ? head.end : std::max(head.start, objects.front().begin);
  if (objects.empty() || objects.back().end != head.end) head.spanning.clear();
  ++head.upload.random;
  for (const ManifestEntry& object : objects)
    head.upload.random = head.upload.random * kMultiplier + static_cast<std::uint64_t>(object.end.value);
  return head;
}

ObjectResult<> copy_verified_object(ObjectStore& source, const std::string& from, ObjectStore& store,
                                    const std::string& to, const ObjectSummary& summary) {
  TRY(const ObjectPart whole, source.get(from, {0, summary.size_bytes()}));
  LoadedObject loaded(whole);
  TRY_DO(verify_object(loaded, from, summary));
  return put_object(store, to, whole.bytes);
}

class PartitionCopier {
 public:
  PartitionCopier(ObjectStore& store, const RemotePartitionCopy& copy, LargeCopies& large, JobProgress& progress,
                  std::vector<std::string>& notes)
      : store_(store), copy_(copy), large_(large), progress_(progress), notes_(notes) {}

  ObjectResult<RemotePartition> run() {
    TRY(StoredLog stored, load_stored_log(copy_.source, copy_.from));
    for (int attempt = 1;; ++attempt) {
      ObjectResult<RemotePartition> copied = copy_log(stored);
      if (copied.has_value() || !copied.error().not_found() || attempt == kPartitionReadAttemptsMax) return copied;
      // A running source may have deleted objects meanwhile.
      const UploadId used = stored.head.upload;
      TRY(stored, load_stored_log(copy_.source, copy_.from));
      if (stored.head.upload == used) return copied;
    }
  }

 private:
  ObjectResult<RemotePartition> copy_log(const StoredLog& stored) {
    if (stored.head.upload.empty()) return RemotePartition{.index = copy_.index};
    notes_.clear();
    TRY_DO(accept_stored_log(stored, copy_.skips_lost, notes_));
    TRY(std::vector<ManifestEntry> copied, copy_objects(stored.objects));
    const Manifest head = copied.size() == stored.objects.size() ? stored.head : head_of_remains(stored.head, copied);
    return store_manifest(head, std::move(copied));
  }

  /// Returns those that are not lost.
  ObjectResult<std::vector<ManifestEntry>> copy_objects(const std::vector<ManifestEntry>& objects) {
    TRY(const ObjectPage present, list_objects(store_, {copy_.to, false}, kRemoteJobListedKeysMax));
    progress_.bytes_done -= counted_bytes_.exchange(0);
    std::vector<ObjectResult<>> results(objects.size());
    std::atomic<bool> has_failed{false};
    for_each_on_threads(objects.size(), copy_.threads, [&](std::size_t number) {
      if (has_failed) return;
      const ManifestEntry& object = objects[number];
      const ListedObject wanted{key_in_folder(copy_.to, restored_entry(object).name()), object.summary().size_bytes()};
      const auto found = std::ranges::lower_bound(present.objects, wanted.key, {}, &ListedObject::key);
      if (found == present.objects.end() || *found != wanted) results[number] = copy_one(object, wanted.key);
      if (results[number].has_error() && !is_skipped(results[number].error())) {
        has_failed = true;
        return;
      }
      counted_bytes_ += object.bytes;
      progress_.bytes_done += object.bytes;
    });
    for (const ObjectResult<>& result : results)
      if (result.has_error() && !is_skipped(result.error())) return result.error();
    std::vector<ManifestEntry> copied;
    for (std::size_t number = 0; number < objects.size(); ++number) {
      if (results[number].has_value()) {
        copied.push_back(objects[number]);
      } else {
        notes_.push_back(fmt::format("the offsets {} to {} are lost: {}", objects[number].begin.value,
                                     objects[number].end.value - 1, results[number].error().message));
      }
    }
    return copied;
  }

  bool is_skipped(const ObjectError& error) const { return copy_.skips_lost && is_object_loss(error); }

  ObjectResult<> copy_one(const ManifestEntry& object, const std::string& to) {
    const bool is_large = object.summary().size_bytes() > kSmallObjectBytesMax;
    if (is_large) large_.acquire();
    ObjectResult<> copied =
        copy_verified_object(copy_.source, key_in_folder(copy_.from, object.name()), store_, to, object.summary());
    if (is_large) large_.release();
    return copied;
  }

  ObjectResult<RemotePartition> store_manifest(Manifest head, std::vector<ManifestEntry> objects) {
    head.upload = restored_upload(head.upload);
    for (ManifestEntry& object : objects) object = restored_entry(object);
    return store_manifest_of(store_, copy_.to, copy_.index, head, objects);
  }

  ObjectStore& store_;
  const RemotePartitionCopy& copy_;
  LargeCopies& large_;
  JobProgress& progress_;
  std::vector<std::string>& notes_;
  std::atomic<std::int64_t> counted_bytes_{0};
};

}  // namespace

ObjectResult<RemotePartition> copy_partition(ObjectStore& store, const RemotePartitionCopy& copy, LargeCopies& large,
                                             JobProgress& progress, std::vector<std::string>& notes) {
  return PartitionCopier(store, copy, large, progress, notes).run();
}

ObjectResult<> accept_stored_log(const StoredLog& stored, bool skips_lost, std::vector<std::string>& notes) {
  if (stored.manifest_error.empty() || stored.head.upload.empty()) return {};
  for (const OffsetGap& gap : stored.gaps) {
    std::string loss = fmt::format("the offsets {} to {} are lost: no readable object has them, and {}",
                                   gap.begin.value, gap.end.value - 1, stored.manifest_error);
    if (!skips_lost) return ObjectError{ObjectErrorCause::kNotFound, {}, std::move(loss)};
    notes.push_back(std::move(loss));
  }
  notes.push_back(
      "its objects were found without the newest manifest, so deleted records may be back, and a lost first or last "
      "object may go unnoticed: " +
      stored.manifest_error);
  return {};
}

}  // namespace braid::broker
