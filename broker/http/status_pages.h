#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/http_server.h"
#include "broker/http/metrics_snapshot.h"
#include "broker/metrics/growth_window.h"
#include "broker/runtime/workers.h"

namespace braid::broker {

/// What the pages are made of. On the first loop.
class StatusSource {
 public:
  using Done = std::function<void(std::shared_ptr<const MetricsSnapshot>)>;

  virtual ~StatusSource() = default;
  /// Why the broker should get no requests now; empty: it is ready.
  virtual std::vector<std::string_view> unready_reasons() const = 0;
  /// Why the broker should not be restarted now.
  virtual std::vector<std::string_view> restart_risks() const = 0;
  virtual bool is_disk_full() const = 0;
  /// The numeric HOST:PORT to which each Kafka listener is bound.
  virtual std::vector<std::string> listener_addresses() const = 0;
  /// Whether it makes sense to let it run on.
  virtual bool alive() const = 0;
  /// Calls `done` once, unless the broker ends before.
  virtual void gather(MetricsDetail detail, bool with_clients, Done done) = 0;
};

/// /healthz, /readyz, /metrics and /public_metrics. On the first loop; the text is made by a worker.
class StatusPages {
 public:
  /// All outlive it.
  StatusPages(StatusSource& source, boost::asio::io_context& loop, Workers& workers)
      : source_(source), loop_(loop), workers_(workers) {}

  /// `target` lives until the answer is there.
  boost::asio::awaitable<HttpReply> answer(const std::string& target);

 private:
  HttpReply health() const;
  HttpReply readiness(std::string_view query) const;
  boost::asio::awaitable<HttpReply> metrics(MetricsDetail detail, bool with_clients);

  StatusSource& source_;
  boost::asio::io_context& loop_;
  Workers& workers_;
  GrowthWindow growth_;
  const std::shared_ptr<std::size_t> pages_ = std::make_shared<std::size_t>(0);  // being made or sent
};

}  // namespace braid::broker
