#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/partition/remote/writers.h"
#include "broker/tiering/catalog/catalog_format.h"
#include "broker/tiering/catalog/limits.h"
#include "broker/tiering/store/object_store.h"

/// Writes and reads a cluster's catalog in the bucket. It has one section for the topics, and one for each partition of
/// __consumer_offsets and __share_group_state. One broker owns each section, and replaces it as a whole under a new
/// key. These functions block.
namespace braid::broker {

/// The section of the topics. Those of consumer groups have the index of their partition.
inline constexpr std::int32_t kTopicsSection = -1;
/// The section for a partition of __share_group_state, and the reverse.
constexpr std::int32_t share_section(std::int32_t index) { return kTopicsSection - 1 - index; }

/// One version of a section. The one with the highest sequence, leader epoch and time counts.
struct CatalogFile {
  std::string key = {};
  std::string store_folder = {};
  std::int32_t section = kTopicsSection;
  UploadId upload = {};
  bool is_checkpoint = false;  // see CatalogSection
};

/// The newest version of a section among files that are sorted newest first, or null.
const CatalogFile* find_catalog_file(const std::vector<CatalogFile>& files, std::int32_t section,
                                     bool is_checkpoint = false);

/// The folder of the store's marker. It also holds the catalog, which is thus deleted after the last tiered topic.
std::string store_folder(std::string_view cluster_id, const protocol::Uuid& store_id);
/// The marker holds the bytes of the id.
std::string store_marker_key(std::string_view cluster_id, const protocol::Uuid& store_id, WriterId writer);

/// The files below a folder, newest first.
ObjectResult<std::vector<CatalogFile>> list_catalog(ObjectStore& store, const std::string& folder);
/// Fails with kDamaged if the file cannot be decoded.
ObjectResult<SavedTopics> load_saved_topics(ObjectStore& store, const std::string& key);
/// Repeats `read`, which lists files and then loads them, if a running cluster replaced one in between.
template <typename Read>
auto retry_if_catalog_replaced(const Read& read) {
  for (int attempt = 1;; ++attempt) {
    auto result = read();
    if (result.has_value() || !result.error().not_found() || attempt == kCatalogReadAttemptsMax) return result;
  }
}
/// The files that this cluster cannot have written: see find_suspects().
std::vector<UploadId> find_catalog_suspects(const std::vector<CatalogFile>& listed, const RemoteWriters& writers);

struct CatalogSection {
  std::int32_t section = kTopicsSection;
  UploadId upload = {};  // its sequence is chosen by the save
  protocol::Bytes content = {};
  bool is_empty = false;  // such a section is stored only to replace an earlier version
  /// A section has a second series of versions. For groups, it holds offsets from a time up to which all tiered
  /// partitions are uploaded. For the topics, it is a copy in case the first is lost.
  bool is_checkpoint = false;
};

/// Stores each section above its versions in `listed`, and then deletes those. The caller must have checked after the
/// listing that it still owns the sections, so that their next owner cannot choose a lower sequence.
ObjectResult<> save_catalog_sections(ObjectStore& store, const std::string& folder,
                                     const std::vector<CatalogFile>& listed,
                                     const std::vector<CatalogSection>& sections);

struct Catalog {
  std::string cluster_folder = {};  // where it was found, which differs from the saved id's if the folder was renamed
  std::string store_folder = {};
  std::int64_t saved_ms = 0;  // when the topics were saved
  SavedTopics saved = {};
  std::vector<SavedGroup> groups = {};
  std::vector<std::string> unreadable_offsets = {};  // a message for each section that is damaged
  std::vector<SavedGroup> checkpoint = {};
  std::string unreadable_topics = {};  // why the topics were read from their copy, if they were
  ObjectStore* store = nullptr;        // in which it was found
};

enum class CatalogParts : std::uint8_t { kTopics, kTopicsAndOffsets };

/// The catalogs in a cluster_folder(), newest first. There are several if the cluster id was used again.
ObjectResult<std::vector<Catalog>> load_catalogs(ObjectStore& store, const std::string& cluster, CatalogParts parts);

}  // namespace braid::broker
