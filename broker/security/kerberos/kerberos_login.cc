#include "broker/security/kerberos/kerberos_login.h"

#include <algorithm>
#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/logging/log.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/random_uuid.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/kerberos/kerberos_library.h"
#include "storage/env/start_thread.h"

namespace braid::broker {
namespace {

using TicketOutcome = Outcome<KerberosTicket::Pointer>;

/// Stands for the ticket-granting ticket among the hosts.
constexpr std::string_view kGrantingTicket = "/";

std::chrono::milliseconds remaining_life(const KerberosTicket& ticket) {
  return std::chrono::floor<std::chrono::milliseconds>(ticket.expires_at() - SystemClock().now());
}

/// `current` is null or valid. Another program may have put a newer ticket into the cache.
TicketOutcome newest_cached_ticket(const KerberosLoginSettings& settings, const KerberosTicket::Pointer& current) {
  TicketOutcome cached = KerberosTicket::from_cache(*settings.ticket_cache, settings.principal);
  if (!current) return cached;
  if (cached.has_value() && ((*cached)->client() != current->client() || (*cached)->end_time() > current->end_time()))
    return cached;
  return current;
}

TicketOutcome obtain_granting_ticket(const KerberosLoginSettings& settings, const KerberosTicket::Pointer& current) {
  if (!settings.ticket_cache) return KerberosTicket::from_keytab(*settings.keytab, settings.principal);
  TicketOutcome result = newest_cached_ticket(settings, current);
  if (result.has_value()) {
    KerberosTicket::Pointer ticket = *result;
    const auto age = ticket->lifetime() - remaining_life(*ticket);
    if (!current || age < settings.renewal.renewal_age(ticket->lifetime(), 0)) return ticket;
    if (ticket->is_renewable()) result = ticket->renew(*settings.ticket_cache);
    if (ticket->is_renewable() && result.has_value()) return result;
  }
  return settings.keytab ? KerberosTicket::from_keytab(*settings.keytab, settings.principal) : result;
}

}  // namespace

/// The state that the thread shares with the login, which it may outlive.
class KerberosLogin::Renewer : public std::enable_shared_from_this<Renewer> {
 public:
  explicit Renewer(KerberosLoginSettings settings) : settings_(std::move(settings)) {
    granting_.used_at = protocol::Instant::max();
  }

  std::optional<TicketOutcome> find(const std::string& host, std::chrono::milliseconds timeout) {
    std::unique_lock lock(mutex_);
    if (!thread_.joinable()) {
      random_ = random_uuid().bytes.back() / 255.0;
      thread_ = storage::start_thread([self = shared_from_this()] { self->run(); });
    }
    std::optional<TicketOutcome> found = look_up(host);
    if (!found && timeout.count() > 0)
      changed_.wait_for(lock, timeout, [&] { return (found = look_up(host)).has_value(); });
    return found;
  }

  void note_rejection(const std::string& host, const std::string& cause) {
    const std::lock_guard lock(mutex_);
    const auto found = slots_.find(host);
    if (found == slots_.end()) return;
    Slot& slot = found->second;
    if (settings_.logs && std::exchange(slot.rejection, cause) != cause)
      log(LogLevel::kWarning, "security", "a Kerberos login failed: " + cause, {{"host", excerpt(host)}});
    slot.due_at = std::min(slot.due_at, slot.tried_at + kKdcRetryLongest);
    changed_.notify_all();
  }

  void stop() {
    std::unique_lock lock(mutex_);
    is_stopped_ = true;
    changed_.notify_all();
    if (is_requesting_) thread_.detach();  // the library cannot be interrupted
    lock.unlock();
    if (thread_.joinable()) thread_.join();
  }

 private:
  struct Slot {
    KerberosTicket::Pointer ticket = {};
    std::string problem = {};    // of the last attempt
    std::string logged = {};     // the last line about a failed attempt
    std::string rejection = {};  // the last one that was logged for this ticket
    protocol::Instant due_at = {};
    protocol::Instant tried_at = {};
    protocol::Instant used_at = {};
    Backoff backoff{kKdcRetryFirst, kKdcRetryLongest};

    KerberosTicket::Pointer valid() const { return ticket && remaining_life(*ticket).count() > 0 ? ticket : nullptr; }
  };
  using Slots = std::map<std::string, Slot, std::less<>>;

  std::optional<TicketOutcome> look_up(const std::string& host) {
    const auto [slot, is_new] = slots_.try_emplace(host);
    slot->second.used_at = std::max(slot->second.used_at, clock_.now());  // keeps that of granting_
    if (is_new) changed_.notify_all();
    if (slots_.size() > kServiceTicketsMax)
      slots_.erase(std::ranges::min_element(slots_, {}, [](const auto& each) { return each.second.used_at; }));
    if (auto ticket = slot->second.valid()) return TicketOutcome(std::move(ticket));
    const bool lacks_login = !granting_.valid() && !granting_.problem.empty();
    const std::string& problem = lacks_login ? granting_.problem : slot->second.problem;
    return problem.empty() ? std::nullopt : std::optional<TicketOutcome>(Failure{problem});
  }

