#include "broker/tiering/admin/remote_admin.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "broker/metadata/service/topics.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/partition_reads.h"
#include "broker/runtime/random_uuid.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "broker/tiering/admin/adoption.h"
#include "broker/tiering/admin/bucket_reports.h"
#include "broker/tiering/admin/limits.h"
#include "broker/tiering/admin/restore.h"
#include "broker/tiering/admin/verification.h"
#include "broker/tiering/catalog/limits.h"
#include "broker/tiering/service/isolating_store.h"
#include "broker/tiering/store/retrying_store.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

constexpr std::chrono::milliseconds kRemoteJobTick{10};
constexpr std::chrono::milliseconds kRemoteJobFirstPause{50};
constexpr std::chrono::milliseconds kRemoteJobLongestPause{2000};

Outcome<> outcome_of_commit(const protocol::Result<void>& committed) {
  if (committed.has_error()) return Failure{commit_error_message(committed.error())};
  return {};
}

Outcome<> outcome_of_creation(const TopicOutcome& outcome) {
  if (!outcome.ok()) return Failure{outcome.message, false, outcome.error};
  return {};
}

/// Has the lane carry out a job's calls, one at a time.
class LaneCluster final : public JobCluster {
 public:
  LaneCluster(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics)
      : loop_(registry.lane().loop()), registry_(registry), metadata_(metadata), topics_(topics) {}

  Outcome<std::shared_ptr<const MetadataImage>> image() override {
    TRY_DO(call([this] { return catch_up(); }));
    return metadata_.image();
  }
  Outcome<> check_topic(const NewTopic& topic) override {
    return call([this, &topic] { return check_on_lane(topic); });
  }
  Outcome<> create_topic(const NewTopic& topic) override {
    return call([this, &topic] { return create_on_lane(topic); });
  }
  Outcome<> commit(const Decide& decide) override {
    return call([this, &decide] { return commit_on_lane(decide); });
  }
  Outcome<LocalLogSample> sample_log(const protocol::Uuid& topic, std::int32_t index, storage::Offset limit) override {
    LocalLogSample sample;
    TRY_DO(call([&] { return sample_on_lane(topic, index, limit, sample); }));
    return sample;
  }
  std::optional<storage::Offset> log_end(const protocol::Uuid& topic, std::int32_t index) override {
    const Partition* const partition = registry_.find(topic, index);
    return partition != nullptr ? std::optional(partition->view().end) : std::nullopt;
  }

  /// Only after the loops have ended, because the lane uses the arguments of the waiting thread.
  void stop() { waiting_.cancel(); }

 private:
  using Step = boost::asio::awaitable<void>;

  Outcome<> call(const std::function<Step()>& step) {
    const std::lock_guard lock(mutex_);
    if (!waiting_.is_cancelled())
      post_to(loop_, [this, &step] { spawn(loop_, step(), [this] { waiting_.signal(); }); });
    if (!waiting_.wait_for_signal()) return Failure{"the broker is shutting down"};
    return outcome_;
  }

