#include "broker/tiering/admin/verification.h"

#include <fmt/format.h>
#include <algorithm>
#include <set>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/metadata/tiering_records.h"
#include "broker/tiering/admin/bucket_reports.h"
#include "broker/tiering/admin/restore_readiness.h"
#include "broker/tiering/admin/unsaved_uploads.h"
#include "broker/tiering/format/object_reader.h"
#include "broker/tiering/manifest/recovery.h"
#include "broker/tiering/manifest/stored_partition.h"

namespace braid::broker {
namespace {

struct PartitionCheck {
  ObjectStore* store = nullptr;
  std::size_t topic = 0;  // its row in the report
  std::string name = {};
  std::string folder = {};
  FindManifest find = {};
  storage::Offset start = {};  // the committed one, if it is known
  bool had_uploads = false;
  std::int64_t objects = 0;
  std::int64_t bytes = 0;
  std::vector<std::string> problems = {};
  Outcome<> outcome = {};  // fails if the store does
};

struct VerificationPlan {
  std::vector<std::string> topics = {};
  std::vector<PartitionCheck> partitions = {};
};

FindManifest committed_manifest(JobCluster& cluster, const TopicImage& topic, std::int32_t index) {
  const auto first = std::make_shared<UploadId>(remote_state_of(topic, index).manifest);
  return [&cluster, first, id = topic.id, index] -> ObjectResult<UploadId> {
    if (!first->empty()) return std::exchange(*first, {});
    const auto image = cluster.image();
    if (image.has_error()) return ObjectError{ObjectErrorCause::kUnavailable, {}, image.error().message};
    const TopicImage* const latest = (*image)->find(id);
    return latest != nullptr ? remote_state_of(*latest, index).manifest : UploadId{};
  };
}

Outcome<VerificationPlan> plan_own_verification(const RemoteJob& job) {
  TRY(const auto image, job.cluster.image());
  const std::set<std::string_view> wanted(job.request.topics.begin(), job.request.topics.end());
  for (const std::string_view name : wanted)
    if (image->tiered.find(name) == nullptr) return Failure{fmt::format("'{}' is not a tiered topic", excerpt(name))};
  VerificationPlan plan;
  for (const auto& topic : image->tiered) {
    if (!wanted.empty() && !wanted.contains(topic->name)) continue;
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      const RemotePartition state = remote_state_of(*topic, index);
      if (state.manifest.empty()) continue;  // a restore needs the manifest even if it lists no records
      plan.partitions.push_back({&job.store, plan.topics.size(), fmt::format("{}-{}", topic->name, index),
                                 partition_folder(topic->settings->remote->folder, index),
                                 committed_manifest(job.cluster, *topic, index), state.start});
    }
    plan.topics.push_back(topic->name);
  }
  return plan;
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the std::function frees its target

Outcome<VerificationPlan> plan_source_verification(const RemoteJob& job, RemoteReport& report) {
  TRY(auto catalogs, load_source_catalogs(job, job.request.source, CatalogParts::kTopicsAndOffsets, report));
  add_unsaved_uploads(job, catalogs, report);
  add_uncovered_topics(catalogs.front(), report);
  for (const Catalog& catalog : catalogs) {
    if (!catalog.unreadable_topics.empty()) report.problems.push_back(catalog.unreadable_topics);
    report.problems.insert(report.problems.end(), catalog.unreadable_offsets.begin(), catalog.unreadable_offsets.end());
  }
  TRY(const std::vector<SourceTopic> topics, select_source_topics(catalogs, job.request.topics));
  VerificationPlan plan;
  for (const SourceTopic& source : topics) {
    for (std::int32_t index = 0; !source.topic->generation.unset() && index < source.topic->partition_count; ++index) {
      const std::string folder = source.folder(index);
      plan.partitions.push_back({source.catalog->store,
                                 plan.topics.size(),
                                 fmt::format("{}-{}", source.topic->name, index),
                                 folder,
                                 newest_manifest(*source.catalog->store, folder),
                                 {},
                                 source.topic->has_uploads(index)});
    }
    plan.topics.push_back(source.topic->name);
  }
  return plan;
}

/// Fails with kNotFound if an object is missing, so that it is called again if the manifest has been replaced.
ObjectResult<> verify_listed_objects(const RemoteJob& job, const ManifestTree& tree, std::size_t threads,
                                     std::set<std::string>& intact, PartitionCheck& check) {
  check.problems.clear();
  TRY(const std::vector<ManifestEntry> objects, objects_of(tree, check.start));
  const std::int64_t counted = std::exchange(check.bytes, tree.root->totals.bytes);
  job.progress.bytes += check.bytes - counted;
  check.objects = std::ssize(objects);
  std::vector<ObjectResult<>> results(objects.size());
  for_each_on_threads(objects.size(), threads, [&](std::size_t number) {
    const std::string key = tree.key_of(objects[number]);
    if (intact.contains(key)) return;
    results[number] = verify_object(*check.store, key, objects[number].summary());
    if (results[number].has_value()) job.progress.bytes_done += objects[number].bytes;
  });
  const storage::Offset start = std::max(check.start, tree.root->start);
  if (const storage::Offset gap_end = last_gap_end(start, objects); gap_end > start)
    check.problems.push_back(fmt::format("some records below offset {} are in no object", gap_end.value));
  ObjectResult<> missing;
  for (std::size_t number = 0; number < objects.size(); ++number) {
    if (results[number].has_value()) {
      intact.insert(tree.key_of(objects[number]));
      continue;
    }
    const ObjectError& error = results[number].error();
    if (!is_object_loss(error)) return error;
    check.problems.push_back(error.message);
    if (error.not_found()) missing = error;
  }
  return missing;
}

/// A restore also takes the objects that follow the newest manifest.
ObjectResult<> verify_unlisted_objects(const std::set<std::string>& intact, PartitionCheck& check) {
  TRY(const StoredLog stored, load_stored_log(*check.store, check.folder));
  if (stored.manifest_error.empty()) return {};
  for (const OffsetGap& gap : stored.gaps)
    check.problems.push_back(
        fmt::format("no readable object has the offsets {} to {}", gap.begin.value, gap.end.value - 1));
  for (const ManifestEntry& object : stored.objects) {
    const std::string key = key_in_folder(check.folder, object.name());
    if (!intact.contains(key) && object.upload.sequence > stored.head.upload.sequence)
      TRY_DO(verify_object(*check.store, key, object.summary()));
  }
  return {};
}

void verify_partition(const RemoteJob& job, std::size_t threads, PartitionCheck& check) {
  std::set<std::string> intact;
  bool has_manifest = false;
  ObjectResult<> verified = use_manifest(*check.store, check.folder, check.find, [&](const ManifestTree& tree) {
    has_manifest = true;
    return verify_listed_objects(job, tree, threads, intact, check);
  });
  if (verified.has_value() && !has_manifest && check.had_uploads) verified = lost_manifests_error(check.folder);
  if (verified.has_value() && !has_manifest) {
    const ObjectResult<bool> has_objects = has_any_object(*check.store, check.folder);
    if (has_objects.has_error()) verified = has_objects.error();
    if (has_objects.has_value() && *has_objects)
      check.problems.push_back(fmt::format(
          "'{}' has objects but no manifest; its first upload is unfinished, or its manifests are lost", check.folder));
  }
  if (verified.has_value() && has_manifest && !job.request.source.empty())
    verified = verify_unlisted_objects(intact, check);
  ++job.progress.partitions_done;
  if (verified.has_value()) return;
  const ObjectError& error = verified.error();
  if (!is_object_loss(error)) {
    check.outcome = error.failure();
  } else if (std::ranges::count(check.problems, error.message) == 0) {
    check.problems.push_back(error.message);
  }
}

}  // namespace

Outcome<RemoteReport> verify_topics(const RemoteJob& job) {
  TRY(RemoteReport report, verify_objects(job));
  if (job.request.source.empty()) TRY_DO(check_restore_readiness(job, report));
  return report;
}

Outcome<RemoteReport> verify_objects(const RemoteJob& job) {
  RemoteReport report;
  TRY(VerificationPlan plan,
      job.request.source.empty() ? plan_own_verification(job) : plan_source_verification(job, report));
  job.progress.partitions = std::ssize(plan.partitions);
  const std::size_t threads = job.threads / std::clamp<std::size_t>(plan.partitions.size(), 1, job.threads);
  for_each_on_threads(plan.partitions.size(), job.threads,
                      [&](std::size_t number) { verify_partition(job, threads, plan.partitions[number]); });
  struct Sums {
    std::int64_t objects = 0;
    std::int64_t bytes = 0;
    std::size_t problems = 0;
  };
  std::vector<Sums> sums(plan.topics.size());
  for (const PartitionCheck& check : plan.partitions) {
    TRY_DO(check.outcome);
    sums[check.topic].objects += check.objects;
    sums[check.topic].bytes += check.bytes;
    sums[check.topic].problems += check.problems.size();
    for (const std::string& problem : check.problems) report.problems.push_back(check.name + ": " + problem);
  }
  boost::json::array& rows = report.table("topics");
  for (std::size_t number = 0; number < sums.size(); ++number)
    rows.push_back(boost::json::object{{"topic", plan.topics[number]},
                                       {"objects", sums[number].objects},
                                       {"bytes", sums[number].bytes},
                                       {"problems", sums[number].problems}});
  return report;
}

}  // namespace braid::broker