  void run() {
    std::unique_lock lock(mutex_);
    while (!is_stopped_) {
      const protocol::Instant now = clock_.now();
      std::erase_if(slots_, [now](const auto& each) {
        return !each.second.problem.empty() && !each.second.valid() &&
               each.second.used_at < now - kUnusedTicketRetryMax;
      });
      const KerberosTicket::Pointer granting = granting_.valid();
      auto next = slots_.find(kGrantingTicket);
      if (granting) next = std::ranges::min_element(slots_, {}, [](const auto& each) { return each.second.due_at; });
      if (next->second.due_at > now) {
        changed_.wait_for(lock, next->second.due_at - now);
        continue;
      }
      const std::string host = next->first;
      is_requesting_ = true;
      lock.unlock();
      const TicketOutcome outcome = host == kGrantingTicket
                                        ? obtain_granting_ticket(settings_, granting)
                                        : granting->request_service_ticket(settings_.service_name, host);
      lock.lock();
      is_requesting_ = false;
      if (!is_stopped_) record(host, outcome);
      changed_.notify_all();
    }
  }

  void record(const std::string& host, const TicketOutcome& outcome) {
    const auto found = slots_.find(host);
    if (found == slots_.end()) return;
    Slot& slot = found->second;
    slot.tried_at = clock_.now();
    if (outcome.has_error()) return record_failure(slot, outcome.error().message);
    const KerberosTicket& ticket = **outcome;
    const std::chrono::milliseconds remaining = remaining_life(ticket);
    if (remaining.count() <= 0)
      return record_failure(slot, "the new ticket for " + excerpt(ticket.service()) + " has expired; check the clocks");
    if (settings_.logs && (!slot.ticket || slot.ticket->end_time() != ticket.end_time()))
      log(&slot == &granting_ ? LogLevel::kInfo : LogLevel::kDebug, "security", "obtained a Kerberos ticket",
          {{"principal", excerpt(ticket.client())},
           {"service", excerpt(ticket.service())},
           {"seconds_left", std::to_string(remaining / std::chrono::seconds(1))}});
    slot.ticket = *outcome;
    slot.problem.clear();
    slot.logged.clear();
    slot.rejection.clear();
    slot.backoff.reset();
    slot.due_at = slot.tried_at + settings_.renewal.renewal_delay(ticket.lifetime(), remaining, random_);
  }

  void record_failure(Slot& slot, const std::string& problem) const {
    slot.due_at = slot.tried_at + slot.backoff.next();
    slot.problem = problem;
    std::string line = slot.valid() ? "cannot replace a Kerberos ticket; logins fail once it expires: "
                                    : "Kerberos logins fail until a retry succeeds: ";
    line += problem;
    if (settings_.logs && std::exchange(slot.logged, line) != line) log(LogLevel::kError, "security", line);
  }

  const KerberosLoginSettings settings_;
  const SystemClock clock_{};
  std::mutex mutex_;  // guards all that follows, and is never held during I/O
  std::condition_variable changed_;
  Slots slots_;
  Slot& granting_ = slots_[std::string(kGrantingTicket)];  // counts as always in use, so it is never erased
  double random_ = 0;
  bool is_requesting_ = false;
  bool is_stopped_ = false;
  std::thread thread_;
};

Outcome<std::shared_ptr<KerberosLogin>> KerberosLogin::load(KerberosLoginSettings settings) {
  TRY_DO(Krb5Context::open());
  if (settings.keytab && !settings.ticket_cache) {
    TRY_DO(KerberosTicket::check_keytab(*settings.keytab, settings.principal));
  }
  return std::make_shared<KerberosLogin>(std::move(settings));
}

KerberosLogin::KerberosLogin(KerberosLoginSettings settings)
    : renewer_(std::make_shared<Renewer>(std::move(settings))) {}

KerberosLogin::~KerberosLogin() { renewer_->stop(); }

std::optional<TicketOutcome> KerberosLogin::find_ticket(const std::string& host) { return renewer_->find(host, {}); }

TicketOutcome KerberosLogin::await_ticket(const std::string& host, std::chrono::milliseconds timeout) {
  std::optional<TicketOutcome> found = renewer_->find(host, std::min<std::chrono::milliseconds>(timeout, kKdcWaitMax));
  if (!found) return Failure{"the KDC did not respond in time"};
  return *std::move(found);
}

Outcome<> KerberosLogin::await_login() {
  TRY_DO(await_ticket(std::string(kGrantingTicket), kKdcWaitMax));
  return {};
}

void KerberosLogin::note_rejection(const std::string& host, const std::string& cause) {
  renewer_->note_rejection(host, cause);
}

}  // namespace braid::broker
