#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/records/record_batch.h"
#include "tools/bench/client/load.h"
#include "tools/bench/client/topic.h"

namespace braid::bench {

/// A Fetch response takes at most this for each partition, besides its records.
inline constexpr std::size_t kFetchPartitionHeaderBytes = 64;

/// A consumer's position in one partition.
struct FetchCursor {
  const Topic* topic = nullptr;
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int32_t bytes_max = kPartitionFetchBytes;  // of the next fetch
  bool finished = false;                          // the partition is no longer fetched
};

struct FetchOptions {
  bool committed_only = false;  // read_committed; an aborted transaction is an error
  bool allows_gaps = false;     // between the offsets of batches, as compaction leaves them
};

/// The fetch session of one connection, with the default sizes of Kafka's clients. It checks and advances the offsets.
class Fetcher : public Dialogue {
 public:
  /// There must be a cursor, and all must outlive this object.
  Fetcher(std::vector<FetchCursor*> cursors, const FetchOptions& options);

  double due() const final { return by_partition_.empty() ? kNever : 0; }
  PreparedRequest next() final;
  Outcome<> complete(ByteView frame) final;
  /// Whether the next request is an incremental one.
  bool has_session() const { return session_id_ != 0; }

 private:
  /// Gets each batch except control batches. The cursor has already passed it.
  virtual Outcome<> take_batch(FetchCursor& cursor, const protocol::RecordBatch& batch, double now) = 0;
  /// Follows the batches of each response.
  virtual void finish_response(double sent_at, double now) = 0;

  Outcome<> take_records(std::string_view topic, std::int32_t partition, ByteView records, double now);

  std::vector<FetchCursor*> cursors_;
  const FetchOptions options_;
  const std::int16_t version_;
  std::map<std::pair<std::int32_t, std::string_view>, FetchCursor*> by_partition_;  // those that are not finished
  std::vector<FetchCursor*> advanced_;  // by the last response: an incremental fetch lists only these
  protocol::Arena arena_;
  std::int32_t session_id_ = 0;
  std::int32_t session_epoch_ = 0;
  double sent_at_ = 0;
};

}  // namespace braid::bench
