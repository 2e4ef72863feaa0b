#pragma once

#include <boost/asio/awaitable.hpp>
#include <map>
#include <memory>

#include "broker/runtime/workers.h"
#include "broker/tiering/admin/remote_messages.h"

namespace braid::broker {

class LaneServices;
class MetadataLog;
class ObjectStore;
class PartitionRegistry;
class Topics;

/// Runs the jobs of `braid remote`, each on threads of its own, for as long as the command asks for it. Lane only.
class RemoteAdmin {
 public:
  /// The references must outlive this object.
  RemoteAdmin(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics, std::shared_ptr<ObjectStore> store);
  ~RemoteAdmin();

  /// Starts the job unless it runs, and returns its result or, after a second, its progress.
  boost::asio::awaitable<RemoteResponse> respond(RemoteRequest request);
  /// After the loops have ended and the store is cancelled. Waits for the threads.
  void stop();

 private:
  class RunningJob;

  boost::asio::awaitable<void> supervise(std::shared_ptr<RunningJob> job);

  PartitionRegistry& registry_;
  LaneServices& lane_;
  MetadataLog& metadata_;
  Topics& topics_;
  const std::shared_ptr<ObjectStore> store_;
  std::shared_ptr<ObjectStore> restore_store_;  // from the first job on, if it is configured
  std::map<protocol::Uuid, std::shared_ptr<RunningJob>> jobs_;
  std::unique_ptr<Workers> workers_;  // from the first job on
};

}  // namespace braid::broker
