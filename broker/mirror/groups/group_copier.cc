#include "broker/mirror/groups/group_copier.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/logging/log.h"
#include "broker/metadata/features.h"
#include "broker/mirror/groups/group_config_plan.h"
#include "broker/mirror/groups/group_writer.h"
#include "broker/mirror/groups/local_groups.h"
#include "broker/mirror/status/causes.h"
#include "broker/runtime/together.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

bool copies_any_topic(const MetadataImage& image) {
  for (const auto& topic : image.by_name)
    if (topic->settings->mirror != nullptr && topic->settings->mirror->follows_source()) return true;
  return false;
}

/// Of the topics in which the group has offsets on either side.
FollowedTopics followed_topics_of(const MetadataImage& image, const client::GroupCommits& source,
                                  const LocalGroup& local) {
  FollowedTopics topics;
  const auto add = [&](const std::string& name) {
    const TopicImage* const topic = topics.contains(name) ? nullptr : image.find(name);
    if (topic == nullptr) return;
    const TopicImage& stored = image.stored_topic(*topic);
    if (stored.settings->mirror != nullptr && stored.settings->mirror->follows_source())
      topics[name] = {topic->id, topic->partition_count, stored.name, stored.settings->mirror};
  };
  if (source.has_value())
    for (const client::GroupCommit& commit : *source) add(commit.topic);
  for (const auto& entry : local.offsets) add(entry.first.first);
  return topics;
}

}  // namespace

asio::awaitable<void> GroupCopier::run() {
  while (true) {
    is_refresh_ = co_await timer_.next();
    if (!copies_any_topic(*context_.metadata.image())) {
      error_ = {};
      if (is_refresh_) refresh_errors_.clear();
      if (is_refresh_) timer_.refreshed();
      continue;
    }
    co_await copy_round();
    const bool is_complete = error_.empty() && rounds_.is_complete();
    if (is_transient(error_) || (error_.empty() && !is_complete)) timer_.retry();
    if (!is_refresh_ || !is_complete) continue;
    refresh_errors_ = rounds_.topic_errors();
    timer_.refreshed();
  }
}

MirrorGroupsReport GroupCopier::report() const {
  MirrorGroupsReport report = rounds_.report();
  report.refresh_age_ms = timer_.refresh_age_ms();
  return report;
}

asio::awaitable<void> GroupCopier::copy_round() {
  Outcome<GroupListing> listing;
  const auto list = [&] { listing = list_source_groups(link_, settings_, unmatched_); };
  co_await link_.run(list);
  if (listing.has_error()) {
    error_ = source_error(listing.error());
    link_.disconnect();
    co_return;
  }
  // A coordinator of an earlier release leaves share groups out without an error, so every other broker reports them.
  const auto is_share = [](const auto& entry) { return entry.second.type == "share"; };
  if (!all_brokers_support(*context_.metadata.image(), FeatureLevel::kMigration) &&
      std::ranges::any_of(listing->groups, is_share))
    keep_worse(listing->error, waits_for_upgrade("share groups"));
  const bool has_groups = !listing->groups.empty() || (listing->configured && !listing->configured->empty());
  if (has_groups) static_cast<void>(co_await context_.groups.runtime().prepare());  // keep_own() finds no coordinator
  const std::string& offsets_topic = context_.groups.runtime().topic_name();
  const MetadataImage::TopicPointer coordinators = context_.metadata.image()->by_name.find(offsets_topic);
  const LocalCopies copies = keep_own(*listing);
  rounds_.begin(is_refresh_, *listing, copies);
  while (true) {
    Step step{rounds_.next_step()};
    if (step.queries.empty()) break;
    const auto read = [&] { step.groups = read_source_groups(link_, step.queries, is_refresh_); };
    co_await link_.run(read);
    co_await copy_configs(step);
    co_await copy_offsets(step);
  }
  if (has_groups && coordinators != context_.metadata.image()->by_name.find(offsets_topic))
    rounds_.fail(mirror_error(MirrorCause::kLocalUnavailable, "the group coordinators are changing"));
  for (const MirrorGroupReport& group : rounds_.end())
    if (!is_transient(group.error))
      log(LogLevel::kWarning, "mirror", "a group is not copied completely",
          {{"group", excerpt(group.id)}, {"cause", group.error.cause}, {"detail", group.error.message}});
  error_ = rounds_.error();
}

