#include "broker/mirror/offset_copier.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/client/groups.h"
#include "broker/config/excerpt.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/mirror/causes.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

/// Null unless the partition's records are being copied.
const TopicImage* followed_topic(const MetadataImage& image, const client::GroupCommit& commit) {
  const TopicImage* const topic = image.find(commit.topic);
  const bool is_followed =
      topic != nullptr && topic->settings->mirror != nullptr && topic->settings->mirror->follows_source();
  return is_followed && commit.partition >= 0 && commit.partition < topic->partition_count ? topic : nullptr;
}

MirrorError local_group_error(const std::string& group, protocol::ErrorCode code) {
  const Failure failure = client::require_no_error("commit the offsets of group " + excerpt(group), code).error();
  return mirror_error(failure.retriable ? MirrorCause::kLocalUnavailable : MirrorCause::kCannotCreate, failure.message);
}

/// None if the partition has no leader.
std::optional<std::int64_t> mirrored_end(const MirrorTopicReport& topic, std::int32_t index) {
  const auto found = topic.partitions.find(index);
  return found == topic.partitions.end() ? std::nullopt : std::optional(found->second.end);
}

}  // namespace

asio::awaitable<void> OffsetCopier::run() {
  while (true) {
    Round round;
    round.is_refresh = co_await timer_.next();
    co_await copy_all(round);
    error_ = round.error;
    if (is_transient(error_)) timer_.retry();
    if (!round.is_refresh || !error_.empty()) continue;
    refresh_errors_ = std::move(round.topic_errors);
    timer_.refreshed();
  }
}

asio::awaitable<void> OffsetCopier::copy_all(Round& round) {
  const auto is_followed = [](const MetadataImage::TopicPointer& topic) {
    return topic->settings->mirror != nullptr && topic->settings->mirror->follows_source();
  };
  bool has_topics = false;
  const auto image = context_.metadata.image();
  for (const auto& topic : image->by_name) has_topics = has_topics || is_followed(topic);
  if (!has_topics) co_return;
  std::vector<SourceGroup> groups = co_await list_own_groups(round);
  for (std::size_t first = 0; first < groups.size(); first += kMirrorGroupsPerStep) {
    const auto some = std::span(groups).subspan(first, std::min(kMirrorGroupsPerStep, groups.size() - first));
    co_await copy_some(some, round);
    for (SourceGroup& group : some) group.commits = {};
  }
  const std::string& offsets_topic = context_.groups.runtime().topic_name();
  if (!groups.empty() && image->find(offsets_topic) != context_.metadata.image()->find(offsets_topic))
    keep_worse(round.error, mirror_error(MirrorCause::kLocalUnavailable, "the group coordinators are changing"));
}

asio::awaitable<std::vector<OffsetCopier::SourceGroup>> OffsetCopier::list_own_groups(Round& round) {
  Outcome<std::vector<client::GroupSummary>> listed;
  const auto list = [this]() -> decltype(listed) {
    TRY(client::Cluster* const cluster, link_.cluster());
    TRY(auto all, client::list_groups(*cluster, link_.deadline()));
    std::vector<std::string_view> ids(all.size());
    std::ranges::transform(all, ids.begin(), &client::GroupSummary::id);
    unmatched_.warn(settings_.groups.unmatched(ids));
    std::erase_if(all, [this](const client::GroupSummary& group) {
      return group.type == "share" || !settings_.groups.selects(group.id);
    });
    return all;
  };
  const auto job = [&] { listed = list(); };
  co_await link_.run(job);
  std::vector<SourceGroup> own;
  if (listed.has_error()) {
    round.error = source_error(listed.error());
    link_.disconnect();
    co_return own;
  }
  if (!listed->empty()) static_cast<void>(co_await context_.groups.runtime().prepare());  // checked below
  const auto image = context_.metadata.image();
  const TopicImage* const offsets = image->find(context_.groups.runtime().topic_name());
  std::map<std::string, Seen> kept;
  for (const client::GroupSummary& group : *listed) {
    const std::int32_t leader =
        offsets == nullptr ? -1 : image->leader(*offsets, coordinator_partition(group.id, offsets->partition_count));
    if (leader < 0) keep_worse(round.error, local_group_error(group.id, protocol::ErrorCode::kCoordinatorNotAvailable));
    if (leader != image->node_id) continue;
    own.push_back({group.id});
    kept.insert(seen_.extract(group.id));
  }
  seen_ = std::move(kept);
  co_return own;
}

