#include "broker/tiering/service/follower_checks.h"

#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "broker/tiering/rules/limits.h"
#include "broker/tiering/rules/repair_tasks.h"

namespace braid::broker {

void FollowerChecks::observe(const Partition& partition, const std::shared_ptr<ExpiryApprovals>& approvals) {
  const ExpiryApprovals::Key key(partition.topic().id, partition.place().index);
  if (approvals == nullptr || approvals->requested_end(key) <= partition.view().start) return;
  waiting_[key] = approvals;
  if (!std::exchange(is_running_, true)) spawn(context_.lane.loop(), run());
}

// The leader reports and repairs what is lost.
boost::asio::awaitable<void> FollowerChecks::run() {
  for (Backoff backoff = context_.config().backoff(); !waiting_.empty();) {
    decltype(waiting_) round;
    round.swap(waiting_);
    for (const auto& entry : round) {
      const bool has_read = co_await check(entry.first, *entry.second);
      if (has_read) backoff.reset();
    }
    co_await delay(backoff.next());
  }
  is_running_ = false;
}

boost::asio::awaitable<bool> FollowerChecks::check(ExpiryApprovals::Key key, ExpiryApprovals& approvals) {
  const Partition* const partition = context_.registry.find(key.first, key.second);
  if (partition == nullptr || partition->remote() == nullptr) co_return false;
  CheckPlan plan{*partition->remote()};
  plan.begin = std::max(partition->view().start, approvals.approved_end(key).value_or(plan.state.start));
  plan.end = std::min(approvals.requested_end(key), plan.state.end);
  if (plan.begin >= plan.end) co_return false;
  if (!context_.config().verifies_records) plan.verified_end = plan.state.end;
  TaskControl control;
  TaskStore store = context_.task_store(control, StoreActivity::kDelete);
  const BucketPlace place{store, partition_folder(partition->settings().remote->folder, key.second), {}};
  const protocol::Clock& clock = context_.lane.clock();
  const protocol::Instant deadline = clock.now() + std::chrono::milliseconds(kUploadDurationMsMax);
  ObjectResult<CheckResult> result;
  const TieringContext::Work work = [&] { result = run_check(place, plan, [&] { return clock.now() < deadline; }); };
  co_await context_.run(control, work);
  if (result.has_error() || result->readable_end <= plan.begin) co_return false;
  approvals.approve(key, result->readable_end, clock.now());
  co_return true;
}

}  // namespace braid::broker
