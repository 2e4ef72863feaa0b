#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/logging/log_rate.h"
#include "broker/partition/lane_services.h"
#include "broker/peer/peers.h"
#include "broker/replication/machine/replicator.h"
#include "broker/replication/service/message_stream.h"

namespace braid::broker {

/// Keeps one stream to each live broker, and delivers its messages to the Replicator. Of two brokers, the one with the
/// lower id connects. A working stream does not show that requests get through, so both also probe each other. Used on
/// the lane.
class PeerStreams {
 public:
  struct Options {
    std::string cluster_id;
    BrokerId self = kNoBroker;
    BrokerEpoch epoch = 0;
    Stream::Timeout write_timeout;
    /// The loop that serves the socket of the next stream.
    std::function<boost::asio::io_context&()> next_loop;
    /// The Replicator has had events and should be flushed.
    std::function<void()> on_events;
    /// The stream to this process broke, and its port now refuses connections.
    std::function<void(BrokerId, BrokerEpoch)> on_peer_down;
    /// Receives these messages in addition to the Replicator. May be empty.
    std::function<void(BrokerId, const StreamClock&)> on_clock;
    /// False while a broker of an earlier release may run. It would audit all later requests on a probed connection.
    std::function<bool()> may_probe;
  };
  struct LiveBroker {
    BrokerEpoch epoch = 0;
    HostPort address;
  };

  /// The references must outlive this object, which must outlive the last job of the lane.
  PeerStreams(LaneServices& lane, Peers& peers, Replicator& replicator, Options options);

  /// The other brokers that hold a lease. An existing stream outlasts its peer's lease, until it gets a new one.
  void set_live_brokers(std::map<BrokerId, LiveBroker> brokers);
  /// Null if there is no stream.
  MessageStream* find(BrokerId peer) const;
  void flush();
  void broadcast(const StreamMessage& message);
  /// Does not notify the Replicator.
  void close(BrokerId peer, std::string_view reason);
  /// Whether a stream has used up its slice of the lane, and has yet to deliver the rest of its messages.
  bool has_paused_stream() const { return paused_count_ > 0; }

 private:
  struct Link {
    std::shared_ptr<MessageStream> stream;
    BrokerEpoch epoch = 0;  // of the peer's last hello
    bool dialing = false;
    bool probing = false;
    bool broke = false;       // and it is not known yet whether the peer still runs
    bool was_fenced = false;  // since the stream was established
    LogRate warnings;
  };

  bool should_dial(BrokerId peer);
  void dial_if_needed(BrokerId peer);
  boost::asio::awaitable<void> keep_dialing(BrokerId peer);
  boost::asio::awaitable<void> keep_probing(BrokerId peer);
  boost::asio::awaitable<void> accept(Stream connection);
  /// Exchanges hellos and starts to receive. `dialed` is kNoBroker for an accepted stream. Returns why it failed.
  boost::asio::awaitable<std::string> establish(Stream connection, BrokerId dialed);
  std::string check_hello(const StreamHello& hello, BrokerId dialed) const;
  void send_hello(MessageStream& stream, BrokerId receiver) const;
  boost::asio::awaitable<void> receive(std::shared_ptr<MessageStream> stream, BrokerId peer);
  boost::asio::awaitable<protocol::Result<void>> deliver_messages(MessageStream& stream, BrokerId peer);
  void disconnect(BrokerId peer, std::string_view reason);
  void warn(BrokerId peer, std::string_view message, std::string_view cause);

  LaneServices& lane_;
  Peers& peers_;
  Replicator& replicator_;
  const Options options_;
  std::map<BrokerId, LiveBroker> live_;
  std::map<BrokerId, Link> links_;
  std::size_t paused_count_ = 0;
  std::size_t unidentified_ = 0;
};

}  // namespace braid::broker
