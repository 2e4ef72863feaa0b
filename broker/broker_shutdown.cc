#include <chrono>

#include "broker/broker_wiring.h"
#include "broker/directories/directory_set.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/partition/store_set.h"
#include "broker/replication/service/replication_service.h"
#include "broker/runtime/service_state.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {

namespace asio = boost::asio;

void Broker::Wiring::asked_to_stop(int times) {
  if (times == 1) {
    stopping = true;
    report_service_state(ServiceState::kStopping);
    hand_over_and_drain();
  } else {
    give_up("forced shutdown after a second signal; abandoning requests in flight");
  }
}

void Broker::Wiring::drain() {
  parts->fetch_sessions.end_waiting();
  parts->groups.end_waiting();
  parts->share_sessions.end_waiting();
  for (const auto& listener : listeners) listener->close();
  sets_to_drain = sets.size();
  for (std::size_t i = 0; i < sets.size(); ++i) post_to(loops[i]->context(), [&set = *sets[i]] { set.drain(); });
  drain_timer.expires_after(settings.drain_max);
  drain_timer.on_expiry([this] { give_up_what_is_left(); });
}

/// Connections without a reply under way close within one turn of their loop, however early the timer was. The first
/// post comes behind the turn that drains, the second behind the endings that this turn has queued, and the answer
/// behind the news of them.
void Broker::Wiring::give_up_what_is_left() {
  asio::io_context& first = loops.front()->context();
  loops_to_answer = loops.size();
  for (const auto& each : loops) {
    asio::io_context& loop = each->context();
    const auto answer = [this, &first] { post_to(first, [this] { loop_answered(); }); };
    post_to(loop, [&loop, answer] { post_to(loop, answer); });
  }
}

void Broker::Wiring::loop_answered() {
  --loops_to_answer;
  if (loops_to_answer == 0 && sets_to_drain > 0)
    give_up("forced shutdown: responses were not sent within stop.drain.max.ms");
}

void Broker::Wiring::set_drained() {
  if (sets_to_drain == 0) return;
  --sets_to_drain;
  if (sets_to_drain == 0) leave_and_finish();
}

void Broker::Wiring::give_up(const char* why) {
  log(LogLevel::kWarning, "broker", why);
  exit_code = 1;
  finish();
}

/// What waited has its answer already; it leaves, and then the process ends.
void Broker::Wiring::storage_failed() {
  exit_code = 1;
  post_to(loops.front()->context(), [this] {
    for (const auto& listener : listeners) listener->close();
    drain_timer.expires_after(std::chrono::milliseconds(kFailureDrainMs));
    drain_timer.on_expiry([this] { finish(); });
  });
}

void Broker::Wiring::close_storage() {
  cleaner.reset();
  parts->mirror.stop();
  if (directories != nullptr) directories->stop_cleaning();
  parts->workers.stop();
  if (replication != nullptr) replication->close();
  parts->indexer.stop();
  parts->stores.stop();
  if (parts->lane.failed()) return;
  const bool closed_others = directories == nullptr || directories->close();
  if (const std::string problem = data->close(); !problem.empty()) {
    log(LogLevel::kError, "storage", "the data directory could not be closed: " + problem);
    exit_code = 1;
    return;
  }
  if (!closed_others) {
    exit_code = 1;
    return;
  }
  parts->indexer.close();
  mark_clean_shutdown();
}

void Broker::Wiring::finish() {
  drain_timer.cancel();
  for (const auto& loop : loops) loop->stop();
}

}  // namespace braid::broker
