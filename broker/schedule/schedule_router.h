#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "broker/coordinator/runtime/coordinator_runtime.h"
#include "broker/peer/peer_batcher.h"
#include "broker/schedule/progress_log.h"

namespace braid::broker {

class Peers;

/// Carries out the calls of schedulers, on this broker or another. A call ends within a few timeouts, and after an
/// error it may still take effect. Lane only.
class ScheduleRouter {
 public:
  /// Serves the body of a Produce request on this broker, and returns that of the response.
  using LocalProduce =
      std::function<boost::asio::awaitable<protocol::Result<protocol::Bytes>>(std::int16_t version, protocol::Bytes)>;
  using Runtime = CoordinatorRuntime<ScheduleProgressLog>;

  /// All references must outlive this object.
  ScheduleRouter(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics, Peers& peers,
                 LocalProduce produce_locally);

  Runtime& runtime() { return runtime_; }
  /// Sends the call to the broker that is responsible for it. The first load creates __schedule_state.
  boost::asio::awaitable<void> submit(ScheduleCall& call);
  /// Executes the call on this broker.
  boost::asio::awaitable<void> serve(ScheduleCall& call);

 private:
  using Calls = std::span<ScheduleCall* const>;

  std::optional<HostPort> remote_broker(const ScheduleCall& call) const;
  boost::asio::awaitable<void> send(HostPort address, Calls calls);
  boost::asio::awaitable<protocol::ErrorCode> serve_progress(ScheduleCall& call);
  boost::asio::awaitable<protocol::ErrorCode> serve_delivery(ScheduleCall& call);

  PartitionRegistry& registry_;
  MetadataLog& metadata_;
  Peers& peers_;
  const LocalProduce produce_locally_;
  Runtime runtime_;
  PeerBatcher<ScheduleCall*> batcher_;
};

/// The target of the schedule topic with this id. Null if the image has no such topic.
const TopicImage* find_schedule_target(const MetadataImage& image, const protocol::Uuid& schedule_topic);

}  // namespace braid::broker
