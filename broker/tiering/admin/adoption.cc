#include "broker/tiering/admin/adoption.h"

#include <fmt/format.h>
#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/metadata/tiering_records.h"
#include "broker/mirror/status/finding.h"
#include "broker/tiering/admin/discarded_uploads.h"
#include "broker/tiering/admin/later_uploads.h"
#include "broker/tiering/admin/limits.h"
#include "broker/tiering/admin/unsaved_uploads.h"
#include "broker/tiering/catalog/catalog.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/manifest/recovery.h"
#include "broker/tiering/service/limits.h"
#include "broker/tiering/service/rollback_detection.h"

namespace braid::broker {
namespace {

enum class AdoptionAction : std::uint8_t { kContinue, kDiscard, kRefuse };

struct AdoptionStep {
  LaterUploads uploads;
  AdoptionAction action = AdoptionAction::kRefuse;
  std::optional<DiscardPlan> discard = {};    // if the partition is one of this cluster
  std::optional<RemotePartition> state = {};  // to commit
};

AdoptionAction choose_adoption_action(const LaterUploads& uploads, RemoteRequest::Discard discard) {
  const UploadRelation relation = uploads.relation;
  if (discard == RemoteRequest::Discard::kAll || relation == UploadRelation::kRestored) return AdoptionAction::kDiscard;
  if (relation == UploadRelation::kContinues) return AdoptionAction::kContinue;
  const bool refuses = discard == RemoteRequest::Discard::kNothing || uploads.lacks_later_object;
  return refuses ? AdoptionAction::kRefuse : AdoptionAction::kDiscard;
}

std::string adoption_reason(const LaterUploads& uploads) {
  switch (uploads.relation) {
    case UploadRelation::kNone:
    case UploadRelation::kContinues:
    case UploadRelation::kConflicts:
      break;
    case UploadRelation::kMissingPartition:
      return "this cluster lacks the partition";
    case UploadRelation::kMissingTopic:
      return "this cluster lacks the topic";
    case UploadRelation::kOtherGeneration:
      return "the topic was created or tiered anew";
    case UploadRelation::kRestored:
      return "this cluster has restored a copy";
  }
  return uploads.reason;
}

boost::json::object adoption_row(const AdoptionStep& step) {
  const LaterUploads& uploads = step.uploads;
  const char* action = step.action == AdoptionAction::kContinue ? "continue" : "discard";
  if (step.action == AdoptionAction::kRefuse) action = "conflict";
  return {{"topic", uploads.name},
          {"partition", uploads.own.index},
          {"start_offset", uploads.first.value},
          {"end_offset", uploads.later.end.value},
          {"action", action},
          {"reason", adoption_reason(uploads)}};
}

/// Whether the partition is still as it was surveyed. An append since then could lie below the adopted end.
bool is_as_surveyed(JobCluster& cluster, const MetadataImage& image, const AdoptionStep& step) {
  const LaterUploads& uploads = step.uploads;
  const TopicImage* const topic = image.find(uploads.topic);
  if (topic == nullptr || topic->settings->tiering == nullptr) return false;
  const RemoteTopic* const remote = topic->settings->remote.get();
  if (remote != nullptr && remote->generation != uploads.generation && has_uploads(*remote)) return false;
  const RemotePartition current = remote_state_of(*topic, uploads.own.index);
  if (current.manifest != uploads.own.manifest || current.start != uploads.own.start) return false;
  return step.action != AdoptionAction::kContinue ||
         (uploads.local_end >= step.state->end && !uploads.replaces_markers) ||
         cluster.log_end(uploads.topic, uploads.own.index) == uploads.local_end;
}

class Adoption {
 public:
  explicit Adoption(const RemoteJob& job) : job_(job) {}

  Outcome<RemoteReport> run() {
    TRY(image_, job_.cluster.image());
    TRY_DO(survey());
    if (image_->tiering->store.id.unset() && steps_.empty())
      return Failure{"this cluster has no tiered topics, so there is nothing to adopt"};
    TRY_DO(for_each_step("checking", [this](AdoptionStep& step) { return plan_step(step); }));
    report_.tables["url"] = job_.store.url();
    report_.table("adopted_writers");
    boost::json::array& rows = report_.table("uploads");
    for (const AdoptionStep& step : steps_) rows.push_back(adoption_row(step));
    if (has_action(AdoptionAction::kRefuse)) explain_refusal();
    add_other_losses();
    if (!report_.problems.empty()) return std::move(report_);
    if (!job_.request.is_dry_run) {
      TRY_DO(for_each_step("adopting", [this](AdoptionStep& step) { return prepare_state(step); }));
      TRY_DO(commit_states());
      log_discarded();
    }
    TRY_DO(adopt_writers());
    add_warnings();
    // These come last, because a report's number of lines is limited.
    report_.warnings.insert(report_.warnings.end(), missing_objects_.begin(), missing_objects_.end());
    return std::move(report_);
  }