LocalCopies GroupCopier::keep_own(GroupListing& listing) const {
  const auto image = context_.metadata.image();
  const TopicImage* const offsets = image->find(context_.groups.runtime().topic_name());
  const auto is_foreign = [&](const std::string& id) {
    const std::int32_t leader =
        offsets == nullptr ? -1 : image->leader(*offsets, coordinator_partition(id, offsets->partition_count));
    if (leader < 0 && listing.error.empty())
      listing.error = mirror_error(MirrorCause::kLocalUnavailable, "group " + excerpt(id) + " has no coordinator here");
    return leader != image->node_id;
  };
  std::erase_if(listing.groups, [&](const auto& entry) { return is_foreign(entry.first); });
  if (listing.configured) std::erase_if(*listing.configured, is_foreign);

  LocalCopies copies;
  for (const auto& resource : image->resources) {
    if (resource->type != ConfigResource::kBroker || !resource->name.starts_with(kCopiedGroupConfigPrefix)) continue;
    const std::string id = resource->name.substr(kCopiedGroupConfigPrefix.size());
    if (settings_.groups.selects(id) && !is_foreign(id)) copies.configured.insert(id);
  }
  for (const auto& each : context_.groups.logs()) {
    if (!each->is_loaded()) continue;
    const GroupMachine& machine = each->machine();
    for (const auto& entry : machine.durable().groups())
      if (const std::string& id = entry.first; !listing.groups.contains(id) &&
                                               has_mirrored_copies(machine, context_.groups.environment(), id) &&
                                               settings_.groups.selects(id))
        copies.unlisted[id] = machine.groups().summarize(id).type == GroupType::kShare;
  }
  return copies;
}

asio::awaitable<void> GroupCopier::copy_configs(const Step& step) {
  for (std::size_t next = 0; next < step.groups.size();) {
    std::map<std::string, OwnConfigs> source;
    for (; next < step.groups.size() && source.size() < kMirrorGroupConfigsPerCommit; ++next) {
      const auto& configs = step.groups[next].configs;
      if (configs && configs->has_value()) source.emplace(step.queries[next].id, **configs);
      if (configs && configs->has_error())
        rounds_.config_done(step.queries[next].id, source_group_error(configs->error()));
    }
    const std::map<std::string, MirrorError> errors = co_await update_group_configs(context_, source);
    for (const auto& [id, error] : errors) rounds_.config_done(id, error);
  }
}

// Groups run side by side so that they share their commits. Most have not changed, and need no confirmed topic.
asio::awaitable<void> GroupCopier::copy_offsets(Step& step) {
  const auto first_pass = [&](std::size_t i) { return copy_group(step, i, true); };
  co_await together(context_.loop(), step.groups.size(), first_pass);
  if (step.postponed.empty()) co_return;
  co_await confirm(step);
  const auto second_pass = [&](std::size_t i) { return copy_group(step, step.postponed[i], false); };
  co_await together(context_.loop(), step.postponed.size(), second_pass);
}

asio::awaitable<void> GroupCopier::copy_group(Step& step, std::size_t index, bool may_postpone) {
  const GroupQuery& query = step.queries[index];
  if (!query.reads_offsets) co_return;
  const client::GroupCommits& source = *step.groups[index].commits;
  FollowedTopics topics;
  const PlanGroup plan = [&](const LocalGroup& local) {
    const auto image = context_.metadata.image();
    topics = followed_topics_of(*image, source, local);
    const GroupRules rules{all_brokers_support(*image, FeatureLevel::kMigration),
                           finalized_level(*image, KafkaFeature::kShare) > 0, is_refresh_,
                           context_.groups.time().retention_start().milliseconds};
    return plan_group({query.id, query.is_share, source, local, topics, step.confirmed}, rules,
                      rounds_.memory(query.id));
  };
  GroupResult result = co_await update_local_group(context_, query.id, plan, may_postpone);
  if (may_postpone && !result.plan.unconfirmed.empty()) {
    for (const std::string& name : result.plan.unconfirmed) step.unconfirmed.insert(topics.extract(name));
    step.postponed.push_back(index);
  } else {
    rounds_.offsets_done(query.id, std::move(result.plan), result.error);
  }
}

asio::awaitable<void> GroupCopier::confirm(Step& step) {
  Outcome<ConfirmedTopics> confirmed;
  const auto job = [&] { confirmed = confirm_source_topics(link_, step.unconfirmed); };
  co_await link_.run(job);
  if (confirmed.has_error()) co_return rounds_.fail(source_error(confirmed.error()));
  step.confirmed = *std::move(confirmed);
  MirrorRequest request;
  request.topics.emplace();
  for (const auto& entry : step.unconfirmed) request.topics->push_back(entry.second.stored_name);
  const ClusterReport all = co_await gather_reports(context_, std::move(request));
  for (auto& [name, topic] : step.confirmed)
    if (const auto found = all.report.topics.find(step.unconfirmed.at(name).stored_name);
        found != all.report.topics.end())
      for (const auto& [index, partition] : found->second.partitions) topic.ends[index] = partition.end;
}

}  // namespace braid::broker
