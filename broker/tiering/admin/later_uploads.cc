#include "broker/tiering/admin/later_uploads.h"

#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "broker/config/value.h"
#include "broker/metadata/tiering_records.h"
#include "broker/partition/remote/commit_rules.h"
#include "broker/tiering/admin/limits.h"
#include "broker/tiering/admin/restore_journal.h"
#include "broker/tiering/format/object_reader.h"
#include "broker/tiering/manifest/manifest_builder.h"
#include "broker/tiering/manifest/recovery.h"
#include "broker/tiering/manifest/stored_partition.h"
#include "broker/tiering/rules/bucket_tasks.h"
#include "broker/tiering/rules/limits.h"
#include "broker/tiering/service/log_comparison.h"
#include "broker/tiering/service/rollback_detection.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {
namespace {

/// A topic that has uploaded nothing to its own generation can change to that of the catalog.
Outcome<UploadRelation> relation_of_topic(const RemoteJob& job, const MetadataImage& image, const SavedTopic& saved) {
  const TopicImage* const topic = image.find(saved.name);
  if (topic == nullptr) return UploadRelation::kMissingTopic;
  const RemoteTopic* const remote = topic->settings->remote.get();
  if (topic->id == saved.id && topic->settings->tiering != nullptr &&
      (remote == nullptr || remote->generation == saved.generation || !has_uploads(*remote)))
    return UploadRelation::kContinues;
  TRY(const auto result, to_outcome(RestoreJournal(job.store, job.cluster_id).load_result(*topic)));
  return result && result->source_generation == saved.generation ? UploadRelation::kRestored
                                                                 : UploadRelation::kOtherGeneration;
}

void add_partitions_to_survey(const RemoteJob& job, const MetadataImage& image, const SavedTopic& saved,
                              UploadRelation relation, std::vector<LaterUploads>& partitions) {
  const TopicImage* const topic = relation == UploadRelation::kContinues ? image.find(saved.id) : nullptr;
  const RemoteTopic* const remote = topic != nullptr ? topic->settings->remote.get() : nullptr;
  const std::int32_t count = std::max(saved.partition_count, topic != nullptr ? topic->partition_count : 0);
  const std::string folder = generation_folder(job.cluster_id, saved.id, saved.generation);
  for (std::int32_t index = 0; index < count; ++index) {
    LaterUploads each{saved.name, saved.id, saved.generation, partition_folder(folder, index), {index}, relation};
    if (remote != nullptr) each.own = remote_state_of(*topic, index);
    if (topic != nullptr && index >= topic->partition_count) each.relation = UploadRelation::kMissingPartition;
    partitions.push_back(std::move(each));
  }
}

// On a single broker even the next manifest may be from after a backup. In a cluster it is that of an earlier leader,
// unless its writer is foreign. A foreign writer without a broker was unknown, which find_suspects() no longer sees.
bool is_later_manifest(const MetadataImage& image, const UploadId& manifest, const LaterUploads& uploads) {
  const RemoteWriters& writers = image.tiering->writers;
  if (is_running_writer(image, manifest.writer) || accuse_writer(manifest, writers).empty()) return false;
  const RemoteWriter* const writer = writers.find(manifest.writer).get();
  const bool is_foreign = writer != nullptr && writer->trust == RemoteWriter::Trust::kForeign;
  if (is_foreign && writer->broker < 0) return manifest != uploads.own.manifest;
  // The clock accuses nobody, but it shows more of what a foreign writer may lose.
  if (is_foreign && manifest.time_ms > writer->retired_ms && manifest.sequence >= uploads.own.manifest.sequence)
    return manifest != uploads.own.manifest;
  if (manifest.sequence > uploads.own.manifest.sequence &&
      (is_foreign || !image.clustered() || uploads.relation != UploadRelation::kContinues))
    return true;
  return !find_suspects({&manifest, 1}, uploads.own.manifest, writers).empty();
}

/// Only an adoption commits such a writer's manifest, and it was interrupted if the writer is still not adopted.
bool is_from_unknown_writer(const MetadataImage& image, const UploadId& manifest) {
  if (manifest.empty() || manifest.writer == kRestoreWriter) return false;
  const RemoteWriter* const writer = image.tiering->writers.find(manifest.writer).get();
  return writer == nullptr || (writer->trust == RemoteWriter::Trust::kForeign && writer->broker < 0);
}

enum class Descent : std::uint8_t { kDescends, kDiverges, kOwnRecordsExpired };

/// Whether the later manifest has the last object that this cluster committed. Its writer deletes only manifests that
/// it has replaced.
ObjectResult<Descent> find_descent(const LaterUploads& uploads, const ManifestTree& later) {
  const RemotePartition& own = uploads.own;
  if (later.root->upload.sequence <= own.manifest.sequence) return Descent::kDiverges;
  if (!own.has_records() || !uploads.has_own_manifest) return Descent::kDescends;
  TRY(const ManifestTree tree, open_manifest_tree(uploads.folder, own.manifest, later.load));
  TRY(const std::optional<ManifestEntry> last, tree.find_object(storage::Offset{own.end.value - 1}));
  if (!last) return Descent::kDiverges;
  if (last->end <= later.root->start) return Descent::kOwnRecordsExpired;
  TRY(const bool is_listed, later.lists(last->name()));
  return is_listed ? Descent::kDescends : Descent::kDiverges;
}

constexpr std::string_view kDeletionAdvice =
    "delete them to continue, unless another cluster made these uploads, or the partition has had writes since the "
    "backup was restored";

std::string expired_records_reason(storage::Offset end) {
  return fmt::format("the local records below offset {} have expired in the bucket; {}", end.value, kDeletionAdvice);
}

std::string lost_objects_reason(storage::Offset end) {
  return fmt::format(
      "the objects of some local records are damaged or missing, and retention in a full bucket is one cause. If the "
      "records below offset {} have expired, {}. Otherwise copy the objects back, or discard the uploads, which keeps "
      "the local log",
      end.value, kDeletionAdvice);
}

ObjectResult<LocalLogSample> sample_local_log(const RemoteJob& job, const LaterUploads& uploads,
                                              storage::Offset limit) {
  Outcome<LocalLogSample> local = job.cluster.sample_log(uploads.topic, uploads.own.index, limit);
  if (local.has_error()) return ObjectError{ObjectErrorCause::kUnavailable, {}, local.error().message};
  return *std::move(local);
}

/// Returns why the local log below `end` differs from the later manifest, or nothing.
ObjectResult<std::string> compare_with_uploads(const RemoteJob& job, const ManifestTree& tree,
                                               const LaterUploads& uploads, storage::Offset end) {
  TRY(const LocalLogSample local, sample_local_log(job, uploads, end));
  if (end <= uploads.own.end || (local.start == local.end && local.end == end)) return std::string();
  if (end <= tree.root->start) return expired_records_reason(end);
  // They may be lost instead, and then the local records are the only copy.
  if (uploads.missing_end && end <= *uploads.missing_end) return lost_objects_reason(end);
  const ObjectResult<bool> is_same = has_same_batch(job.store, tree, storage::Offset{end.value - 1}, local.batch);
  if (is_same.has_value()) return std::string(*is_same ? "" : "the local log has other records at these offsets");
  if (is_object_loss(is_same.error())) return lost_objects_reason(end);
  return is_same.error();
}

/// The offset from which the local log has only transaction markers that it has not uploaded.
ObjectResult<storage::Offset> find_trailing_markers(const RemoteJob& job, const LaterUploads& uploads) {
  storage::Offset begin = uploads.local_end;
  for (; begin > uploads.own.end && uploads.local_end.value - begin.value < kTrailingMarkersMax; --begin.value) {
    TRY(const LocalLogSample local, sample_local_log(job, uploads, begin));
    if (local.batch.empty() || !protocol::RecordBatch(local.batch).control()) break;
  }
  return begin;
}

/// Returns why the partition cannot continue the later manifest, or nothing. A broker on a backup ends the transactions
/// that were open in it. Those markers are no conflict, because the bucket has the outcomes that clients were told.
ObjectResult<std::string> find_upload_conflict(const RemoteJob& job, const ManifestTree& tree, LaterUploads& uploads) {
  TRY(const LocalLogSample local, sample_local_log(job, uploads, storage::Offset{0}));
  uploads.local_end = local.end;
  TRY(std::string conflict, compare_with_uploads(job, tree, uploads, std::min(local.end, tree.root->end)));
  if (conflict.empty() && tree.root->spanning.empty()) return conflict;
  TRY(const storage::Offset markers, find_trailing_markers(job, uploads));
  if (markers == local.end || markers > tree.root->end) return conflict;
  TRY(conflict, compare_with_uploads(job, tree, uploads, markers));
  uploads.replaces_markers = conflict.empty();
  // See continue_remote_log().
  if (uploads.replaces_markers)
    uploads.later.last_epoch = std::max(uploads.later.last_epoch, storage::LeaderEpoch{local.epoch.value + 1});
  return conflict;
}

/// A log that restarts at the end of the uploads drops its records, so their objects are read first, as for local
/// retention. A dry run reads them too, because it must show all that `--discard conflicting` would delete. Returns why
/// the log must not restart, or nothing.
ObjectResult<std::string> check_objects_of_local_records(const RemoteJob& job, const ManifestTree& tree,
                                                         const std::vector<ManifestEntry>& objects,
                                                         const LaterUploads& uploads) {
  if (uploads.local_end >= tree.root->end && !uploads.replaces_markers) return std::string();
  TRY(const LocalLogSample local, sample_local_log(job, uploads, storage::Offset{0}));
  const storage::Offset begin = std::max({local.start, uploads.own.start, tree.root->start});
  const storage::Offset end = std::min(uploads.local_end, tree.root->end);
  if (begin >= end) return std::string();
  storage::Offset lost_end = begin;
  for (const OffsetGap& gap : find_gaps(objects, begin, end))
    if (gap.begin < end) lost_end = std::min(gap.end, end);
  for (const ManifestEntry& object : objects) {
    if (object.end <= lost_end || object.begin >= end) continue;
    const ObjectResult<> read = verify_object(job.store, tree.key_of(object), object.summary());
    if (read.has_value()) continue;
    if (!is_object_loss(read.error())) return read.error();
    lost_end = std::min(object.end, end);
  }
  return lost_end > begin ? lost_objects_reason(lost_end) : std::string();
}

/// Consumers could not pass a later upload that is missing or damaged. Returns the first such error, or nothing.
ObjectResult<std::string> check_later_objects(const RemoteJob& job, const MetadataImage& image,
                                              const std::vector<ManifestEntry>& objects, const LaterUploads& uploads) {
  const bool verifies_records = parse_boolean(image.broker->text("remote.storage.verify.records")).value_or(true);
  const storage::Offset begin =
      std::max({uploads.first, uploads.local_end, uploads.missing_end.value_or(uploads.first)});
  const auto verify = [&](const ManifestEntry& object) -> ObjectResult<> {
    const std::string key = key_in_folder(uploads.folder, object.name());
    if (verifies_records) return verify_object(job.store, key, object.summary());
    TRY_DO(load_object_index(job.store, key, object.summary()));
    return {};
  };
  for (const ManifestEntry& object : objects) {
    if (object.end <= begin) continue;
    const ObjectResult<> read = verify(object);
    if (read.has_value()) continue;
    if (!is_object_loss(read.error())) return read.error();
    return fmt::format(
        "the upload of offsets {} to {} is missing or damaged: {}. To continue, put it back, or use `--discard all`, "
        "which deletes the later uploads of every partition",
        object.begin.value, object.end.value - 1, read.error().message);
  }
  return std::string();
}

/// Retention in a full bucket deletes the first objects without storing a new manifest.
ObjectResult<> note_missing_first_objects(const RemoteJob& job, LaterUploads& uploads, storage::Offset limit) {
  const storage::Offset start = std::max(uploads.own.start, uploads.later.start);
  if (limit <= start) return {};
  const auto is_retained = [start](const ObjectName& name) { return name.end > start; };
  TRY(const std::vector<FoundObject> found, find_objects(job.store, uploads.folder, is_retained));
  const storage::Offset end = found.empty() ? limit : std::min(found.front().name.begin, limit);
  if (end > start) uploads.missing_end = end;
  return {};
}

ObjectResult<> examine_later_manifest(const RemoteJob& job, const MetadataImage& image, LaterUploads& uploads) {
  const ManifestLoader load = caching_manifest_loader(job.store);
  TRY(const ManifestTree tree, open_manifest_tree(uploads.folder, uploads.later.manifest, load));
  uploads.later = state_of_manifest(uploads.own.index, *tree.root);
  uploads.first = uploads.later.start;
  if (uploads.relation != UploadRelation::kContinues) return {};
  TRY(const Descent descent, find_descent(uploads, tree));
  if (descent == Descent::kDiverges) {
    uploads.reason = "this cluster has uploaded other records";
    return {};
  }
  uploads.first = std::clamp(uploads.own.end, uploads.later.start, uploads.later.end);
  if (image.clustered() || descent == Descent::kOwnRecordsExpired) {
    uploads.reason =
        image.clustered() ? "only a single broker can continue them" : expired_records_reason(uploads.own.end);
    return {};
  }
  TRY(const std::vector<ManifestEntry> objects, objects_of(tree));
  uploads.later.gap_end = last_gap_end(tree.root->start, objects);
  TRY_DO(note_missing_first_objects(job, uploads, uploads.later.end));
  TRY(uploads.reason, find_upload_conflict(job, tree, uploads));
  if (!uploads.reason.empty() || job.request.discard == RemoteRequest::Discard::kAll) return {};
  TRY(uploads.reason, check_objects_of_local_records(job, tree, objects, uploads));
  if (uploads.reason.empty()) {
    TRY(uploads.reason, check_later_objects(job, image, objects, uploads));
    uploads.lacks_later_object = !uploads.reason.empty();
  }
  uploads.has_lost_objects = !uploads.reason.empty();
  return {};
}

/// Finds later uploads whose manifests are lost. Objects that are only one step ahead may be left from a crash.
ObjectResult<> survey_later_objects(const RemoteJob& job, const MetadataImage& image, LaterUploads& uploads) {
  const std::int64_t known =
      uploads.writers.empty() ? uploads.own.manifest.sequence + 1 : uploads.own.manifest.sequence;
  const auto is_later = [&](const ObjectName& name) {
    return name.upload.sequence > known && name.end > uploads.own.end && is_later_manifest(image, name.upload, uploads);
  };
  TRY(const std::vector<FoundObject> found, find_objects(job.store, uploads.folder, is_later));
  for (const FoundObject& each : found) {
    uploads.sequence_max = std::max(uploads.sequence_max, each.name.upload.sequence);
    if (std::ranges::count(uploads.writers, each.name.upload.writer) == 0)
      uploads.writers.push_back(each.name.upload.writer);
  }
  if (found.empty()) return {};
  if (uploads.later.manifest.empty()) uploads.later.manifest = found.back().name.upload;
  uploads.first = uploads.own.end;
  uploads.later.end = found.back().name.end;
  return {};
}

ObjectResult<> survey_later_uploads(const RemoteJob& job, const MetadataImage& image, LaterUploads& uploads) {
  TRY(const std::vector<UploadId> manifests, list_manifests(job.store, uploads.folder));
  const bool is_continued = is_from_unknown_writer(image, uploads.own.manifest);
  if (is_continued) uploads.continued_writers.insert(uploads.own.manifest.writer);
  for (const UploadId& manifest : manifests) {
    uploads.sequence_max = std::max(uploads.sequence_max, manifest.sequence);
    uploads.has_own_manifest = uploads.has_own_manifest || manifest == uploads.own.manifest;
    if (!is_later_manifest(image, manifest, uploads)) continue;
    if (is_continued && manifest.sequence <= uploads.own.manifest.sequence) {
      uploads.continued_writers.insert(manifest.writer);
      continue;
    }
    if (uploads.writers.empty()) uploads.later.manifest = manifest;
    if (std::ranges::count(uploads.writers, manifest.writer) == 0) uploads.writers.push_back(manifest.writer);
  }
  TRY_DO(survey_later_objects(job, image, uploads));
  if (uploads.writers.empty()) {
    uploads.relation = UploadRelation::kNone;
    if (image.clustered() || !uploads.has_own_manifest) return {};
    // What is still local is uploaded again, unless the partition is offline.
    const ObjectResult<LocalLogSample> local = sample_local_log(job, uploads, storage::Offset{0});
    uploads.is_offline = local.has_error();
    const storage::Offset limit = uploads.is_offline ? uploads.own.end : std::min(local->start, uploads.own.end);
    return note_missing_first_objects(job, uploads, limit);
  }
  const storage::Offset objects_end = uploads.later.end;
  if (ObjectResult<> examined = examine_later_manifest(job, image, uploads); examined.has_error()) {
    if (!is_object_loss(examined.error())) return examined;
    uploads.reason = examined.error().message;
  }
  if (uploads.reason.empty() && uploads.sequence_max - 1 > uploads.later.manifest.sequence &&
      objects_end > uploads.later.end) {
    uploads.reason = "their last manifests are lost";
    uploads.later.end = objects_end;
  }
  if (uploads.relation == UploadRelation::kContinues && !uploads.reason.empty())
    uploads.relation = UploadRelation::kConflicts;
  return {};
}

ObjectResult<std::set<WriterId>> find_writers_of_generation(const RemoteJob& job, const MetadataImage& image,
                                                            const EndedGeneration& ended) {
  std::set<WriterId> writers;
  const auto add_writers = [&](const std::vector<ListedObject>& objects) -> ObjectResult<> {
    for (const ListedObject& object : objects) {
      const std::optional<ObjectName> name = parse_object_name(object.key);
      if (!name || name->kind != ObjectName::Kind::kManifest || is_running_writer(image, name->upload.writer)) continue;
      if (!find_suspects({&name->upload, 1}, {.sequence = ended.sequence_max}, image.tiering->writers).empty())
        writers.insert(name->upload.writer);
    }
    return {};
  };
  const std::string folder = generation_folder(job.cluster_id, ended.topic, ended.generation);
  TRY_DO(for_each_listed_page(job.store, folder, add_writers));
  return writers;
}

}  // namespace