 private:
  bool has_action(AdoptionAction action) const { return std::ranges::count(steps_, action, &AdoptionStep::action) > 0; }

  /// The topics that an earlier run saved, or none if a running broker has saved its own since.
  ObjectResult<SavedTopics> read_catalog() {
    const std::string folder = store_folder(job_.cluster_id, image_->tiering->store.id);
    TRY(const std::vector<CatalogFile> files, list_catalog(job_.store, folder));
    for (const UploadId& each : find_catalog_suspects(files, image_->tiering->writers)) writers_.insert(each.writer);
    const auto newest = std::ranges::find(files, kTopicsSection, &CatalogFile::section);
    if (newest == files.end() || is_running_writer(*image_, newest->upload.writer)) return SavedTopics{};
    catalog_writer_ = newest->upload.writer;
    ObjectResult<SavedTopics> loaded = load_saved_topics(job_.store, newest->key);
    if (loaded.has_value() || loaded.error().cause != ObjectErrorCause::kDamaged) return loaded;
    report_.warnings.push_back("topics may be left behind: " + loaded.error().message);
    return SavedTopics{};
  }

  /// Adds the uploads that no catalog describes. Those in the catalog of another store id are another cluster's.
  Outcome<> add_topics_from_folders(std::vector<SavedTopic>& topics) const {
    const std::string folder = cluster_folder(job_.cluster_id);
    const auto catalogs = load_catalogs(job_.store, folder, CatalogParts::kTopics);
    if (catalogs.has_error() && catalogs.error().cause == ObjectErrorCause::kDamaged) return {};  // see read_catalog()
    if (catalogs.has_error()) return catalogs.error().failure();
    const std::string own_folder = store_folder(job_.cluster_id, image_->tiering->store.id);
    std::set<protocol::Uuid> known;
    for (const Catalog& catalog : *catalogs) {
      for (const SavedTopic& topic : catalog.saved.topics)
        if (catalog.store_folder != own_folder || !topic.generation.unset()) known.insert(topic.id);
    }
    TRY(const std::vector<UnsavedTopic> unsaved, find_unsaved_topics(job_, job_.store, folder, known));
    for (const UnsavedTopic& each : unsaved) {
      const auto saved = std::ranges::find(topics, each.topic.id, &SavedTopic::id);
      if (saved == topics.end()) {
        topics.push_back(each.topic);
      } else {
        saved->generation = each.topic.generation;
        saved->partition_count = std::max(saved->partition_count, each.topic.partition_count);
      }
    }
    return {};
  }

  Outcome<> survey() {
    TRY(SavedTopics saved, to_outcome(retry_if_catalog_replaced([this] { return read_catalog(); })));
    const bool has_catalog = !saved.topics.empty();
    TRY_DO(add_topics_from_folders(saved.topics));
    TRY_DO(add_unsaved_generations(job_, *image_, saved.topics));
    retention_commands_ = commands_to_keep_retention(saved, *image_);
    TRY(std::vector<LaterUploads> partitions, find_later_uploads(job_, *image_, saved.topics));
    for (LaterUploads& each : partitions) {
      writers_.insert(each.continued_writers.begin(), each.continued_writers.end());
      if (each.relation == UploadRelation::kNone) {
        if (each.own.has_records() && !each.has_own_manifest) TRY_DO(note_lost_manifest(each));
        note_missing_objects(each);
        continue;
      }
      writers_.insert(each.writers.begin(), each.writers.end());
      const AdoptionAction action = choose_adoption_action(each, job_.request.discard);
      if (action == AdoptionAction::kContinue) note_missing_objects(each);
      if (action == AdoptionAction::kDiscard) note_deleted_objects(each);
      steps_.push_back({std::move(each), action});
    }
    TRY(std::set<WriterId> of_ended, to_outcome(find_writers_of_ended_generations(job_, *image_)));
    writers_.merge(of_ended);
    if ((!steps_.empty() || !retention_commands_.empty()) && has_catalog) writers_.insert(catalog_writer_);
    return {};
  }

