#include "broker/directories/placement/directory_choice.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "broker/directories/limits.h"
#include "broker/directories/placement/copy_rules.h"
#include "broker/metadata/cordoning.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

std::size_t internal_partition_count(const MetadataImage& image, const DirectoryLedger& ledger,
                                     const storage::DirectoryId& id) {
  std::size_t count = 0;
  for (auto next = image.by_name.from("__"); next != image.by_name.end() && (*next)->name.starts_with("__"); ++next) {
    const TopicImage& topic = **next;
    if (!is_internal_topic(topic.name)) continue;
    for (std::int32_t index = 0; index < topic.partition_count; ++index)
      if (ledger.find({topic.id, index}) == id) ++count;
  }
  return count;
}

}  // namespace

DirectoryChoice choose_directory(StoreSet& stores, const DirectoryLedger& ledger, const MetadataImage& image,
                                 const TopicImage& topic, std::int32_t index, bool is_startup,
                                 std::optional<std::size_t>& internal_count) {
  const LogDirectory* const home = stores.directory_of(stores.metadata_store());
  if (!ledger.has_file()) return {home};  // its store is the ledger, and so lacks the partition
  if (is_internal_topic(topic.name)) internal_count.reset();
  std::vector<DirectoryChoice> candidates;
  std::optional<storage::LeaderEpoch> replaced_epoch;
  for (const LogDirectory& directory : stores.directories()) {
    if (directory.store == nullptr || directory.store->failed()) continue;
    DirectoryChoice candidate{&directory, find_stored(*directory.store, topic.id, index)};
    if (candidate.existing) {
      const CopyExtent copy = CopyExtent::of(directory.store->log().view(*candidate.existing));
      candidate.keeps_existing = is_startup || (copy.has_records() && !has_other_replicas(topic, index));
      if (is_startup) return candidate;
      if (candidate.keeps_existing) replaced_epoch = std::max(replaced_epoch, std::optional(copy.last_epoch));
    }
    // Groups and transactions then depend on no disk that the broker could do without.
    if (&directory == home || !is_internal_topic(topic.name)) candidates.push_back(candidate);
  }
  if (candidates.empty()) return {home};  // the metadata store has failed
  // Most partitions of the internal topics are idle.
  if (candidates.size() > 1 && !internal_count) internal_count = internal_partition_count(image, ledger, home->id);
  const std::size_t internal = internal_count.value_or(0);
  const auto load = [&](const DirectoryChoice& candidate) {
    const LogDirectory& directory = *candidate.directory;
    const auto space = directory.store->log().reserve(kPlacementProbeBytes, storage::Purpose::kProduce);
    return DirectoryLoad{.holds_earlier_records = candidate.keeps_existing,
                         .is_cordoned = is_cordoned(image, directory.path),
                         .is_full = space.error() == make_error_code(storage::StorageErrc::disk_full),
                         .partition_count = ledger.partition_count(directory.id) - (&directory == home ? internal : 0)};
  };
  DirectoryChoice choice = candidates.size() > 1 ? std::ranges::min(candidates, {}, load) : candidates.front();
  if (!choice.keeps_existing) choice.replaced_epoch = replaced_epoch;
  return choice;
}

bool has_stored_records(const StoreSet& stores, const MetadataImage& image, const std::set<PartitionName>& keys) {
  for (const HostedStore* const store : stores.all()) {
    for (const PartitionName& key : keys) {
      const auto stored = store->failed() ? std::nullopt : find_stored(*store, key.first, key.second);
      const TopicImage* const topic = image.find(key.first);
      if (stored && topic != nullptr && store->log().view(*stored).end > first_offset(*topic, key.second)) return true;
    }
  }
  return false;
}

}  // namespace braid::broker
