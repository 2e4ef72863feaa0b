#include "broker/mirror/mirror.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/logging/log.h"
#include "broker/mirror/source_follower.h"
#include "broker/mirror/status/causes.h"
#include "broker/mirror/transactions/transaction_copier.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {

Mirror::Mirror(MirrorContext context) : context_(std::move(context)), promoter_(context_) {
  context_.local_report = [this](MirrorRequest request) { return local_report(std::move(request)); };
}

Mirror::~Mirror() = default;

void Mirror::start() {
  const auto image = context_.metadata.image();
  for (const auto& topic : image->by_name) has_mirrors_ = has_mirrors_ || topic->settings->mirror != nullptr;
  context_.metadata.listen([this](const MetadataChange& change) { metadata_changed(change); });
  if (has_mirrors_) promoter_.proceed();
  auto settings = load_mirror_settings(context_.config);
  // They were valid at startup, but a key store may have been removed since.
  if (settings.has_error()) return log(LogLevel::kError, "mirror", settings.error().message);
  if (!*settings) return;
  follower_ = std::make_unique<SourceFollower>(context_, **std::move(settings));
  follower_->start();
}

void Mirror::stop() {
  if (follower_ != nullptr) follower_->stop();
}

void Mirror::metadata_changed(const MetadataChange& change) {
  for (const auto& [before, after] : change.topics) {
    const MirrorState* const state = after != nullptr ? after->settings->mirror.get() : nullptr;
    if (state == nullptr) continue;
    has_mirrors_ = true;
    if (state->phase == MirrorPhase::kPromoting) promoter_.proceed();
    if (follower_ != nullptr && !state->follows_source()) follower_->pause(after->id);
    const MirrorState* const previous = before != nullptr ? before->settings->mirror.get() : nullptr;
    if (previous != nullptr && previous->is_read_only() && !state->is_read_only())
      log(LogLevel::kInfo, "mirror", "promoted topic", {{"topic", after->name}});
  }
}

MirrorError Mirror::why_idle() const {
  if (follower_ == nullptr)
    return mirror_error(MirrorCause::kNotConfigured, fmt::format("mirror.bootstrap.servers is not set on broker {}",
                                                                 context_.metadata.image()->node_id));
  if (!context_.cluster_can_mirror())
    return mirror_error(MirrorCause::kLocalUnavailable, "mirroring waits until all brokers have been upgraded");
  return {};
}

MirrorTopicReport Mirror::report_of(const TopicImage& topic, const MirrorRequest& request) const {
  const MirrorState& state = *topic.settings->mirror;
  MirrorTopicReport report{state.phase, state.phase != MirrorPhase::kMirroring && is_sealed(topic),
                           topic.partition_count};
  if (!state.is_read_only() && follower_ != nullptr) follower_->watcher().describe(topic.id, report);
  if (!state.is_read_only()) return report;
  if (state.phase == MirrorPhase::kMirroring) {
    report.error = follower_ != nullptr ? follower_->error_of(topic, request.refresh) : why_idle();
    // A topic that was created again also looks truncated.
    if (!state.stop.empty() && report.error.cause != MirrorCause::kSourceRecreated) report.error = state.stop;
  }
  for (std::int32_t index = 0; index < topic.partition_count; ++index) {
    const Partition* const partition = context_.registry.find(topic.id, index);
    if (partition == nullptr || !partition->is_leader() || !partition->status().high_watermark_is_known) continue;
    MirrorPartitionReport& each = report.partitions[index];
    each.leader_epoch = partition->leader_epoch().value;
    each.end = partition->high_watermark().value;
    each.open_transactions = static_cast<std::int32_t>(partition->producers().transaction_counts().open);
    const LedPartition* const led = follower_ != nullptr ? follower_->led().find({topic.id, index}) : nullptr;
    if (led == nullptr || !led->confirmed_at) continue;
    // A lag of 0 promises that a later gap is an error, also after a restart.
    if (state.follows_source() && state.stage(index) == CopyStage::kFirstCopy && each.end >= led->source_end) continue;
    each.source_end = led->source_end;
    each.age_ms = std::chrono::ceil<std::chrono::milliseconds>(context_.now() - *led->confirmed_at).count();
  }
  return report;
}

