#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "broker/http/http_server.h"
#include "broker/http/metric_families.h"
#include "broker/http/metrics_snapshot.h"
#include "broker/runtime/workers.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// A page of metrics while it is sent. It holds the snapshot, from which a worker renders one part at a time. Used on
/// the first loop.
class MetricsResponse final : public HttpBody {
 public:
  /// The arguments must outlive all calls.
  MetricsResponse(boost::asio::io_context& loop, Workers& workers, const protocol::Clock& clock)
      : loop_(loop), workers_(workers), clock_(clock) {}

  /// Call it once, before any other function. `before` is from GrowthWindow.
  boost::asio::awaitable<void> prepare(std::shared_ptr<MetricsSnapshot> snapshot, GrowingFigures before);
  boost::asio::awaitable<std::optional<std::string>> next_part() override;

  /// An estimate of its memory. It is 0 once the page is complete or abandoned.
  std::size_t held_bytes() const { return held_bytes_; }
  /// How long it has waited for its reader in total. It is 0 while a part is rendered.
  std::chrono::nanoseconds reader_delay() const;
  /// Frees the snapshot, and fails the next part. reader_delay() must be positive.
  void abandon();

 private:
  void release();

  boost::asio::io_context& loop_;
  Workers& workers_;
  const protocol::Clock& clock_;
  std::shared_ptr<MetricsSnapshot> snapshot_;
  std::optional<MetricFamilies> page_;  // refers to the snapshot
  std::size_t held_bytes_ = 0;
  std::chrono::nanoseconds past_delay_{0};
  std::optional<protocol::Instant> waiting_since_;  // none while a worker has the page
};

}  // namespace braid::broker