  Step catch_up() {
    const protocol::Result<void> current = co_await metadata_.catch_up();
    outcome_ = outcome_of_commit(current);
  }
  Step check_on_lane(const NewTopic& topic) {
    outcome_ = outcome_of_creation(topics_.objection(topic).value_or(TopicOutcome{}));
    co_return;
  }
  Step create_on_lane(const NewTopic& topic) {
    auto creation = topics_.create(topic);
    const TopicOutcome created = co_await std::move(creation);
    outcome_ = outcome_of_creation(created);
  }
  Step commit_on_lane(const Decide& decide) {
    const DecideMetadata on_latest = [this, &decide] { return decide(*metadata_.state().image()); };
    const protocol::Result<void> committed = co_await metadata_.commit(on_latest);
    outcome_ = outcome_of_commit(committed);
  }
  /// The batch may not be written yet. During the read, it can be relocated, or the log start can pass it. A later
  /// attempt sees that.
  Step sample_on_lane(protocol::Uuid topic, std::int32_t index, storage::Offset limit, LocalLogSample& sample) {
    for (int attempt = 0; attempt < kLogSampleAttemptsMax; ++attempt) {
      const Partition* const partition = registry_.find(topic, index);
      outcome_ = partition != nullptr ? Outcome<>() : Failure{"the partition is offline"};
      if (partition == nullptr) co_return;
      sample = {
          partition->view().start, partition->view().end, {}, partition->leader_epoch(), partition->is_writable()};
      const storage::Offset end = std::min(limit, sample.end);
      if (end <= sample.start) co_return;
      if (partition->high_watermark() < end) {
        outcome_ = Failure{"the latest local records are not stored yet; repeat the command"};
        co_await delay(kLogSampleRetryDelay);
        continue;
      }
      const storage::ReadRequest request{storage::Offset{end.value - 1}, end, 1};
      const protocol::Result<storage::ReadBatches> read = co_await read_batches(*partition, request);
      if (read.has_value()) {
        if (!read->batches.empty()) sample.batch.assign(read->batches.front().begin(), read->batches.front().end());
        co_return;
      }
      outcome_ = Failure{"the local log cannot be read: " + read.error().message()};
      if (read.error() != make_error_code(storage::StorageErrc::stale_read) &&
          read.error() != make_error_code(storage::StorageErrc::offset_out_of_range))
        co_return;
      co_await delay(kLogSampleRetryDelay);
    }
  }

  boost::asio::io_context& loop_;
  PartitionRegistry& registry_;
  MetadataLog& metadata_;
  Topics& topics_;
  std::mutex mutex_;
  TaskControl waiting_;
  Outcome<> outcome_;  // the lane's until it signals
};

/// An object store as one job sees it. An adoption must see all that is there, so it never goes on without an object.
struct JobStore {
  JobStore(ObjectStore& shared, const RemoteRequest& request, TaskControl& control, const protocol::Clock& clock)
      : isolating(shared, clock, std::chrono::milliseconds(request.retry_ms / 2)),
        retrying(request.action == RemoteRequest::Action::kAdopt ? shared : isolating, control,
                 Backoff(kRemoteJobFirstPause, kRemoteJobLongestPause),
                 RetryingStore::Timeout{clock, std::chrono::milliseconds(request.retry_ms)}) {}

  IsolatingStore isolating;
  RetryingStore retrying;
};

Outcome<RemoteReport> run_remote_job(const RemoteJob& job) {
  switch (job.request.action) {
    case RemoteRequest::Action::kList:
      return list_bucket(job);
    case RemoteRequest::Action::kVerify:
      return verify_topics(job);
    case RemoteRequest::Action::kAdopt:
      return adopt_store(job);
    case RemoteRequest::Action::kRestore:
      return restore_topics(job);
    case RemoteRequest::Action::kAbandon:
      return abandon_restores(job);
  }
  return Failure{"unknown action"};
}

}  // namespace

class RemoteAdmin::RunningJob {
 public:
  RunningJob(RemoteRequest wanted, JobObserver watching, RemoteAdmin& admin)
      : request(std::move(wanted)),
        observer(std::move(watching)),
        cluster(admin.registry_, admin.metadata_, admin.topics_) {}

  /// On a thread of its own.
  void run(ObjectStore& shared, ObjectStore* restore_store, const protocol::Clock& clock, std::string cluster_id) {
    JobStore store(shared, request, control, clock);
    std::optional<JobStore> other;
    if (restore_store != nullptr) other.emplace(*restore_store, request, control, clock);
    const auto wall_ms = [&clock] { return clock.wall_now().milliseconds; };
    int polls = 0;
    const auto pause = [&] {
      const auto image = cluster.image();
      const auto topic_count = static_cast<std::int64_t>(image.has_value() ? (*image)->by_id.size() : 0);
      const std::int64_t pause_ms = kCatalogPollMs + topic_count * kCatalogDelayMsPerTopic / kCatalogPollsMax;
      return ++polls <= kCatalogPollsMax && control.sleep(std::chrono::milliseconds(pause_ms));
    };
    result = run_remote_job({request, store.retrying, cluster, progress, std::move(cluster_id), random_uuid, wall_ms,
                             kRemoteJobThreads, other ? &other->retrying : nullptr, pause});
    if (observer) observer(request, &result);
    is_done = true;
  }