  void note_missing_objects(const LaterUploads& uploads) {
    if (!uploads.missing_end) return;
    const char* const advice =
        uploads.is_offline
            ? "The partition is offline, and its local log may hold those records. Bring it online, and repeat this "
              "command"
            : "If `braid remote verify` keeps naming them, delete those records, because consumers cannot pass them";
    missing_objects_.push_back(
        fmt::format("{}-{}: the objects below offset {} are missing, as after retention in a full bucket. {}",
                    uploads.name, uploads.own.index, uploads.missing_end->value, advice));
  }

  /// See plan_discard().
  void note_deleted_objects(const LaterUploads& uploads) {
    const storage::Offset end = std::min(uploads.later.start, uploads.own.end);
    if (uploads.has_own_manifest || end <= uploads.own.start) return;
    missing_objects_.push_back(
        fmt::format("{}-{}: another writer has deleted the objects below offset {}. Only those of their records that "
                    "this broker has in its local log are kept, and the partition's leader uploads them again. If "
                    "`braid remote verify` keeps naming some, make this broker the leader and repeat this command",
                    uploads.name, uploads.own.index, end.value));
  }

  /// Only a broker that has the partition can tell that the local log and the remaining objects cover it.
  Outcome<> note_lost_manifest(const LaterUploads& uploads) {
    const Outcome<LocalLogSample> local = job_.cluster.sample_log(uploads.topic, uploads.own.index, storage::Offset{0});
    const storage::Offset local_start = local.has_value() ? local->start : uploads.own.end;
    TRY(const auto objects,
        to_outcome(find_objects(job_.store, uploads.folder, [](const ObjectName&) { return true; })));
    storage::Offset covered = uploads.own.start;
    for (const FoundObject& each : objects)
      if (each.name.begin <= covered) covered = std::max(covered, each.name.end);
    ++lost_manifests_;
    if (covered >= local_start) return {};
    unlisted_.push_back(fmt::format("{}-{}", uploads.name, uploads.own.index));
    if (local.has_value()) unlisted_.back() += fmt::format(" below offset {}", local_start.value);
    return {};
  }

  std::string restore_command(const std::set<std::string>& topics) const {
    std::string command = "braid remote restore --from " + shell_word(job_.cluster_id);
    const auto lacks_objects = [&](const AdoptionStep& step) {
      return (step.uploads.has_lost_objects || step.uploads.missing_end) && topics.contains(step.uploads.name);
    };
    if (std::ranges::any_of(steps_, lacks_objects)) command += " --skip-lost";
    if (topics.size() > kTopicsInPrintedCommandMax) return command + " --all";
    if (topics.begin()->starts_with('-')) command += " --";
    for (const std::string& topic : topics) command += " " + topic;
    return command;
  }

  void explain_refusal() {
    std::set<std::string> here;
    std::set<std::string> elsewhere;
    std::set<std::string> outranked;
    std::map<std::string, std::int32_t> counts;
    for (const AdoptionStep& step : steps_) {
      const LaterUploads& uploads = step.uploads;
      if (step.action != AdoptionAction::kRefuse) continue;
      if (uploads.relation == UploadRelation::kMissingPartition) {
        counts[uploads.name] = uploads.own.index + 1;
      } else if (uploads.later.manifest.sequence > uploads.own.manifest.sequence) {
        (uploads.relation == UploadRelation::kMissingTopic ? here : elsewhere).insert(uploads.name);
      } else {
        outranked.insert(uploads.name);
      }
    }
    std::vector<std::string>& problems = report_.problems;
    problems.emplace_back("nothing was adopted, because the bucket may hold the only copy of the conflicting records");
    for (const auto& [name, count] : counts)
      problems.push_back(fmt::format("to keep the missing partitions, run `braid topic alter --partitions {} {}{}`",
                                     count, name.starts_with('-') ? "-- " : "", name));
    if (!here.empty()) problems.push_back(fmt::format("to keep the missing topics, run `{}`", restore_command(here)));
    if (!elsewhere.empty())
      problems.push_back(
          fmt::format("to save the conflicting records, run `{}` on a new broker with the same remote.storage.url",
                      restore_command(elsewhere)));
    if (!outranked.empty())
      problems.push_back(
          fmt::format("`{}` on a new broker saves only the newest uploads, which may be this cluster's own",
                      restore_command(outranked)));
    const bool can_discard_conflicts =
        job_.request.discard == RemoteRequest::Discard::kNothing &&
        std::ranges::none_of(steps_, [](const AdoptionStep& step) { return step.uploads.lacks_later_object; });
    problems.emplace_back(
        can_discard_conflicts
            ? "then repeat this command. With `--discard conflicting`, it deletes what still conflicts"
            : "the reason of each conflict says how to continue");
  }

