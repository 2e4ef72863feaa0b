#include "broker/shutdown_sequence.h"

#include "broker/api/fault_set.h"
#include "broker/cluster_member.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/net/network.h"
#include "broker/node_parts.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/service_state.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/standard_streams.h"
#include "broker/tiering/admin/remote_admin.h"
#include "broker/tiering/read/caching_remote_reader.h"
#include "broker/tiering/service/tiering.h"

namespace braid::broker {

ShutdownSequence::ShutdownSequence(EventLoops& loops, Network& network, std::chrono::milliseconds drain_max)
    : loops_(loops),
      network_(network),
      drain_max_(drain_max),
      drain_timer_(loops.first()),
      input_timer_(loops.first()),
      signals_(loops.first(), [this](int times) { signalled(times); }) {}

void ShutdownSequence::signalled(int times) {
  if (times > 1) return force("forced shutdown after a second signal; abandoning requests in flight");
  begin();
}

// Asio's own wait would make the input non-blocking for every process that shares it, and does not take a file.
void ShutdownSequence::watch_standard_input() {
  constexpr std::chrono::milliseconds kInterval{20};
  input_timer_.expires_after(kInterval);
  input_timer_.on_expiry([this] {
    if (!has_standard_input_ended()) return watch_standard_input();
    log(LogLevel::kInfo, "broker", "shutdown requested: standard input has closed");
    begin();
  });
}

void ShutdownSequence::begin() {
  if (stopping_) return;
  stopping_ = true;
  report_service_state(ServiceState::kStopping);
  if (cluster_ == nullptr || !cluster_->hands_over()) return drain();
  spawn(loops_.first(), cluster_->hand_over(drain_max_), [this] { drain(); });
}

void ShutdownSequence::drain() {
  if (parts_->node.faults != nullptr) parts_->node.faults->clear_all();  // this releases the delayed responses
  parts_->fetch_sessions.end_waiting();
  parts_->groups.end_waiting();
  parts_->share_sessions.end_waiting();
  network_.drain([this] { leave(); });
  drain_timer_.expires_after(drain_max_);
  drain_timer_.on_expiry([this] {
    network_.check_drained([this] { force("forced shutdown: responses were not sent within stop.drain.max.ms"); });
  });
}

void ShutdownSequence::leave() {
  if (cluster_ == nullptr) return stop_loops();
  spawn(loops_.first(), cluster_->leave(), [this] { stop_loops(); });
}

void ShutdownSequence::force(const char* reason) {
  log(LogLevel::kWarning, "broker", reason);
  exit_code_ = 1;
  stop_loops();
}

void ShutdownSequence::storage_failed() {
  exit_code_ = 1;
  post_to(loops_.first(), [this] {
    network_.close_listeners();
    drain_timer_.expires_after(std::chrono::milliseconds(kFailureDrainMs));
    drain_timer_.on_expiry([this] { stop_loops(); });
  });
}

void ShutdownSequence::stop_loops() {
  drain_timer_.cancel();
  loops_.stop();
}

int ShutdownSequence::close_storage() {
  parts_->directories.stop_cleaning();
  parts_->mirror.stop();
  parts_->tiering->stop();
  parts_->remote_reader->stop();
  if (parts_->remote_admin != nullptr) parts_->remote_admin->stop();
  parts_->workers.stop();
  for (HostedStore* const store : parts_->stores.all()) store->stop_reading();
  if (cluster_ != nullptr) cluster_->close();
  parts_->indexer.stop();
  parts_->stores.stop();
  if (parts_->lane.failed() || !parts_->directories.close()) return 1;
  parts_->indexer.close();
  if (cluster_ != nullptr) cluster_->mark_clean_shutdown();
  return exit_code_;
}

}  // namespace braid::broker
