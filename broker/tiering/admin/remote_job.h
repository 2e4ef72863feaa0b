#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/metadata/metadata_change.h"
#include "broker/tiering/admin/remote_messages.h"
#include "broker/tiering/service/on_threads.h"
#include "broker/tiering/store/object_store.h"
#include "storage/types.h"

namespace braid::broker {

struct NewTopic;

/// A partition's log on this broker.
struct LocalLogSample {
  storage::Offset start = {};
  storage::Offset end = {};
  protocol::Bytes batch = {};       // the last one below the limit; empty if there is none
  storage::LeaderEpoch epoch = {};  // the latest
  bool is_leader = true;
};

/// The cluster in which a job runs. The calls block. After a failure, a change may still have been made.
class JobCluster {
 public:
  using Decide = std::function<MetadataDecision(const MetadataImage&)>;

  virtual ~JobCluster() = default;

  /// It includes everything that was committed before the call.
  virtual Outcome<std::shared_ptr<const MetadataImage>> image() = 0;
  /// Fails if the topic could not be created now.
  virtual Outcome<> check_topic(const NewTopic& topic) = 0;
  virtual Outcome<> create_topic(const NewTopic& topic) = 0;
  virtual Outcome<> commit(const Decide& decide) = 0;
  /// Fails if the partition is not open on this broker.
  virtual Outcome<LocalLogSample> sample_log(const protocol::Uuid& topic, std::int32_t index,
                                             storage::Offset limit) = 0;
  /// Only during a decision, and without blocking. Nothing if the partition is not open on this broker.
  virtual std::optional<storage::Offset> log_end(const protocol::Uuid& topic, std::int32_t index) = 0;
};

/// Any thread.
struct JobProgress {
  /// `name` is a literal.
  void begin_stage(const char* name, std::int64_t partition_count) {
    partitions_done = 0;
    partitions = partition_count;
    stage = name;
  }

  std::atomic<const char*> stage{"checking"};
  std::atomic<std::int64_t> partitions{0};
  std::atomic<std::int64_t> partitions_done{0};
  std::atomic<std::int64_t> bytes{0};
  std::atomic<std::int64_t> bytes_done{0};
};

/// All that one command of `braid remote` works with. It keeps no state outside the bucket and the metadata, so it may
/// be abandoned at any point and repeated. With one thread, it is deterministic.
struct RemoteJob {
  const RemoteRequest& request;
  ObjectStore& store;
  JobCluster& cluster;
  JobProgress& progress;
  std::string cluster_id;
  std::function<protocol::Uuid()> new_id;
  std::function<std::int64_t()> wall_ms;
  std::size_t threads = 1;
  ObjectStore* restore_store = nullptr;  // that of remote.restore.url, which is only read
  /// Waits a moment for the brokers. Returns false once the job has waited long enough.
  std::function<bool()> pause = [] { return false; };
};

template <class Value>
Outcome<Value> to_outcome(ObjectResult<Value> result) {
  if (result.has_error()) return result.error().failure();
  return *std::move(result);
}

}  // namespace braid::broker
