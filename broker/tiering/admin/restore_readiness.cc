#include "broker/tiering/admin/restore_readiness.h"

#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <set>
#include "broker/config/excerpt.h"
#include "broker/metadata/tiering_records.h"
#include "broker/partition/remote/remote_folders.h"
#include "broker/tiering/admin/bucket_reports.h"
#include "broker/tiering/admin/restore_journal.h"
#include "broker/tiering/admin/unsaved_uploads.h"

namespace braid::broker {

namespace {

bool is_verified_topic(const RemoteJob& job, const std::string& name) {
  return job.request.topics.empty() || std::ranges::count(job.request.topics, name) > 0;
}

std::vector<std::string> topics_missing_from(const Catalog& catalog, const MetadataImage& image, const RemoteJob& job) {
  std::map<protocol::Uuid, const SavedTopic*> by_id;
  for (const SavedTopic& saved : catalog.saved.topics) by_id[saved.id] = &saved;
  std::vector<std::string> missing;
  for (const auto& topic : image.tiered) {
    const SavedTopic* const saved = by_id[topic->id];
    const RemoteTopic* const remote = topic->settings->remote.get();
    const bool is_saved = saved != nullptr && saved->partition_count >= topic->partition_count &&
                          (remote == nullptr || remote->generation == saved->generation);
    if (!is_saved && is_verified_topic(job, topic->name)) missing.push_back(topic->name);
  }
  return missing;
}

/// It is empty if the bucket has none.
Outcome<Catalog> load_catalog_of(const MetadataImage& image, const RemoteJob& job) {
  const auto catalogs = load_catalogs(job.store, cluster_folder(job.cluster_id), CatalogParts::kTopicsAndOffsets);
  if (catalogs.has_error() && catalogs.error().cause != ObjectErrorCause::kDamaged) return catalogs.error().failure();
  if (catalogs.has_error()) return Catalog{.unreadable_topics = catalogs.error().message};
  const auto own =
      std::ranges::find(*catalogs, store_folder(job.cluster_id, image.tiering->store.id), &Catalog::store_folder);
  return own != catalogs->end() ? *own : Catalog{};
}

Outcome<> warn_of_unsaved_topics(const RemoteJob& job, RemoteReport& report) {
  const std::string folder = cluster_folder(job.cluster_id);
  auto catalogs = load_catalogs(job.store, folder, CatalogParts::kTopics);
  if (catalogs.has_value()) return add_unsaved_topics(job, job.store, folder, *catalogs, report);
  if (catalogs.error().cause == ObjectErrorCause::kDamaged) return {};  // check_own_catalog() reports it
  return catalogs.error().failure();
}

Outcome<> check_own_catalog(const RemoteJob& job, RemoteReport& report) {
  Catalog catalog;
  std::vector<std::string> missing;
  StoreIdentity identity;
  TRY(const auto at_start, job.cluster.image());
  do {
    TRY(const auto image, job.cluster.image());
    TRY(catalog, load_catalog_of(*image, job));
    identity = image->tiering->store;
    missing = topics_missing_from(catalog, *image, job);
    // Otherwise a cluster that keeps creating topics could never pass.
    std::erase_if(missing, [&](const std::string& name) { return at_start->find(name) == nullptr; });
  } while (!missing.empty() && job.pause());
  if (catalog.store != nullptr) add_uncovered_topics(catalog, report);
  std::vector<std::string> findings = catalog.unreadable_offsets;
  if (identity.marked_by != 0) {
    const auto marker = job.store.get(store_marker_key(job.cluster_id, identity.id, identity.marked_by), {0, 1});
    if (marker.has_error())
      findings.push_back("brokers that restart will not recognize the store: " + marker.error().message);
  }
  if (!catalog.unreadable_topics.empty()) findings.push_back(catalog.unreadable_topics);
  for (const std::string& name : missing)
    findings.push_back(fmt::format("the catalog in the bucket lacks topic '{}', or part of it", name));
  for (const std::string& finding : findings)
    report.problems.push_back(finding + "; `braid remote adopt` saves the catalog again");
  return {};
}

/// The operator is about to delete the folders of the clusters that topics were restored from.
Outcome<> warn_of_unrestored_topics(const RemoteJob& job, const MetadataImage& image, RemoteReport& report) {
  const RestoreJournal journal(job.store, job.cluster_id);
  std::map<std::string, std::set<protocol::Uuid>> restored;
  for (const auto& topic : image.tiered) {
    const ObjectResult<std::optional<SavedRestore>> result = journal.load_result(*topic);
    if (result.has_error() && result.error().cause != ObjectErrorCause::kDamaged) return result.error().failure();
    if (result.has_error()) continue;  // the topic then counts as not restored
    if (const std::optional<SavedRestore>& found = *result) restored[found->source_cluster].insert(found->source_topic);
  }
  for (const auto& [source, topics] : restored) {
    const Outcome<std::vector<Catalog>> catalogs = load_source_catalogs(job, source, CatalogParts::kTopics, report);
    if (catalogs.has_error()) continue;  // it has been deleted, and this cluster does not need it
    std::vector<SavedTopic> all;
    for (const Catalog& catalog : *catalogs)
      all.insert(all.end(), catalog.saved.topics.begin(), catalog.saved.topics.end());
    for (const SavedTopic& saved : all) {
      if (saved.view_source().empty() && !topics.contains(saved.id) && image.find(saved.id) == nullptr)
        report.warnings.push_back(
            fmt::format("topic '{}' of '{}' is not restored here; deleting that cluster's folder deletes its records",
                        excerpt(saved.name), excerpt(source)));
    }
  }
  return {};
}

/// A restore that failed before it began has left no trace, and a pass would suggest that its source can be deleted.
Outcome<> report_no_tiered_topics(const RemoteJob& job, RemoteReport& report) {
  TRY(const ObjectPage top, to_outcome(job.store.list({.recursive = false})));
  const bool has_others = job.restore_store != nullptr ||
                          std::ranges::count(top.folders, cluster_folder(job.cluster_id)) < std::ssize(top.folders);
  (has_others ? report.problems : report.warnings)
      .emplace_back("nothing was verified: this cluster has no tiered topics, and has restored none");
  return {};
}

void check_stored_starts(const RemoteJob& job, const MetadataImage& image, RemoteReport& report) {
  for (const auto& topic : image.tiered) {
    if (topic->settings->remote == nullptr || !is_verified_topic(job, topic->name)) continue;
    for (const auto& state : topic->settings->remote->partitions) {
      if (state->swept_start <= state->manifest_start) continue;
      report.problems.push_back(
          fmt::format("{}-{}: the bucket takes no writes, so its manifest still lists the deleted records below offset "
                      "{}. Until it does, a restore needs --skip-lost",
                      topic->name, state->index, state->swept_start.value));
    }
  }
}

}  // namespace

Outcome<> check_restore_readiness(const RemoteJob& job, RemoteReport& report) {
  report.table("uncovered_topics");
  TRY(const std::vector<SavedRestore> entries, to_outcome(RestoreJournal(job.store, job.cluster_id).load_entries()));
  for (const SavedRestore& entry : entries) {
    (is_verified_topic(job, entry.name) ? report.problems : report.warnings)
        .push_back(fmt::format("the restore of topic '{}' from '{}' is unfinished, so that cluster's folder is still "
                               "needed. Repeat `braid remote restore`, or give it up with --abandon",
                               excerpt(entry.name), excerpt(entry.source_cluster)));
  }
  TRY(const auto image, job.cluster.image());
  if (image->tiered.size() == 0) return report_no_tiered_topics(job, report);
  check_stored_starts(job, *image, report);
  if (image->tiering->foreign_writers > 0)
    report.problems.emplace_back(
        "the bucket is newer than this cluster's metadata, and uploads have stopped; see `braid remote adopt "
        "--dry-run`");
  TRY_DO(check_own_catalog(job, report));
  TRY_DO(warn_of_unsaved_topics(job, report));
  if (!job.request.topics.empty()) return {};
  return warn_of_unrestored_topics(job, *image, report);
}

}  // namespace braid::broker
