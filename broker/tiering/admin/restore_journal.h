#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/tiering/catalog/catalog_format.h"
#include "broker/tiering/store/object_store.h"

namespace braid::broker {

/// The objects with which a restore is resumed, in the folder of the cluster that restores. The calls block.
///
/// An *entry* makes an unfinished copy findable. A *claim* and the *result* lie in the copy's generation, and are
/// deleted with it, so that the ids of a deleted or abandoned copy are never used again.
class RestoreJournal {
 public:
  /// The store must outlive this object.
  RestoreJournal(ObjectStore& store, std::string cluster_id) : store_(store), cluster_id_(std::move(cluster_id)) {}

  std::string folder_of(const SavedRestore& restore) const;

  ObjectResult<std::vector<SavedRestore>> load_entries() const;
  /// Stores the entry and the claim, before anything is copied.
  ObjectResult<> begin(const SavedRestore& restore) const;
  ObjectResult<bool> has_claim(const SavedRestore& restore) const;
  ObjectResult<> remove_entry(const SavedRestore& restore) const;

  /// `started_ms` is committed with the generation, and selects the result of the attempt that created the topic.
  ObjectResult<> save_result(const SavedRestore& restore, std::int64_t started_ms) const;
  /// Nothing if the topic's remote log did not begin with a restore.
  ObjectResult<std::optional<SavedRestore>> load_result(const TopicImage& topic) const;

 private:
  std::string entries_folder() const;
  std::string entry_key(const SavedRestore& restore) const;
  ObjectResult<std::optional<SavedRestore>> load(const std::string& key) const;

  ObjectStore& store_;
  const std::string cluster_id_;
};

}  // namespace braid::broker