std::size_t Mirror::add_topic(const std::string& name, const MirrorRequest& request, MirrorReport& report) const {
  if (report.topics.contains(name)) return 1;
  const auto image = context_.metadata.image();
  const TopicImage* const local = image->find(name);
  if (local != nullptr && local->settings->mirror != nullptr) {
    report.topics[name] = report_of(*local, request);
    if (request.topics && promoter_.has_unfenced_aborts(local->id))
      report.notices.add(TransactionNotice::kNotFenced, "",
                         "a transaction coordinator was unavailable, so it may accept a repeated commit of a "
                         "transaction whose records the promotion has aborted");
    return 1 + static_cast<std::size_t>(local->partition_count);
  }
  if (follower_ != nullptr && follower_->topics().source().selected.contains(name) &&
      (local == nullptr || !local->settings->view))
    report.topics[name].error = follower_->topics().error_of(name, local);
  return 1;
}

std::vector<std::string> Mirror::reported_names(const MirrorRequest& request) const {
  if (request.topics) return *request.topics;
  std::vector<std::string> names;
  const auto image = context_.metadata.image();
  if (has_mirrors_)
    for (const auto& topic : image->by_name) names.push_back(topic->name);
  if (follower_ != nullptr)
    for (const auto& entry : follower_->topics().source().selected) names.push_back(entry.first);
  return names;
}

// The ages are taken before the topics, so that the topics show all that a refresh of that age has found.
MirrorReport Mirror::begin_report(const MirrorRequest& request) {
  MirrorReport report;
  if (follower_ == nullptr) return report;
  if (request.refresh || request.check_timeout_ms > 0) follower_->transactions().report(request, report);
  follower_->report_rounds(report);
  if (request.refresh) follower_->refresh();
  return report;
}

void Mirror::end_report(const MirrorRequest& request, MirrorReport& report) const {
  const auto is_promoted = [](const auto& entry) { return entry.second.phase != MirrorPhase::kMirroring; };
  if (report.topics.empty() || !std::ranges::all_of(report.topics, is_promoted)) report.error = why_idle();
  if (follower_ != nullptr) {
    keep_worse(report.error, follower_->error());
  } else if (request.refresh && !report.error.empty()) {
    report.notices.add(TransactionNotice::kOutdated, "",
                       "newer transactional ids and commits of the source are not copied: " + report.error.message);
  }
}

boost::asio::awaitable<MirrorReport> Mirror::local_report(MirrorRequest request) {
  MirrorReport report = begin_report(request);
  const std::vector<std::string> names = reported_names(request);
  std::size_t count = 0;
  for (const std::string& name : names) {
    count += add_topic(name, request, report);
    if (count < kMirrorReportedItemsPerTurn) continue;
    count = 0;
    co_await yield_to_own_loop();
  }
  end_report(request, report);
  co_return report;
}

boost::asio::awaitable<MirrorResponse> Mirror::respond(MirrorRequest request) {
  MirrorResponse response;
  if (request.action == MirrorRequest::Action::kPromote) {
    std::vector<std::string> names = request.topics.value_or(std::vector<std::string>());
    response = co_await promoter_.begin(std::move(names));
  } else if (request.action == MirrorRequest::Action::kAbortCopies) {
    response.error_code = co_await abort_transaction_copies(context_, std::move(request.producer_ids));
  } else if (request.action == MirrorRequest::Action::kLocalStatus) {
    response.report = co_await local_report(std::move(request));
  } else if (request.check_timeout_ms > 0 && follower_ == nullptr) {
    response = {protocol::ErrorCode::kInvalidRequest, why_idle().message};
  } else if (request.check_timeout_ms > 0) {
    response = co_await follower_->checker().check(request.check_timeout_ms);
  } else {
    ClusterReport all = co_await gather_reports(context_, std::move(request));
    response.report = std::move(all.report);
    for (auto& [name, topic] : response.report.topics)
      if (topic.phase != MirrorPhase::kPromoted && std::ssize(topic.partitions) < topic.partition_count)
        keep_worse(topic.error, mirror_error(MirrorCause::kLocalUnavailable, "a partition has no leader here"));
  }
  co_return response;
}

}  // namespace braid::broker