bool is_running_writer(const MetadataImage& image, WriterId writer) {
  const RemoteWriter* const known = image.tiering->writers.find(writer).get();
  return known != nullptr && known->trust == RemoteWriter::Trust::kOwn && known->retired_ms == INT64_MAX;
}

Outcome<std::vector<LaterUploads>> find_later_uploads(const RemoteJob& job, const MetadataImage& image,
                                                      const std::vector<SavedTopic>& catalog) {
  std::vector<LaterUploads> partitions;
  std::map<protocol::Uuid, UploadRelation> relations;
  for (const SavedTopic& saved : catalog) {
    if (saved.generation.unset() || image.tiering->ended.find(saved.generation) != nullptr) continue;
    TRY(relations[saved.id], relation_of_topic(job, image, saved));
    add_partitions_to_survey(job, image, saved, relations[saved.id], partitions);
  }
  for (const auto& topic : image.tiered) {
    if (topic->settings->remote == nullptr || relations[topic->id] == UploadRelation::kContinues) continue;
    add_partitions_to_survey(job, image, {topic->id, topic->name, topic->settings->remote->generation},
                             UploadRelation::kContinues, partitions);
  }
  job.progress.partitions = std::ssize(partitions);
  std::vector<ObjectResult<>> results(partitions.size());
  for_each_on_threads(partitions.size(), job.threads, [&](std::size_t number) {
    results[number] = survey_later_uploads(job, image, partitions[number]);
    ++job.progress.partitions_done;
  });
  for (std::size_t number = 0; number < results.size(); ++number) {
    if (results[number].has_error())
      return Failure{fmt::format("{}-{}: {}", partitions[number].name, partitions[number].own.index,
                                 results[number].error().message)};
  }
  return partitions;
}

ObjectResult<std::set<WriterId>> find_writers_of_ended_generations(const RemoteJob& job, const MetadataImage& image) {
  std::vector<const EndedGeneration*> generations;
  for (const auto& ended : image.tiering->ended)
    if (!ended->topic.unset()) generations.push_back(&*ended);
  std::set<WriterId> writers;
  if (generations.empty()) return writers;
  job.progress.begin_stage("listing", 0);
  std::vector<ObjectResult<std::set<WriterId>>> results(generations.size(), writers);
  for_each_on_threads(generations.size(), job.threads, [&](std::size_t number) {
    results[number] = find_writers_of_generation(job, image, *generations[number]);
  });
  for (ObjectResult<std::set<WriterId>>& result : results) {
    TRY(std::set<WriterId> found, std::move(result));
    writers.merge(found);
  }
  return writers;
}

RemotePartition continued_state(const LaterUploads& uploads) {
  RemotePartition state = with_start(uploads.later, uploads.own.start);
  state.swept_start = uploads.own.swept_start;
  state.swept_sequence = uploads.own.swept_sequence;
  return state;
}

}  // namespace braid::broker