void OffsetCopier::fetch_commits(std::span<SourceGroup> groups, Round& round) {
  const Outcome<client::Cluster*> cluster = link_.cluster();
  if (cluster.has_error()) return keep_worse(round.error, source_error(cluster.error()));
  std::vector<client::GroupToFetch> wanted;
  for (const SourceGroup& group : groups) wanted.push_back({group.id});
  auto fetched = client::fetch_group_commits(**cluster, wanted, round.is_refresh, link_.deadline());
  for (std::size_t i = 0; i < groups.size(); ++i) {
    if (fetched[i].has_value())
      groups[i].commits = *std::move(fetched[i]);
    else
      keep_worse(round.error, source_error(fetched[i].error()));
  }
}

std::set<std::string> OffsetCopier::keep_changed(std::span<SourceGroup> groups, Round& round) {
  const auto image = context_.metadata.image();
  std::set<std::string> topics;
  for (SourceGroup& group : groups) {
    const auto access = context_.groups.access_now(group.id);
    GroupLog* const log = access ? access->log.get() : nullptr;
    if (log != nullptr && log->machine().groups().summarize(group.id).member_count > 0) group.commits.clear();
    const Seen& seen = seen_[group.id];
    std::erase_if(group.commits, [&](const client::GroupCommit& commit) {
      const TopicImage* const topic = followed_topic(*image, commit);
      if (topic == nullptr) return true;
      if (commit.error != protocol::ErrorCode::kNone) {
        const auto failed = client::require_no_error("fetch an offset of group " + excerpt(group.id), commit.error);
        round.topic_errors[commit.topic] = mirror_error(MirrorCause::kOffsetsPending, failed.error().message);
        return true;
      }
      const auto before = seen.find({topic->id, commit.partition});
      return before != seen.end() && before->second == std::pair(commit.offset, commit.metadata) && log != nullptr &&
             log->machine().durable().find_offset(group.id, commit.topic, commit.partition) != nullptr;
    });
    for (const client::GroupCommit& commit : group.commits) topics.insert(commit.topic);
  }
  return topics;
}

asio::awaitable<MirrorReport> OffsetCopier::find_ends(const std::set<std::string>& topics, Round& round) {
  // Offsets name their topics, so these must still be the same ones after the offsets were read.
  Outcome<std::vector<client::TopicMetadata>> listed;
  const auto list = [this]() -> decltype(listed) {
    TRY(client::Cluster* const cluster, link_.cluster());
    return cluster->all_topics(link_.deadline());
  };
  const auto job = [&] { listed = list(); };
  co_await link_.run(job);
  if (listed.has_error()) {
    keep_worse(round.error, source_error(listed.error()));
    co_return MirrorReport();
  }
  MirrorRequest request;
  request.topics.emplace();
  const auto image = context_.metadata.image();
  for (const client::TopicMetadata& theirs : *listed) {
    const TopicImage* const ours = topics.contains(theirs.name) ? image->find(theirs.name) : nullptr;
    const MirrorState* const state = ours != nullptr ? ours->settings->mirror.get() : nullptr;
    if (state != nullptr && (state->source_id.unset() || theirs.id.unset() || state->source_id == theirs.id))
      request.topics->push_back(theirs.name);
  }
  ClusterReport all = co_await gather_reports(context_, std::move(request));
  co_return std::move(all.report);
}