  /// Each refuses the adoption, unless the request discards.
  void add_other_losses() {
    const bool is_accepted = job_.request.discard != RemoteRequest::Discard::kNothing;
    std::vector<std::string>& lines = is_accepted ? report_.warnings : report_.problems;
    for (const std::string& command : retention_commands_)
      lines.push_back(
          fmt::format("a topic's retention is shorter than when the bucket was last written, so uploaded "
                      "records may be deleted. To keep them, run `{}`",
                      command));
    if (!unlisted_.empty())
      lines.push_back(
          fmt::format("this store lacks the remote records of {} partitions, such as {}. Where the local log lacks "
                      "them too, uploads stay stopped. Correct remote.storage.url, copy the objects here, or delete "
                      "those records. `braid remote verify` names all partitions, and `braid remote restore` on a new "
                      "broker saves what this store has",
                      unlisted_.size(), unlisted_.front()));
    if (!report_.problems.empty() && !has_action(AdoptionAction::kRefuse))
      report_.problems.emplace_back("nothing was adopted; `--discard conflicting` accepts this");
  }

  void log_discarded() const {
    for (const AdoptionStep& step : steps_) {
      if (step.action != AdoptionAction::kDiscard) continue;
      log(LogLevel::kWarning, "tiering", "discarding uploads on the request of `braid remote adopt`",
          {{"topic", step.uploads.name},
           {"partition", std::to_string(step.uploads.own.index)},
           {"start_offset", std::to_string(step.uploads.first.value)},
           {"end_offset", std::to_string(step.uploads.later.end.value)},
           {"reason", adoption_reason(step.uploads)}});
    }
  }

  /// All steps are planned before the first one changes anything.
  ObjectResult<> plan_step(AdoptionStep& step) const {
    const UploadRelation relation = step.uploads.relation;
    const bool is_own = relation == UploadRelation::kContinues || relation == UploadRelation::kConflicts;
    if (step.action != AdoptionAction::kDiscard || !is_own) return {};
    TRY(step.discard, plan_discard(job_, step.uploads));
    if (step.discard->obstacle.empty()) return {};
    step.action = AdoptionAction::kRefuse;
    step.uploads.reason = step.discard->obstacle;
    return {};
  }

  ObjectResult<> prepare_state(AdoptionStep& step) const {
    const LaterUploads& uploads = step.uploads;
    if (step.action == AdoptionAction::kContinue) {
      step.state = continued_state(uploads);
    } else if (step.discard) {
      TRY(step.state, supersede_uploads(job_, uploads, *step.discard));
    } else if (uploads.relation == UploadRelation::kMissingPartition) {
      // No leader would sweep this folder, and its manifests would outrank those of a partition that is added later.
      TRY(const ObjectPage page, list_objects(job_.store, {.prefix = uploads.folder}, kRemoteJobListedKeysMax));
      std::vector<std::string> keys;
      keys.reserve(page.objects.size());
      for (const ListedObject& object : page.objects) keys.push_back(object.key);
      if (!keys.empty()) return job_.store.remove(keys);
    }
    return {};
  }

  Outcome<> for_each_step(const char* stage, const std::function<ObjectResult<>(AdoptionStep&)>& work) {
    job_.progress.begin_stage(stage, std::ssize(steps_));
    std::vector<ObjectResult<>> results(steps_.size());
    for_each_on_threads(steps_.size(), job_.threads, [&](std::size_t number) {
      results[number] = work(steps_[number]);
      ++job_.progress.partitions_done;
    });
    for (const ObjectResult<>& result : results)
      if (result.has_error()) return result.error().failure();
    return {};
  }

  /// The records for the first steps of one topic that fit into a decision, which it removes from `steps`.
  std::optional<MetadataDecision> decide_states(const MetadataImage& image,
                                                std::span<const AdoptionStep>& steps) const {
    const LaterUploads& first = steps.front().uploads;
    std::vector<RemotePartition> states;
    for (std::size_t bytes = 0; !steps.empty() && bytes < kTieringCommitBytesMax; steps = steps.subspan(1)) {
      const AdoptionStep& step = steps.front();
      if (step.uploads.generation != first.generation) break;
      if (!step.state) continue;
      if (!is_as_surveyed(job_.cluster, image, step)) return std::nullopt;
      states.push_back(*step.state);
      bytes += recorded_bytes(*step.state);
    }
    MetadataDecision records;
    if (!states.empty()) append_remote_records(first.topic, first.generation, job_.wall_ms(), states, records);
    return records;
  }

