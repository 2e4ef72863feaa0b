#include "broker/tiering/catalog/catalog.h"

#include <fmt/format.h>
#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "broker/config/value.h"
#include "broker/tiering/catalog/limits.h"
#include "broker/tiering/manifest/object_keys.h"

namespace braid::broker {
namespace {

constexpr std::string_view kCatalogSuffix = ".catalog";
constexpr std::string_view kOffsetsSectionPrefix = "offsets-";
constexpr std::string_view kShareSectionPrefix = "shares-";

/// The last part of the key is that of a manifest, with another suffix.
std::string catalog_key(std::string_view folder, std::int32_t section, const UploadId& upload) {
  std::string name = manifest_key("", upload);
  name = name.substr(0, name.rfind('.')).substr(name.rfind('/') + 1);
  std::string part = "topics";
  if (section > kTopicsSection) part = fmt::format("{}{}", kOffsetsSectionPrefix, section);
  if (section < kTopicsSection) part = fmt::format("{}{}", kShareSectionPrefix, share_section(section));
  return fmt::format("{}{}/{}{}", folder, part, name, kCatalogSuffix);
}

std::optional<CatalogFile> parse_catalog_key(const std::string& key) {
  if (!key.ends_with(kCatalogSuffix)) return std::nullopt;
  const std::optional<ObjectName> name = parse_object_name(key.substr(0, key.rfind('.')) + ".manifest");
  const std::string_view path = std::string_view(key).substr(0, key.rfind('/'));
  const std::string_view part = path.substr(path.rfind('/') + 1);
  const std::int64_t index = parse_integer(part.substr(part.find('-') + 1)).value_or(0);
  if (!name || index < 0 || index >= INT32_MAX || name->upload.sequence == INT64_MAX) return std::nullopt;
  CatalogFile file{key, std::string(path.substr(0, path.size() - part.size())), kTopicsSection, name->upload};
  if (part.starts_with(kOffsetsSectionPrefix)) file.section = static_cast<std::int32_t>(index);
  if (part.starts_with(kShareSectionPrefix)) file.section = share_section(static_cast<std::int32_t>(index));
  if (catalog_key(file.store_folder, file.section, file.upload) != key) return std::nullopt;
  return file;
}

ObjectError damaged_catalog_file(const std::string& key) {
  return object_error(ObjectErrorCause::kDamaged, "read", key, "it is damaged or has an unknown version");
}

ObjectResult<> add_saved_groups(ObjectStore& store, const CatalogFile& file, Catalog& catalog) {
  TRY(const protocol::Bytes bytes, get_object(store, file.key, kCatalogSectionBytesMax));
  if (std::optional<std::vector<SavedGroup>> groups = decode_saved_groups(bytes)) {
    for (SavedGroup& group : *groups) group.is_share = file.section < kTopicsSection;
    std::ranges::move(*groups, std::back_inserter(catalog.groups));
  } else {
    catalog.unreadable_offsets.push_back(damaged_catalog_file(file.key).message);
  }
  return {};
}

ObjectResult<std::vector<Catalog>> load_catalogs_once(ObjectStore& store, const std::string& cluster,
                                                      CatalogParts parts) {
  TRY(std::vector<CatalogFile> files, list_catalog(store, cluster + protocol::to_text(protocol::Uuid{}) + '/'));
  std::set<std::pair<std::string, std::int32_t>> seen;
  std::vector<CatalogFile> newest;
  for (CatalogFile& file : files)
    if (seen.emplace(file.store_folder, file.section).second) newest.push_back(std::move(file));
  std::vector<Catalog> catalogs;
  for (const CatalogFile& topics : newest) {
    if (topics.section != kTopicsSection) continue;
    TRY(SavedTopics saved, load_saved_topics(store, topics.key));
    catalogs.push_back({cluster, topics.store_folder, topics.upload.time_ms, std::move(saved)});
    for (const CatalogFile& file : newest) {
      if (parts == CatalogParts::kTopics || file.section == kTopicsSection || file.store_folder != topics.store_folder)
        continue;
      TRY_DO(add_saved_groups(store, file, catalogs.back()));
    }
  }
  std::ranges::sort(catalogs, std::greater(), &Catalog::saved_ms);
  return catalogs;
}

}  // namespace

std::string store_folder(std::string_view cluster_id, const protocol::Uuid& store_id) {
  return generation_folder(cluster_id, {}, store_id);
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

// An idle section keeps its writer for long, and the metadata forgets the oldest writers. Only a file that is younger
// than all that are remembered can therefore be judged.
std::vector<UploadId> find_catalog_suspects(const std::vector<CatalogFile>& listed, const RemoteWriters& writers) {
  std::int64_t known_from_ms = INT64_MAX;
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
      if (file.section != each.section) continue;
      upload.sequence = std::max(upload.sequence, file.upload.sequence + 1);
      replaced.push_back(file.key);
    }
    if (each.is_empty && upload.sequence == 1) continue;
    const std::string key = catalog_key(folder, each.section, upload);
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