asio::awaitable<void> OffsetCopier::copy_some(std::span<SourceGroup> groups, Round& round) {
  const auto job = [&] { fetch_commits(groups, round); };
  co_await link_.run(job);
  const std::set<std::string> topics = keep_changed(groups, round);
  if (topics.empty()) co_return;
  const MirrorReport ends = co_await find_ends(topics, round);
  std::multimap<std::shared_ptr<GroupLog>, const SourceGroup*> written;
  for (const SourceGroup& group : groups) {
    for (std::size_t first = 0; first < group.commits.size(); first += kMirrorOffsetsPerCommit) {
      const GroupCoordinator::Access access = co_await context_.groups.access(group.id, context_.groups.deadline());
      if (access.log == nullptr) {
        keep_worse(round.error, local_group_error(group.id, access.error));
        break;
      }
      const auto some =
          std::span(group.commits).subspan(first, std::min(kMirrorOffsetsPerCommit, group.commits.size() - first));
      commit(*access.log, group.id, some, ends, round);
      written.emplace(access.log, &group);
    }
  }
  const protocol::Instant deadline = context_.groups.deadline();
  for (const auto& entry : written) {
    const protocol::ErrorCode error = co_await entry.first->committed_by(deadline);
    if (error == protocol::ErrorCode::kNone) continue;
    keep_worse(round.error, local_group_error(entry.second->id, error));
    seen_.erase(entry.second->id);
  }
}

void OffsetCopier::commit(GroupLog& log, const std::string& group, std::span<const client::GroupCommit> commits,
                          const MirrorReport& ends, Round& round) {
  const ListedGroup local = log.machine().groups().summarize(group);
  if (local.member_count > 0) return;
  const auto image = context_.metadata.image();
  Seen& seen = seen_[group];
  CommitQuestion question;
  question.group_id = group;
  for (const client::GroupCommit& theirs : commits) {
    const TopicImage* const topic = followed_topic(*image, theirs);
    if (topic == nullptr) continue;
    const auto report = ends.topics.find(theirs.topic);
    const auto end = report == ends.topics.end() ? std::nullopt : mirrored_end(report->second, theirs.partition);
    if (!end) {
      round.topic_errors[theirs.topic] =
          mirror_error(MirrorCause::kOffsetsPending, "the end of a partition is unknown");
      continue;
    }
    const std::int64_t offset = std::min(theirs.offset, *end);
    const CommittedOffset* const ours = log.machine().durable().find_offset(group, theirs.topic, theirs.partition);
    const PartitionKey key{topic->id, theirs.partition};
    const auto before = seen.find(key);
    const bool is_new = before == seen.end() || before->second != std::pair(theirs.offset, theirs.metadata);
    const bool was_reset = before != seen.end() && theirs.offset < before->second.first;
    const bool is_unused = local.protocol_type.empty() && ours != nullptr && ours->leader_epoch < 0;
    const bool may_move_back = was_reset || (is_new && is_unused);
    const bool is_equal = ours != nullptr && ours->offset == offset && ours->metadata == theirs.metadata;
    if (ours == nullptr || ours->offset < offset || (may_move_back && !is_equal))
      question.offsets.push_back({theirs.topic, theirs.partition, offset, -1, theirs.metadata, topic->id});
    if (offset == theirs.offset) seen[key] = {offset, theirs.metadata};
  }
  if (question.offsets.empty()) return;
  GroupOutcome outcome;
  const std::vector<protocol::ErrorCode> errors = log.machine().commit(question, context_.groups.time(), outcome);
  log.write(std::move(outcome));
  for (std::size_t i = 0; i < errors.size(); ++i) {
    if (errors[i] == protocol::ErrorCode::kNone) continue;
    seen.erase({question.offsets[i].topic_id, question.offsets[i].partition});
    if (errors[i] != protocol::ErrorCode::kUnknownMemberId)
      keep_worse(round.error, local_group_error(group, errors[i]));
  }
}

}  // namespace braid::broker
