#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "broker/runtime/outcome.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// One ticket with its session key, in a credential cache of its own in memory. It is immutable, and any thread may use
/// or destroy it. The functions that return a ticket block on files or on the KDC.
class KerberosTicket {
 public:
  using Pointer = std::shared_ptr<const KerberosTicket>;

  /// Fails if from_keytab() would find no key. It does not contact the KDC.
  static Outcome<> check_keytab(const std::string& keytab, const std::string& principal);
  /// Requests a ticket-granting ticket. An empty `keytab` is the default one.
  static Outcome<Pointer> from_keytab(const std::string& keytab, const std::string& principal);
  /// Copies the ticket-granting ticket that kinit has stored. An empty `cache` is the default one, and an empty
  /// `principal` matches any.
  static Outcome<Pointer> from_cache(const std::string& cache, const std::string& principal);

  /// Extends a ticket-granting ticket. Like `kinit -R`, it replaces the ticket in `cache`, unless that is read-only or
  /// has another principal by now.
  Outcome<Pointer> renew(const std::string& cache) const;
  /// Uses a ticket-granting ticket to request one for SERVICE/HOST.
  Outcome<Pointer> request_service_ticket(const std::string& service_name, const std::string& host) const;

  const std::string& client() const { return client_; }
  const std::string& service() const { return service_; }
  const std::string& cache_name() const { return cache_name_; }
  std::chrono::seconds lifetime() const { return lifetime_; }
  protocol::Instant expires_at() const { return expires_at_; }
  /// In seconds on the KDC's clock. Unlike expires_at(), it is the same for two copies of a ticket.
  std::uint32_t end_time() const { return end_time_; }
  bool is_renewable() const { return is_renewable_; }

 private:
  struct Cache;

  KerberosTicket() = default;

  std::shared_ptr<Cache> cache_;
  std::string client_;
  std::string service_;
  std::string cache_name_;
  std::chrono::seconds lifetime_{0};
  protocol::Instant expires_at_{};
  std::uint32_t end_time_ = 0;
  bool is_renewable_ = false;
};

}  // namespace braid::broker
