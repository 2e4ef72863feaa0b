#include "broker/api/data/fetch_run.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "broker/api/data/fetch_response.h"
#include "broker/api/data/fetch_wait.h"
#include "broker/partition/limits.h"
#include "broker/partition/read/tier_status.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

/// Up to this many results are read and answered in one turn of the lane, which takes a few milliseconds.
constexpr std::size_t kPartitionsPerResponseStep = 4096;

}  // namespace

FetchRun::FetchRun(Node& node, FetchClient client, FetchParams params, FetchContext context)
    : node_(node),
      client_(std::move(client)),
      params_(std::move(params)),
      context_(std::move(context)),
      arrived_at_(node.clock.now()),
      pass_(node, params_, context_) {}

void FetchRun::start() {
  context_.session->busy = true;
  pass_.begin();
  if (pass_.plan_step()) return wait_for_remote_or_read();
  spawn_owned(plan_first_pass());
}

/// Continues after a step that was not the last.
boost::asio::awaitable<void> FetchRun::plan_in_steps() {
  do {
    co_await yield_to(node_.lane.loop());
  } while (!pass_.plan_step());
  co_await yield_to(node_.lane.loop());  // reading and responding are long steps too
}

boost::asio::awaitable<void> FetchRun::plan_first_pass() {
  co_await plan_in_steps();
  wait_for_remote_or_read();
}

void FetchRun::wait_for_remote_or_read() {
  RemoteTurns overdue = pass_.overdue_remote_reads();
  if (overdue.empty() || !node_.fetch_sessions.may_wait()) return read_first_pass();
  pass_.discard();
  spawn_owned(start_after(std::move(overdue)));
}

void FetchRun::read_first_pass() {
  pass_.read([self = shared_from_this()] {
    if (self->pass_.results().size() > kPartitionsPerResponseStep) return self->spawn_owned(self->respond_in_steps());
    if (self->can_respond()) return self->respond();
    self->spawn_owned(self->wait_and_respond());
  });
}

boost::asio::awaitable<void> FetchRun::start_after(RemoteTurns overdue) {
  co_await overdue.wait();
  pass_.begin();
  if (!pass_.plan_step()) co_await plan_in_steps();
  read_first_pass();
}

boost::asio::awaitable<void> FetchRun::wait_and_respond() {
  FetchWait wait(node_, *context_.session, client_.promise, client_.connection);
  bool has_expired = false;
  while (!has_expired && !can_respond()) {
    const FetchWait::Condition condition{deadline(), pass_.missing_bytes(), pass_.lacks_memory()};
    pass_.discard();
    has_expired = co_await wait.until(condition);
    pass_.begin(wait.take_granted_memory());
    if (!pass_.plan_step()) co_await plan_in_steps();
    co_await pass_.read();
  }
  respond();
}

/// Collecting the reads of many partitions, encoding their response and freeing their session are three long steps.
boost::asio::awaitable<void> FetchRun::respond_in_steps() {
  co_await yield_to(node_.lane.loop());
  co_await wait_and_respond();
  co_await yield_to(node_.lane.loop());
}

void FetchRun::spawn_owned(boost::asio::awaitable<void> task) {
  spawn_for_client(node_.lane.loop(), std::move(task), [self = shared_from_this()] {});
}

bool FetchRun::can_respond() const {
  const bool is_stopping = !node_.fetch_sessions.may_wait() || node_.lane.failed();
  return pass_.is_satisfied() || is_stopping || node_.clock.now() >= deadline();
}

// If records exist but cannot be read yet, an empty response would only make the client ask again at once.
protocol::Instant FetchRun::deadline() const {
  std::chrono::milliseconds wait = params_.max_wait;
  if (pass_.awaits_remote()) wait = std::max(wait, pending_fetch_wait(node_.registry));
  if (pass_.lacks_memory()) wait = std::max(wait, kFetchMemoryWaitMin);
  return arrived_at_ + wait;
}

void FetchRun::respond() {
  // A fetch of a broker that is stopping ends early.
  if (params_.defers_empty_batches && node_.clock.now() < deadline()) pass_.drop_deferred_batches();
  const std::int32_t throttle_ms = client_.quota.record(static_cast<double>(pass_.read_bytes()));
  Reply reply = encode_fetch_response(node_, client_.head, params_, context_, pass_.results(), throttle_ms);
  pass_.commit(reply);
  context_.session->busy = false;
  client_.promise.complete(std::move(reply));
}

}  // namespace braid::broker
