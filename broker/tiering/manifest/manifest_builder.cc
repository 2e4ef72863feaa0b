#include "broker/tiering/manifest/manifest_builder.h"

#include <algorithm>
#include <utility>

#include "broker/tiering/manifest/limits.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

void add_to_totals(const ManifestEntry& entry, RemoteTotals& totals) {
  totals.objects += entry.objects;
  totals.bytes += entry.bytes;
  totals.timestamp_max = std::max(totals.timestamp_max, entry.timestamp_max);
}

}  // namespace

ManifestBuilder::ManifestBuilder(ObjectStore& store, std::string folder, Manifest previous, const UploadId& upload)
    : store_(store), folder_(std::move(folder)), load_(caching_manifest_loader(store)), manifest_(std::move(previous)) {
  manifest_.predecessor = std::exchange(manifest_.upload, upload);
}

ManifestTree ManifestBuilder::tree() const { return {folder_, std::make_shared<const Manifest>(manifest_), load_}; }

void ManifestBuilder::add(const ManifestEntry& object, std::vector<SpanningTransaction> spanning) {
  protocol::check(object.level == 0 && object.begin >= manifest_.end, "objects are added in offset order");
  if (manifest_.totals.objects == 0) {
    manifest_.totals.oldest_bytes = object.bytes;
    manifest_.totals.oldest_age_from_ms = object.age_from_ms;
  }
  add_to_totals(object, manifest_.totals);
  manifest_.entries.push_back(object);
  manifest_.end = object.end;
  manifest_.last_epoch = object.last_epoch;
  manifest_.spanning = std::move(spanning);
}

// Only the pages that hold the start are loaded, which is one for each level.
// NOLINTNEXTLINE(misc-no-recursion)
ObjectResult<> ManifestBuilder::add_totals(const Manifest& list, RemoteTotals& totals) const {
  for (const ManifestEntry& entry : list.entries) {
    if (entry.end <= manifest_.start) continue;
    if (entry.level == 0 || entry.begin >= manifest_.start) {
      add_to_totals(entry, totals);
      continue;
    }
    TRY(const ManifestPointer page, load_(key_in_folder(folder_, entry.name())));
    TRY_DO(add_totals(*page, totals));
  }
  return {};
}

ObjectResult<> ManifestBuilder::raise_start(storage::Offset start) {
  if (start <= manifest_.start) return {};
  protocol::check(start <= manifest_.end, "the start of a manifest is not above its end");
  manifest_.start = start;
  std::erase_if(manifest_.entries, [&](const ManifestEntry& entry) { return entry.end <= start; });
  RemoteTotals totals;
  TRY_DO(add_totals(manifest_, totals));
  TRY(const std::optional<ManifestEntry> oldest, tree().find_object(start));
  if (oldest) {
    totals.oldest_bytes = oldest->bytes;
    totals.oldest_age_from_ms = oldest->age_from_ms;
  }
  manifest_.totals = totals;
  return {};
}

ObjectResult<> ManifestBuilder::expire(const RemoteRetention& retention, std::int64_t local_bytes,
                                       const storage::AgeClock& ages) {
  const RemoteTotals& totals = manifest_.totals;
  std::int64_t log_bytes = totals.bytes + local_bytes;
  if (totals.objects == 0 || !retention.is_step_due(totals, log_bytes, ages)) return {};
  storage::Offset start = manifest_.start;
  const auto take_expired = [&](const ManifestEntry& object) {
    if (!retention.expires(object.bytes, object.age_from_ms, log_bytes, ages)) return false;
    log_bytes -= object.bytes;
    start = object.end;
    return true;
  };
  TRY_DO(tree().for_each_object(start, std::nullopt, take_expired));
  return raise_start(start);
}

ObjectResult<ManifestEntry> ManifestBuilder::store_page(std::vector<ManifestEntry> entries) {
  ManifestEntry page{.begin = entries.front().begin,
                     .end = entries.back().end,
                     .level = static_cast<std::uint8_t>(entries.front().level + 1),
                     .upload = manifest_.upload,
                     .objects = 0};
  for (const ManifestEntry& entry : entries) {
    page.objects += entry.objects;
    page.bytes += entry.bytes;
    page.timestamp_max = std::max(page.timestamp_max, entry.timestamp_max);
    page.age_from_ms = std::max(page.age_from_ms, entry.age_from_ms);
  }
  const Manifest content{.upload = page.upload, .start = page.begin, .end = page.end, .entries = std::move(entries)};
  TRY_DO(put_object(store_, key_in_folder(folder_, page.name()), encode_manifest(content)));
  return page;
}

// The levels fall from the first entry to the last, and this keeps fewer than kEntriesPerPage of each.
ObjectResult<> ManifestBuilder::store() {
  constexpr auto kPageEntries = static_cast<std::ptrdiff_t>(kEntriesPerPage);
  std::vector<ManifestEntry>& entries = manifest_.entries;
  for (std::uint8_t level = 0; level < kManifestLevelMax; ++level) {
    const auto first = std::ranges::find(entries, level, &ManifestEntry::level);
    std::vector<ManifestEntry> folded(entries.begin(), first);
    auto next = first;
    for (; entries.end() - next >= kPageEntries && next[kPageEntries - 1].level == level; next += kPageEntries) {
      TRY(const ManifestEntry page, store_page({next, next + kPageEntries}));
      folded.push_back(page);
    }
    if (next == first) break;
    folded.insert(folded.end(), next, entries.end());
    entries = std::move(folded);
  }
  return put_object(store_, manifest_key(folder_, manifest_.upload), encode_manifest(manifest_));
}

RemotePartition state_of_manifest(std::int32_t index, const Manifest& manifest) {
  RemotePartition state{.index = index,
                        .start = manifest.start,
                        .end = manifest.end,
                        .last_epoch = manifest.last_epoch,
                        .manifest = manifest.upload,
                        .manifest_start = manifest.start,
                        .totals = manifest.totals,
                        .swept_start = manifest.start,
                        .spanning = manifest.spanning};
  state.spanning.resize(std::min(state.spanning.size(), kSpanningInMetadataMax));
  return state;
}

}  // namespace braid::broker
