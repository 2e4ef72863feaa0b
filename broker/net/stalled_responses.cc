#include "broker/net/stalled_responses.h"

#include <string>
#include <utility>

#include "broker/config/endpoint.h"
#include "broker/logging/log.h"
#include "broker/net/limits.h"

namespace braid::broker {

StalledResponses::StalledResponses(boost::asio::io_context& loop, const protocol::Clock& clock,
                                   const ByteBudget& fetch_bytes, std::shared_ptr<SpillThread> spill)
    : clock_(clock), fetch_bytes_(fetch_bytes), spill_(std::move(spill)), timer_(loop) {}

void StalledResponses::add(StalledOutput& output) {
  if (output.is_linked()) return;
  output.stalled_at = clock_.now();
  stalled_.push_back(output);
  if (!is_waiting_ && is_memory_scarce()) pause(kSpillDelayWhileShort);
}

void StalledResponses::release_next() {
  while (!is_waiting_ && !stalled_.empty() && is_memory_scarce()) {
    StalledOutput& oldest = stalled_.front();
    if (clock_.now() - oldest.stalled_at < (fetch_bytes_.is_short() ? kSpillDelayWhileShort : kSpillDelay))
      return pause(kSpillDelayWhileShort);
    stalled_.pop_front();
    is_waiting_ = oldest.release_memory();
  }
}

void StalledResponses::spilled(const Peer& peer, const boost::system::error_code& error) {
  if (error) {
    if (may_log(failure_logged_at_))
      log(LogLevel::kWarning, "net", "cannot move a slow client's responses to a temporary file",
          {{"peer", host_and_port(peer.address, peer.port)}, {"cause", error.message()}});
    return pause(kSpillRetryDelay);
  }
  if (may_log(spill_logged_at_))
    log(LogLevel::kInfo, "net", "moved a slow client's responses to a temporary file to free fetch memory",
        {{"peer", host_and_port(peer.address, peer.port)}});
  is_waiting_ = false;
  release_next();
}

void StalledResponses::sweep(protocol::Instant now) {
  short_since_ = fetch_bytes_.is_short() ? std::optional(short_since_.value_or(now)) : std::nullopt;
  if (is_memory_exhausted(now) && may_log(shortage_logged_at_))
    log(LogLevel::kWarning, "net", "fetches are waiting for memory",
        {{"fetch.memory.bytes", std::to_string(fetch_bytes_.limit_bytes())}});
  release_next();
}

bool StalledResponses::is_memory_exhausted(protocol::Instant now) const {
  return short_since_ && now - *short_since_ >= kFetchMemoryExhaustedAfter;
}

void StalledResponses::pause(Timer::Duration duration) {
  is_waiting_ = true;
  timer_.expires_after(duration);
  timer_.on_expiry([this] {
    is_waiting_ = false;
    release_next();
  });
}

bool StalledResponses::may_log(std::optional<protocol::Instant>& logged_at) const {
  const protocol::Instant now = clock_.now();
  if (logged_at && now - *logged_at < kFetchMemoryLogInterval) return false;
  logged_at = now;
  return true;
}

}  // namespace braid::broker
