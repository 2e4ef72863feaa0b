#include "broker/net/stalled_responses.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "broker/config/endpoint.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/net/limits.h"

namespace braid::broker {

StalledResponses::StalledResponses(boost::asio::io_context& loop, const protocol::Clock& clock,
                                   const ByteBudget& fetch_bytes, std::shared_ptr<SpillThread> spill)
    : clock_(clock), fetch_bytes_(fetch_bytes), spill_(std::move(spill)), space_watch_(loop, *spill_), timer_(loop) {}

void StalledResponses::add(StalledOutput& output) {
  if (output.is_linked()) return;
  output.stalled_at = clock_.now();
  output.sent_since_stall_bytes = 0;
  stalled_.push_back(output);
  check_soon();
}

void StalledResponses::note_returned(std::size_t bytes) {
  if (bytes <= kFetchShareBytesMin) return;  // such a fetch passes those that wait, and does nothing for them
  const protocol::Instant now = clock_.now();
  const auto gained = std::chrono::microseconds(kSpillDelayWhileShort) * static_cast<std::int64_t>(bytes) /
                      static_cast<std::int64_t>(kReturnedBytesPerSpillDelay);
  fetches_advance_until_ =
      std::min<protocol::Instant>(std::max(fetches_advance_until_, now) + gained, now + kSpillPostponementMax);
}

void StalledResponses::release_memory() {
  const protocol::Instant now = clock_.now();
  while (StalledOutput* const output = take_due(stalled_, now))
    if (output->trim()) trimmed_.push_back(*output);
  const bool has_failed = failed_at_ && now - *failed_at_ <= kSpillRetryDelay;
  const bool hangs = spilling_since_ && now - *spilling_since_ >= kFetchMemoryExhaustedAfter;
  while (StalledOutput* const output = (has_failed || hangs) && is_urgent(now) ? find_slowest(now) : nullptr)
    output->disconnect("the client reads responses too slowly while fetch memory is exhausted");
  const bool is_file_ready = !spilling_since_ && !has_failed;
  if (StalledOutput* const output = is_file_ready ? take_due(trimmed_, now) : nullptr) {
    spilling_since_ = now;
    output->spill();
  }
  check_soon();
}

StalledOutput* StalledResponses::take_due(Outputs& outputs, protocol::Instant now) {
  if (outputs.empty() || !is_memory_scarce()) return nullptr;
  StalledOutput& oldest = outputs.front();
  if (now - oldest.stalled_at < (is_urgent(now) ? kSpillDelayWhileShort : kSpillDelay)) return nullptr;
  outputs.pop_front();
  return &oldest;
}

StalledOutput* StalledResponses::find_slowest(protocol::Instant now) {
  const auto waiting = static_cast<std::int64_t>(std::max<std::size_t>(fetch_bytes_.waiting_count(), 1));
  const std::chrono::milliseconds measurement =
      std::max(kSlowReaderMeasurementMax / waiting, kSlowReaderMeasurementMin);
  StalledOutput* slowest = nullptr;
  std::chrono::duration<double> longest = kSlowReaderTimeLeftMax;
  for (StalledOutput& output : trimmed_) {
    if (now - output.stalled_at < measurement) continue;
    const std::chrono::duration<double> left =
        (now - output.stalled_at) *
        (static_cast<double>(output.unsent_bytes()) / static_cast<double>(output.sent_since_stall_bytes + 1));
    if (left <= longest) continue;
    longest = left;
    slowest = &output;
  }
  return slowest;
}

void StalledResponses::check_soon() {
  if ((stalled_.empty() && trimmed_.empty()) || !is_memory_scarce() || std::exchange(checks_soon_, true)) return;
  timer_.expires_after(kSpillDelayWhileShort);
  timer_.on_expiry([this] {
    checks_soon_ = false;
    release_memory();
  });
}

void StalledResponses::spilled(const Peer& peer, const boost::system::error_code& error) {
  spilling_since_.reset();
  failed_at_ = error ? std::optional(clock_.now()) : std::nullopt;
  if (error && may_log(failure_logged_at_))
    log(LogLevel::kWarning, "net", "cannot move a slow client's responses to a temporary file",
        {{"peer", host_and_port(peer.address, peer.port)}, {"cause", error.message()}});
  if (!error && may_log(spill_logged_at_))
    log(LogLevel::kInfo, "net", "moved a slow client's responses to a temporary file to free fetch memory",
        {{"peer", host_and_port(peer.address, peer.port)}});
  release_memory();
}

void StalledResponses::sweep(protocol::Instant now) {
  short_since_ = fetch_bytes_.is_short() ? std::optional(short_since_.value_or(now)) : std::nullopt;
  if (is_memory_exhausted(now) && may_log(shortage_logged_at_))
    log(LogLevel::kWarning, "net", "fetches are waiting for memory",
        {{"fetch.memory.bytes", std::to_string(fetch_bytes_.limit_bytes())}});
  release_memory();
}

bool StalledResponses::is_memory_exhausted(protocol::Instant now) const {
  return fetch_bytes_.is_short() && short_since_ && now - *short_since_ >= kFetchMemoryExhaustedAfter;
}

void StalledResponses::note_disconnected(const Peer& peer) {
  ++disconnected_count_;
  if (may_log(disconnection_logged_at_))
    log(LogLevel::kWarning, "net", "disconnected a slow client because the temporary file cannot hold its responses",
        {{"peer", host_and_port(peer.address, peer.port)}});
}

bool StalledResponses::may_log(std::optional<protocol::Instant>& logged_at) const {
  const protocol::Instant now = clock_.now();
  if (logged_at && now - *logged_at < kFetchMemoryLogInterval) return false;
  logged_at = now;
  return true;
}

}  // namespace braid::broker
