#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "broker/runtime/outcome.h"
#include "broker/transport/tls_context.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// A thread that keeps certificates, signing keys and tokens current, so that no event loop waits for a file or an
/// identity provider. It logs each reload and failure, and certificates that will soon expire.
class CredentialRefresher {
 public:
  /// Returns whether something new was loaded.
  using Refresh = std::function<Outcome<bool>()>;

  /// `clock` must outlive this object.
  explicit CredentialRefresher(const protocol::Clock& clock) : clock_(clock) {}

  /// Before start(). `name` completes the log message "reloaded ...".
  void add(std::string name, Refresh refresh);
  /// Also refreshes at once. A failure is logged and returned, and later refreshes try again.
  Outcome<> add_and_fetch(std::string name, Refresh refresh);
  void add_tls(const std::string& owner, const std::shared_ptr<TlsContext>& context);

  /// Starts no thread if nothing was added.
  void start();

 private:
  struct Source {
    std::string name;
    Refresh refresh;
    std::shared_ptr<TlsContext> tls = {};
    std::string last_problem = {};
    bool loaded = true;
    protocol::Instant next_expiry_warning = {};
  };

  void run(const std::stop_token& stop);
  static void reload(Source& source);
  static void note_failure(Source& source, const std::string& problem);
  void warn_of_expiry(Source& source) const;

  const protocol::Clock& clock_;
  std::vector<Source> sources_;
  std::jthread thread_;
};

}  // namespace braid::broker
