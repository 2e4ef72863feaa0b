#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <span>
#include <string_view>

#include "broker/coordinator/transactions/marker_writer.h"
#include "broker/logging/log_rate.h"
#include "broker/peer/peer_batcher.h"

namespace braid::broker {

class Peers;

/// Partitions that a producer wants to write to in its transaction.
struct Enlistment {
  std::string_view transactional_id = {};
  ProducerIdentity producer = {};
  TransactionVersion version = TransactionVersion::kV1;
  bool verify_only = false;
  std::span<TransactionTarget> targets = {};
};

/// The requests that transactions cause between brokers. Each sets the errors of its targets, to NETWORK_EXCEPTION if
/// there is no response. Lane only.
class TransactionPeers {
 public:
  /// All arguments must outlive this object.
  TransactionPeers(LaneServices& lane, Peers& peers);

  /// WriteTxnMarkers.
  boost::asio::awaitable<void> write(const HostPort& leader, const MarkerWrite& markers) {
    return markers_.submit(leader, markers);
  }
  /// AddPartitionsToTxn.
  boost::asio::awaitable<void> enlist(const HostPort& coordinator, const Enlistment& enlistment) {
    return enlistments_.submit(coordinator, enlistment);
  }

 private:
  boost::asio::awaitable<void> send(HostPort address, std::span<const MarkerWrite> jobs);
  boost::asio::awaitable<void> send(HostPort address, std::span<const Enlistment> jobs);
  void report(const HostPort& address, std::string_view api, std::string_view cause);

  LaneServices& lane_;
  Peers& peers_;
  PeerBatcher<MarkerWrite> markers_;
  PeerBatcher<Enlistment> enlistments_;
  LogRate error_rate_;
};

}  // namespace braid::broker
