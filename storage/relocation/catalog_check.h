#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "storage/files/loss_mark.h"
#include "storage/files/number_file.h"
#include "storage/relocation/catalog_reader.h"

/// Decides whether the relocation catalog can be trusted. See docs/internals/formats/relocation.md.
namespace braid::storage {

/// While this directory exists, the catalog has to be rebuilt. The rebuild keeps the old files in it, and ends by
/// appending a number to its name.
inline constexpr const char* kCatalogRebuildDirectory = "catalog-rebuild";

/// What is known about the store besides the contents of the catalog.
struct CatalogSuspicion {
  bool log_lost_data = false;     // recovery has dropped bytes that may have been fsynced entries of the catalog
  bool lost_any_entries = false;  // entries of the catalog may be gone without a trace
};

struct CatalogVerdict {
  std::set<PartitionKey> doubtful;  // existing partitions whose last intact entry may be outdated
  bool is_missing = false;          // there are segment directories, but no catalog
  bool is_forgettable = false;      // the doubt rests on `log_lost_data`, which the next recovery may not repeat

  bool is_trusted() const { return doubtful.empty() && !is_missing; }
};

/// Changes nothing, and reads no segment unless `suspicion.log_lost_data` is set.
Result<CatalogVerdict> judge_catalog(LayoutSpace& layout, const CatalogContents& contents, CatalogSuspicion suspicion);
/// Why an untrusted catalog cannot be used, with the first few of the doubtful partitions.
std::string describe_verdict(const LogStore& store, const CatalogVerdict& verdict);

/// What kCatalogRebuildDirectory and kCatalogRebuiltPath say. The directory takes precedence.
enum class RebuildState : std::uint8_t { kNone, kRequired, kRebuilt };
Result<RebuildState> load_rebuild_state(FileSystem& files);
/// Durably creates kCatalogRebuildDirectory, unless it exists.
Result<void> require_catalog_rebuild(FileSystem& files);
/// The content of kCatalogRebuiltPath: the sums of the layout's log starts and ends.
NumberList sum_offsets(const LogStore& store);
/// Whether kCatalogRebuiltPath describes the store as it is, so that the rebuild has already judged what recovery
/// reports as lost. An earlier release changes the store and leaves the file.
bool is_as_rebuilt(FileSystem& files, const LogStore& store);
/// Durably removes kCatalogRebuiltPath, if it exists.
Result<void> forget_catalog_rebuild(FileSystem& files);

}  // namespace braid::storage
