#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/http_server.h"
#include "broker/http/metrics_response.h"
#include "broker/http/metrics_snapshot.h"
#include "broker/metrics/growth_window.h"
#include "broker/runtime/workers.h"

namespace braid::broker {

/// What the pages are made of. On the first loop.
class StatusSource {
 public:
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
  /// Fills a snapshot that has only its level of detail. One call runs at a time.
  virtual boost::asio::awaitable<void> gather(std::shared_ptr<MetricsSnapshot> snapshot, bool with_clients) = 0;
};

/// /healthz, /readyz, /metrics and /public_metrics. On the first loop.
///
/// Snapshots are gathered one at a time, in the order of the requests, and only while the pages in progress hold less
/// than the memory limit. That limit is therefore exceeded by one snapshot at most.
class StatusPages {
 public:
  /// The references must outlive this object.
  StatusPages(StatusSource& source, boost::asio::io_context& loop, Workers& workers, const protocol::Clock& clock,
              std::size_t memory_limit_bytes)
      : source_(source), loop_(loop), workers_(workers), clock_(clock), memory_limit_bytes_(memory_limit_bytes) {}

  /// `target` lives until the answer is there.
  boost::asio::awaitable<HttpReply> answer(const std::string& target);

 private:
  HttpReply health() const;
  HttpReply readiness(std::string_view query) const;
  boost::asio::awaitable<HttpReply> metrics(MetricsDetail detail, bool with_clients);
  std::size_t held_bytes();
  bool make_room();

  StatusSource& source_;
  boost::asio::io_context& loop_;
  Workers& workers_;
  const protocol::Clock& clock_;
  const std::size_t memory_limit_bytes_;
  GrowthWindow growth_;
  std::set<std::uint64_t> queue_;  // of requests; the first may be gathering. Each has a connection, which bounds it.
  std::uint64_t request_count_ = 0;
  std::vector<std::weak_ptr<MetricsResponse>> responses_;  // their connections own them
};

}  // namespace braid::broker