  // The writers are adopted last, so a repetition finds what an interrupted command has not committed.
  Outcome<> commit_states() {
    for (std::span<const AdoptionStep> rest = steps_; !rest.empty();) {
      std::span<const AdoptionStep> after;
      bool has_changed = false;
      const JobCluster::Decide decide = [&](const MetadataImage& image) {
        after = rest;
        std::optional<MetadataDecision> records = decide_states(image, after);
        has_changed = !records;
        return std::move(records).value_or(MetadataDecision());
      };
      TRY_DO(job_.cluster.commit(decide));
      if (has_changed)
        return Failure{fmt::format("topic '{}' has changed meanwhile; stop its producers, and repeat the command",
                                   rest.front().uploads.name)};
      rest = after;
    }
    return {};
  }

  RemoteStoreChange decide_adoption(const MetadataImage& image) const {
    RemoteStoreChange change{.store = {image.tiering->store.id}};
    std::set<WriterId> writers = writers_;
    for (const auto& writer : image.tiering->writers)
      if (writer->trust == RemoteWriter::Trust::kForeign) writers.insert(writer->id);
    for (const WriterId id : writers) {
      const RemoteWriter* const known = image.tiering->writers.find(id).get();
      change.writers.push_back(known != nullptr ? *known : RemoteWriter{.id = id, .started_ms = job_.wall_ms()});
      change.writers.back().trust = RemoteWriter::Trust::kAdopted;
    }
    for (const AdoptionStep& step : steps_) {
      const LaterUploads& uploads = step.uploads;
      const TopicImage* const topic = image.find(uploads.topic);
      const RemoteTopic* const remote = topic != nullptr ? topic->settings->remote.get() : nullptr;
      const bool is_live = remote != nullptr && remote->generation == uploads.generation;
      if (!is_live && (change.ended.empty() || change.ended.back().generation != uploads.generation))
        change.ended.push_back({uploads.topic, uploads.generation, INT64_MAX});
    }
    return change;
  }

  Outcome<> adopt_writers() {
    const JobCluster::Decide decide = [&](const MetadataImage& image) {
      const RemoteStoreChange change = decide_adoption(image);
      boost::json::array& rows = report_.table("adopted_writers");
      rows.clear();
      for (const RemoteWriter& writer : change.writers)
        rows.push_back(boost::json::object{{"writer", fmt::format("{:016x}", writer.id)}});
      MetadataDecision records;
      if (!job_.request.is_dry_run) append_store_records(change, records);
      return records;
    };
    return job_.cluster.commit(decide);
  }

  void add_warnings() {
    std::vector<std::string>& warnings = report_.warnings;
    if (has_action(AdoptionAction::kContinue))
      warnings.emplace_back(
          "the continued records fall under this broker's retention, and its groups keep their offsets. Records that "
          "were not uploaded are lost, and new ones reuse their offsets");
    if (lost_manifests_ > 0)
      warnings.push_back(
          fmt::format("the brokers upload the local records of {} partitions again; `braid remote verify` passes once "
                      "they are done",
                      lost_manifests_));
    if (has_action(AdoptionAction::kDiscard))
      warnings.emplace_back("the discarded uploads are deleted from the bucket");
    if (report_.table("adopted_writers").empty()) return;
    if (std::ranges::any_of(image_->tiering->ended, [](const auto& ended) { return !ended->topic.unset(); }))
      warnings.emplace_back("what these writers have added to topics that this cluster has deleted is deleted too");
    warnings.emplace_back(
        "if a cluster of these writers still runs with this remote.storage.url, both can lose records");
  }

  const RemoteJob& job_;
  std::shared_ptr<const MetadataImage> image_;
  std::vector<AdoptionStep> steps_;  // those of a generation are adjacent
  std::set<WriterId> writers_;
  WriterId catalog_writer_ = 0;        // of the topics that read_catalog() returned
  std::vector<std::string> unlisted_;  // the partitions with records that may be in neither tier
  std::size_t lost_manifests_ = 0;
  std::vector<std::string> missing_objects_;  // a warning for each partition
  std::vector<std::string> retention_commands_;
  RemoteReport report_;
};

}  // namespace

Outcome<RemoteReport> adopt_store(const RemoteJob& job) { return Adoption(job).run(); }

}  // namespace braid::broker
