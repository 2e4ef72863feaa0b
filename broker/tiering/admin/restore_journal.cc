#include "broker/tiering/admin/restore_journal.h"

#include <fmt/format.h>

#include "broker/tiering/catalog/limits.h"
#include "broker/tiering/manifest/object_keys.h"

namespace braid::broker {
namespace {

constexpr const char* kRestoreClaimName = "claim.restore";

std::string restore_result_key(std::string_view folder, std::int64_t started_ms) {
  return fmt::format("{}result-{}.restore", folder, started_ms);
}

}  // namespace

std::string RestoreJournal::folder_of(const SavedRestore& restore) const {
  return generation_folder(cluster_id_, restore.topic, restore.generation);
}

std::string RestoreJournal::entries_folder() const {
  return fmt::format("{}{}/restores/", cluster_folder(cluster_id_), protocol::to_text(protocol::Uuid{}));
}

std::string RestoreJournal::entry_key(const SavedRestore& restore) const {
  return fmt::format("{}{}.restore", entries_folder(), protocol::to_text(restore.generation));
}

ObjectResult<std::optional<SavedRestore>> RestoreJournal::load(const std::string& key) const {
  const ObjectResult<protocol::Bytes> bytes = get_object(store_, key, kCatalogSectionBytesMax);
  if (bytes.has_error() && bytes.error().not_found()) return std::optional<SavedRestore>();
  if (bytes.has_error()) return bytes.error();
  std::optional<SavedRestore> restore = decode_saved_restore(*bytes);
  if (!restore) return object_error(ObjectErrorCause::kDamaged, "read", key, "it is damaged or has an unknown version");
  return restore;
}

ObjectResult<std::vector<SavedRestore>> RestoreJournal::load_entries() const {
  TRY(const ObjectPage page, list_objects(store_, {.prefix = entries_folder()}, kCatalogListedKeysMax));
  std::vector<SavedRestore> entries;
  for (const ListedObject& object : page.objects) {
    if (!object.key.ends_with(".restore")) continue;
    TRY(std::optional<SavedRestore> entry, load(object.key));
    if (entry) entries.push_back(*std::move(entry));
  }
  return entries;
}

ObjectResult<> RestoreJournal::begin(const SavedRestore& restore) const {
  const protocol::Bytes content = encode_saved_restore(restore);
  TRY_DO(put_object(store_, entry_key(restore), content));
  return put_object(store_, folder_of(restore) + kRestoreClaimName, content);
}

ObjectResult<bool> RestoreJournal::has_claim(const SavedRestore& restore) const {
  TRY(const std::optional<SavedRestore> claim, load(folder_of(restore) + kRestoreClaimName));
  return claim.has_value();
}

ObjectResult<> RestoreJournal::remove_entry(const SavedRestore& restore) const {
  const std::string key = entry_key(restore);
  return store_.remove({&key, 1});
}

ObjectResult<> RestoreJournal::save_result(const SavedRestore& restore, std::int64_t started_ms) const {
  return put_object(store_, restore_result_key(folder_of(restore), started_ms), encode_saved_restore(restore));
}

ObjectResult<std::optional<SavedRestore>> RestoreJournal::load_result(const TopicImage& topic) const {
  const RemoteTopic* const remote = topic.settings->remote.get();
  if (remote == nullptr) return std::optional<SavedRestore>();
  return load(restore_result_key(remote->folder, remote->started_ms));
}

}  // namespace braid::broker
