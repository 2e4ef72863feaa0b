#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/tiering/manifest/manifest_tree.h"
#include "storage/cleaner/survey/retention_step.h"
#include "storage/clock/age_clock.h"

namespace braid::broker {

/// retention.ms and retention.bytes, which cover both tiers.
struct RemoteRetention {
  storage::RetentionLimits limits = {};
  storage::RetentionStep step = {};

  /// Whether the oldest object is a step beyond a limit. Only then are the expired objects deleted.
  bool is_step_due(const RemoteTotals& totals, std::int64_t log_bytes, const storage::AgeClock& ages) const {
    const auto [ms, bytes] = limits;
    return (ms >= 0 && ages.due_ms(totals.oldest_age_from_ms, ms) < ages.now_ms() - step.ms) ||
           (bytes >= 0 && log_bytes - totals.oldest_bytes - step.bytes >= bytes);
  }
  /// Whether the oldest object of a log with `log_bytes` in all has expired.
  bool expires(std::int64_t object_bytes, std::int64_t age_from_ms, std::int64_t log_bytes,
               const storage::AgeClock& ages) const {
    const auto [ms, bytes] = limits;
    return (ms >= 0 && ages.is_older(age_from_ms, ms)) || (bytes >= 0 && log_bytes - object_bytes >= bytes);
  }
};

/// Derives a partition's next manifest from the previous one. Calls block while they load or store pages.
class ManifestBuilder {
 public:
  /// For a partition's first manifest, `previous` needs only `start` and `end`. The store must outlive this object.
  ManifestBuilder(ObjectStore& store, std::string folder, Manifest previous, const UploadId& upload);

  const Manifest& manifest() const { return manifest_; }
  /// Adds a stored object that begins at or above the end. `spanning` is ObjectIndex::open.
  void add(const ManifestEntry& object, std::vector<SpanningTransaction> spanning);
  /// Raises the start to an offset that is not above the end.
  ObjectResult<> raise_start(storage::Offset start);
  /// Raises the start over the objects that have expired, if a step is due. `local_bytes` follow the last object.
  ObjectResult<> expire(const RemoteRetention& retention, std::int64_t local_bytes, const storage::AgeClock& ages);
  /// Stores the new pages, and then the manifest.
  ObjectResult<> store();

 private:
  ManifestTree tree() const;
  ObjectResult<> add_totals(const Manifest& list, RemoteTotals& totals) const;
  ObjectResult<ManifestEntry> store_page(std::vector<ManifestEntry> entries);

  ObjectStore& store_;
  const std::string folder_;
  const ManifestLoader load_;
  Manifest manifest_;
};

/// The state that a partition has once this manifest is committed as its first.
RemotePartition state_of_manifest(std::int32_t index, const Manifest& manifest);

}  // namespace braid::broker
