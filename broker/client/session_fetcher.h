#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/client/connection.h"
#include "broker/client/fetch_messages.h"

namespace braid::client {

/// Fetches any number of partitions from one broker in an incremental fetch session (KIP-227), so that an idle
/// partition appears in neither requests nor responses. If the broker grants no session, every request is a full one.
/// Topics are identified by id where both sides can. One thread at a time.
class SessionFetcher {
 public:
  using Key = std::pair<std::string, std::int32_t>;  // topic and partition

  struct Position {
    protocol::Uuid topic_id = {};
    std::int64_t offset = 0;
    std::int32_t leader_epoch = -1;
    std::int32_t last_fetched_epoch = -1;
  };
  struct Limits {
    std::int32_t bytes_max = kFetchBytes;
    std::int32_t partition_bytes_max = kPartitionFetchBytes;
    std::int32_t wait_ms = 0;
  };

  /// Adds or replaces a partition. The next response lists it.
  void add(const Key& key, const Position& position);
  void remove(const Key& key);
  /// Moves a partition that was added.
  void advance(const Key& key, std::int64_t offset, std::int32_t last_fetched_epoch);

  /// One request. The result lists only added partitions, each once and with its topic's name. It borrows from the
  /// connection's response, and from this object until a partition is removed.
  Outcome<FetchResult> fetch(Connection& leader, const Limits& limits, const Deadline& deadline);

  /// The two halves of fetch().
  PreparedRequest prepare(const Limits& limits, std::int16_t version, std::string_view client_id);
  Outcome<FetchResult> accept(ByteView frame, std::int16_t version);

 private:
  Outcome<> identify(FetchResult& result, std::int16_t version) const;

  std::map<Key, Position> positions_;
  std::map<protocol::Uuid, std::string> names_;  // of the topics of the session
  std::set<Key> changed_;
  std::map<Key, protocol::Uuid> forgotten_;
  std::size_t without_id_ = 0;  // partitions whose topic has no id
  std::int32_t session_id_ = 0;
  std::int32_t session_epoch_ = 0;  // 0: the next request is a full one
  std::int16_t version_ = -1;       // of the session
  std::size_t full_requests_ = 0;
  protocol::Arena arena_;
};

}  // namespace braid::client
