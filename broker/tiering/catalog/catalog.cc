#include "broker/tiering/catalog/catalog.h"

#include <fmt/format.h>
#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include <map>
#include "broker/config/value.h"
#include "broker/partition/remote/limits.h"
#include "broker/tiering/catalog/limits.h"
#include "broker/tiering/manifest/object_keys.h"

namespace braid::broker {
namespace {

constexpr std::string_view kCatalogSuffix = ".catalog";
constexpr std::string_view kOffsetsSectionPrefix = "offsets-";
constexpr std::string_view kShareSectionPrefix = "shares-";
constexpr std::string_view kCheckpointPrefix = "checkpoint-";

/// The last part of the key is that of a manifest, with another suffix.
std::string catalog_key(std::string_view folder, std::int32_t section, bool is_checkpoint, const UploadId& upload) {
  std::string name = manifest_key("", upload);
  name = name.substr(0, name.rfind('.')).substr(name.rfind('/') + 1);
  std::string part = "topics";
  if (section > kTopicsSection) part = fmt::format("{}{}", kOffsetsSectionPrefix, section);
  if (section < kTopicsSection) part = fmt::format("{}{}", kShareSectionPrefix, share_section(section));
  return fmt::format("{}{}{}/{}{}", folder, is_checkpoint ? kCheckpointPrefix : "", part, name, kCatalogSuffix);
}

std::optional<CatalogFile> parse_catalog_key(const std::string& key) {
  if (!key.ends_with(kCatalogSuffix)) return std::nullopt;
  const std::optional<ObjectName> name = parse_object_name(key.substr(0, key.rfind('.')) + ".manifest");
  const std::string_view path = std::string_view(key).substr(0, key.rfind('/'));
  const std::string_view folder = path.substr(0, path.rfind('/') + 1);
  const bool is_checkpoint = path.substr(folder.size()).starts_with(kCheckpointPrefix);
  const std::string_view part = path.substr(folder.size() + (is_checkpoint ? kCheckpointPrefix.size() : 0));
  const std::int64_t index = parse_integer(part.substr(part.find('-') + 1)).value_or(0);
  if (!name || index < 0 || index >= INT32_MAX || name->upload.sequence == INT64_MAX) return std::nullopt;
  CatalogFile file{key, std::string(folder), kTopicsSection, name->upload, is_checkpoint};
  if (part.starts_with(kOffsetsSectionPrefix)) file.section = static_cast<std::int32_t>(index);
  if (part.starts_with(kShareSectionPrefix)) file.section = share_section(static_cast<std::int32_t>(index));
  if (catalog_key(file.store_folder, file.section, is_checkpoint, file.upload) != key) return std::nullopt;
  return file;
}

ObjectError damaged_catalog_file(const std::string& key) {
  return object_error(ObjectErrorCause::kDamaged, "read", key, "it is damaged or has an unknown version");
}

/// Nothing if there is no file, or if it is damaged, which the catalog then records.
ObjectResult<std::optional<std::vector<SavedGroup>>> load_saved_groups(const CatalogFile* file, Catalog& catalog) {
  std::optional<std::vector<SavedGroup>> groups;
  if (file == nullptr) return groups;
  const ObjectResult<protocol::Bytes> bytes = get_object(*catalog.store, file->key, kCatalogSectionBytesMax);
  if (bytes.has_error() && bytes.error().cause != ObjectErrorCause::kDamaged) return bytes.error();
  if (bytes.has_value()) groups = decode_saved_groups(*bytes);
  if (groups) {
    for (SavedGroup& group : *groups) group.is_share = file->section < kTopicsSection;
  } else {
    catalog.unreadable_offsets.push_back((bytes.has_error() ? bytes.error() : damaged_catalog_file(file->key)).message);
  }
  return groups;
}

ObjectResult<> add_saved_groups(const std::vector<CatalogFile>& files, Catalog& catalog) {
  std::set<std::int32_t> seen{kTopicsSection};
  for (const CatalogFile& file : files) {
    if (!seen.insert(file.section).second) continue;
    TRY(auto newest, load_saved_groups(find_catalog_file(files, file.section), catalog));
    TRY(auto checkpoint, load_saved_groups(find_catalog_file(files, file.section, true), catalog));
    if (!newest) newest = checkpoint;
    if (newest) std::ranges::move(*newest, std::back_inserter(catalog.groups));
    if (checkpoint) std::ranges::move(*checkpoint, std::back_inserter(catalog.checkpoint));
  }
  return {};
}

/// Returns false if there is no section of the topics.
ObjectResult<bool> add_saved_topics(const std::vector<CatalogFile>& files, Catalog& catalog) {
  ObjectResult<bool> added = false;
  for (const bool is_copy : {false, true}) {
    const CatalogFile* const file = find_catalog_file(files, kTopicsSection, is_copy);
    if (file == nullptr) continue;
    ObjectResult<SavedTopics> saved = load_saved_topics(*catalog.store, file->key);
    if (saved.has_value()) {
      catalog.saved_ms = file->upload.time_ms;
      catalog.saved = *std::move(saved);
      return true;
    }
    added = saved.error();
    if (saved.error().cause != ObjectErrorCause::kDamaged) break;
    catalog.unreadable_topics = saved.error().message;
  }
  return added;
}

ObjectResult<std::vector<Catalog>> load_catalogs_once(ObjectStore& store, const std::string& cluster,
                                                      CatalogParts parts) {
  TRY(const std::vector<CatalogFile> listed, list_catalog(store, cluster + protocol::to_text(protocol::Uuid{}) + '/'));
  std::map<std::string, std::vector<CatalogFile>> by_folder;
  for (const CatalogFile& file : listed) by_folder[file.store_folder].push_back(file);
  std::vector<Catalog> catalogs;
  for (const auto& [folder, files] : by_folder) {
    Catalog catalog{.cluster_folder = cluster, .store_folder = folder, .store = &store};
    TRY(const bool has_topics, add_saved_topics(files, catalog));
    if (!has_topics) continue;
    if (parts == CatalogParts::kTopicsAndOffsets) TRY_DO(add_saved_groups(files, catalog));
    catalogs.push_back(std::move(catalog));
  }
  std::ranges::sort(catalogs, std::greater(), &Catalog::saved_ms);
  return catalogs;
}

}  // namespace

const CatalogFile* find_catalog_file(const std::vector<CatalogFile>& files, std::int32_t section, bool is_checkpoint) {
  for (const CatalogFile& file : files)
    if (file.section == section && file.is_checkpoint == is_checkpoint) return &file;
  return nullptr;
}

std::string store_folder(std::string_view cluster_id, const protocol::Uuid& store_id) {
  return generation_folder(cluster_id, {}, store_id);
}

std::string store_marker_key(std::string_view cluster_id, const protocol::Uuid& store_id, WriterId writer) {
  return fmt::format("{}{:016x}.store", store_folder(cluster_id, store_id), writer);
}

ObjectResult<std::vector<CatalogFile>> list_catalog(ObjectStore& store, const std::string& folder) {
  TRY(const ObjectPage page, list_objects(store, {.prefix = folder}, kCatalogListedKeysMax));
  std::vector<CatalogFile> files;
  for (const ListedObject& object : page.objects)
    if (std::optional<CatalogFile> file = parse_catalog_key(object.key)) files.push_back(*std::move(file));
  std::ranges::sort(files, std::greater(), [](const CatalogFile& file) {
    return std::tuple(file.upload.sequence, file.upload.leader_epoch.value, file.upload.time_ms, file.upload.random);
  });
  return files;
}

ObjectResult<SavedTopics> load_saved_topics(ObjectStore& store, const std::string& key) {
  TRY(const protocol::Bytes bytes, get_object(store, key, kCatalogSectionBytesMax));
  std::optional<SavedTopics> saved = decode_saved_topics(bytes);
  if (!saved) return damaged_catalog_file(key);
  return *std::move(saved);
}

// An idle section keeps its writer for long, and a full list forgets the oldest writers. Only a file that is younger
// than all that are remembered can then be judged.
std::vector<UploadId> find_catalog_suspects(const std::vector<CatalogFile>& listed, const RemoteWriters& writers) {
  std::int64_t known_from_ms = writers.size() < kRemoteWritersMax ? INT64_MIN : INT64_MAX;
  for (const auto& writer : writers) known_from_ms = std::min(known_from_ms, writer->started_ms);
  std::vector<UploadId> uploads;
  for (const CatalogFile& file : listed) {
    if (file.upload.time_ms >= known_from_ms) uploads.emplace_back(file.upload).sequence = 1;
  }
  return find_suspects(uploads, {}, writers);
}

ObjectResult<> save_catalog_sections(ObjectStore& store, const std::string& folder,
                                     const std::vector<CatalogFile>& listed,
                                     const std::vector<CatalogSection>& sections) {
  std::vector<std::string> replaced;
  for (const CatalogSection& each : sections) {
    UploadId upload = each.upload;
    upload.sequence = 1;
    for (const CatalogFile& file : listed) {
      if (file.section != each.section || file.is_checkpoint != each.is_checkpoint) continue;
      upload.sequence = std::max(upload.sequence, file.upload.sequence + 1);
      replaced.push_back(file.key);
    }
    if (each.is_empty && upload.sequence == 1) continue;
    const std::string key = catalog_key(folder, each.section, each.is_checkpoint, upload);
    if (each.content.size() > kCatalogSectionBytesMax)
      return object_error(ObjectErrorCause::kRejected, "write", key, "the section of the catalog is too large");
    TRY_DO(put_object(store, key, each.content));
  }
  if (replaced.empty()) return {};
  return store.remove(replaced);
}

ObjectResult<std::vector<Catalog>> load_catalogs(ObjectStore& store, const std::string& cluster, CatalogParts parts) {
  return retry_if_catalog_replaced([&] { return load_catalogs_once(store, cluster, parts); });
}

}  // namespace braid::broker
