#pragma once

#include <boost/asio/awaitable.hpp>
#include <string>

#include "broker/metadata/metadata_change.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Orders metadata changes and makes them durable: LocalBackend on a single broker, EtcdBackend in a cluster. Both
/// pass backend_contract_test. Runs on the lane.
class MetadataBackend {
 public:
  virtual ~MetadataBackend() = default;

  /// Brings the loaded metadata up to date, or initialises it. Returns why the broker cannot start, or nothing.
  virtual boost::asio::awaitable<std::string> open(std::string cluster_id_if_new) = 0;
  /// Called at the end of a successful startup.
  virtual void start() {}
  /// See MetadataLog::commit().
  virtual boost::asio::awaitable<protocol::Result<void>> commit(DecideMetadata decide) = 0;
};

}  // namespace braid::broker