  const RemoteRequest request;
  const JobObserver observer;
  LaneCluster cluster;
  TaskControl control;
  JobProgress progress;
  std::atomic<bool> is_done{false};
  // The lane's; the result only once the job is done.
  Outcome<RemoteReport> result;
  protocol::Instant asked_at;
  bool has_expired = false;
  bool has_responded = false;  // the result is kept for the lease, in case that response is lost
};

RemoteAdmin::RemoteAdmin(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics,
                         std::shared_ptr<ObjectStore> store)
    : registry_(registry), lane_(registry.lane()), metadata_(metadata), topics_(topics), store_(std::move(store)) {}

RemoteAdmin::~RemoteAdmin() { stop(); }

void RemoteAdmin::stop() {
  for (const auto& entry : jobs_) {
    entry.second->control.cancel();
    entry.second->cluster.stop();
  }
  if (restore_store_ != nullptr) restore_store_->cancel();
  if (workers_ != nullptr) workers_->stop();
}

boost::asio::awaitable<RemoteResponse> RemoteAdmin::respond(RemoteRequest request, JobObserver observer) {
  RemoteResponse response;
  const protocol::Uuid id = request.job;
  if (!jobs_.contains(id)) {
    if (jobs_.size() >= kRemoteJobsMax)
      std::erase_if(jobs_, [](const auto& each) { return each.second->has_responded; });
    if (jobs_.size() >= kRemoteJobsMax) {
      response.error_code = protocol::ErrorCode::kThrottlingQuotaExceeded;
      response.error_message = "The broker is running too many commands of `braid remote`.";
      co_return response;
    }
    if (workers_ == nullptr) {
      const Outcome<std::shared_ptr<ObjectStore>> opened = open_restore_store(*metadata_.image()->broker);
      if (opened.has_error()) {
        response.error_code = protocol::ErrorCode::kUnknownServerError;
        response.error_message = opened.error().message;
        co_return response;
      }
      restore_store_ = *opened;
      workers_ = std::make_unique<Workers>(kRemoteJobsMax);
    }
    if (observer) observer(request, nullptr);
    const auto started = std::make_shared<RunningJob>(std::move(request), std::move(observer), *this);
    started->asked_at = lane_.clock().now();
    jobs_.emplace(id, started);
    workers_->run([started, &store = *store_, other = restore_store_.get(), &clock = lane_.clock(),
                   cluster_id = metadata_.state().cluster_id()] { started->run(store, other, clock, cluster_id); });
    spawn(lane_.loop(), supervise(started));
  }
  const std::shared_ptr<RunningJob> job = jobs_.at(id);
  job->asked_at = lane_.clock().now();
  const protocol::Instant deadline = job->asked_at + std::chrono::milliseconds(kRemoteJobWaitMs);
  while (!job->is_done && lane_.clock().now() < deadline) co_await delay(kRemoteJobTick);
  response.stage = job->progress.stage.load();
  response.partitions = job->progress.partitions;
  response.partitions_done = job->progress.partitions_done;
  response.bytes = job->progress.bytes;
  response.bytes_done = job->progress.bytes_done;
  const auto listed = jobs_.find(id);
  if (!job->is_done || listed == jobs_.end() || listed->second != job) co_return response;
  // The command has come back after a pause, and its next request starts the job again.
  if (job->has_expired) {
    jobs_.erase(listed);
    co_return response;
  }
  job->has_responded = true;
  response.is_done = true;
  if (job->result.has_value()) {
    response.report = *job->result;
  } else {
    response.error_code = protocol::ErrorCode::kUnknownServerError;
    response.error_message = job->result.error().message;
  }
  co_return response;
}

boost::asio::awaitable<void> RemoteAdmin::supervise(std::shared_ptr<RunningJob> job) {
  while (true) {
    co_await delay(std::chrono::milliseconds(kRemoteJobWaitMs));
    const auto listed = jobs_.find(job->request.job);
    if (listed == jobs_.end() || listed->second != job) break;
    if (lane_.clock().now() - job->asked_at < std::chrono::milliseconds(kRemoteJobLeaseMs)) continue;
    job->has_expired = true;
    job->control.cancel();
    if (job->is_done) jobs_.erase(listed);
  }
}

}  // namespace braid::broker
