#include "broker/security/sasl/credential_refresher.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "broker/logging/log.h"
#include "broker/security/sasl/limits.h"
#include "storage/env/start_thread.h"

namespace braid::broker {

void CredentialRefresher::add(std::string name, Refresh refresh) {
  sources_.push_back({std::move(name), std::move(refresh)});
}

Outcome<> CredentialRefresher::add_and_fetch(std::string name, Refresh refresh) {
  add(std::move(name), std::move(refresh));
  Source& source = sources_.back();
  const Outcome<bool> fetched = source.refresh();
  source.loaded = fetched.has_value();
  if (source.loaded) return {};
  note_failure(source, fetched.error().message);
  return Failure{"cannot fetch " + source.name + ": " + fetched.error().message};
}

void CredentialRefresher::add_tls(const std::string& owner, const std::shared_ptr<TlsContext>& context) {
  add("the TLS stores of " + owner, [context] { return context->reload_if_changed(); });
  sources_.back().tls = context;
}

void CredentialRefresher::start() {
  if (!sources_.empty())
    thread_ = storage::start_thread<std::jthread>([this](const std::stop_token& stop) { run(stop); });
}

void CredentialRefresher::run(const std::stop_token& stop) {
  std::mutex mutex;  // only for the interruptible wait
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  do {
    for (Source& source : sources_) {
      if (stop.stop_requested()) return;
      reload(source);
      if (source.tls) warn_of_expiry(source);
    }
  } while (!stopped.wait_for(lock, stop, kCredentialCheckInterval, [&] { return stop.stop_requested(); }));
}

void CredentialRefresher::reload(Source& source) {
  const Outcome<bool> changed = source.refresh();
  if (changed.has_error()) return note_failure(source, changed.error().message);
  if (*changed) log(LogLevel::kInfo, "security", (source.loaded ? "reloaded " : "fetched ") + source.name);
  source.loaded = source.loaded || *changed;
  source.last_problem.clear();
}

void CredentialRefresher::note_failure(Source& source, const std::string& problem) {
  if (std::exchange(source.last_problem, problem) == problem) return;
  log(LogLevel::kError, "security",
      source.loaded ? "cannot reload " + source.name + "; keeping the previous version: " + problem
                    : "cannot fetch " + source.name + "; logins that need it fail until a retry succeeds: " + problem);
}

void CredentialRefresher::warn_of_expiry(Source& source) const {
  const auto expires_at = source.tls->current()->expires_at;
  if (!expires_at || clock_.now() < source.next_expiry_warning) return;
  const std::chrono::milliseconds left(expires_at->milliseconds - clock_.wall_now().milliseconds);
  if (left >= kCertificateExpiryWarning) return;
  const bool expired = left.count() <= 0;
  constexpr std::chrono::milliseconds kDay = std::chrono::days(1);
  source.next_expiry_warning = clock_.now() + (expired ? kDay : std::min(kDay, left));
  log(expired ? LogLevel::kError : LogLevel::kWarning, "security",
      "the certificate in " + source.name + (expired ? " has expired" : " expires soon"),
      {{"days_left", std::to_string(left / kDay)}});
}

}  // namespace braid::broker
