#pragma once

#include <boost/intrusive/set.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/consumer/partition_set.h"
#include "broker/runtime/user_shares.h"
#include "broker/share/delivery/share_partition.h"

namespace braid::broker {

/// What one member fetches from this broker. It holds the member's locks, and ends with the connection that opened it.
struct ShareSession {
  struct Entry {
    std::shared_ptr<SharePartition> partition = {};  // null while this broker cannot serve it
    ShareWatcher watcher = {};
    bool is_fetched = true;     // false: the client has removed it, and it stays only for its locks
    bool is_unreported = true;  // the next response lists it, even without records
  };

  ShareSession(boost::asio::io_context& loop, const MetadataEnvironment& environment, std::string_view group,
               LockHolder id)
      : group_id(group), holder(id), settings(environment, group_id), signal(loop) {}

  /// Checks the epoch of a request that continues the session, and expects the next one.
  bool accept_epoch(std::int32_t epoch);
  /// Activates the next kIdleSharePartitionsRecheckedMax partitions, in turn. That finds the errors of idle partitions
  /// that nobody announces, such as a revoked permission.
  void recheck_next_partitions();
  /// Ends the fetch that is under way, if there is one.
  void cancel_fetch();

  const std::string group_id;
  const LockHolder holder;
  CachedShareSettings settings;
  FetchSignal signal;
  std::map<ConsumedPartition, Entry> partitions;
  /// The partitions that a fetch looks at. Every other one is fetched, reported and attached, has no error and nothing
  /// to acquire, and its watcher activates it when that changes.
  ConsumedPartitions active;
  ConsumedPartition last_rechecked = {};
  std::weak_ptr<void> connection;
  std::string principal;                  // whose share of the sessions it counts against
  std::shared_ptr<bool> fetch_cancelled;  // of the latest fetch
  std::int32_t next_epoch = 1;
  std::size_t fetch_count = 0;  // each fetch begins with another partition
};

/// The share sessions of this broker, and the share partitions that they use. Lane only, unless noted.
class ShareSessions {
 public:
  using Session = std::shared_ptr<ShareSession>;

  ShareSessions(DeliveryContext context, std::size_t size_max);
  ShareSessions(const ShareSessions&) = delete;
  ShareSessions& operator=(const ShareSessions&) = delete;

  /// Any thread. A token for a connection to keep. The sessions that were opened with it close when it is destroyed.
  std::shared_ptr<void> new_connection_token() const;

  /// Null if there is none.
  Session find(std::string_view group_id, std::string_view member_id) const;
  /// Opens a session without partitions. A member that had one keeps its locks. At the limit it closes the newest
  /// session of a principal that has more than its share. Null if there is no such principal.
  Session open(std::string_view group_id, std::string_view member_id, const std::string& principal,
               std::weak_ptr<void> connection);
  /// Must precede each use of a session by a request, because dead letters need the rights of its sender.
  void identify(const ShareSession& session, std::string_view principal, std::string_view host) {
    context_.dead_letters.access().identify(session.holder, principal, host);
  }
  /// Releases the session's records, and returns the partitions that had any.
  std::vector<std::shared_ptr<SharePartition>> close(std::string_view group_id, std::string_view member_id);

  /// Null if it is not loaded.
  std::shared_ptr<SharePartition> find_partition(const ShareKey& key);
  /// Points the entry at its share partition, which is loaded if necessary. This broker must lead `source`.
  void attach(ShareSession& session, const ConsumedPartition& id, ShareSession::Entry& entry, Partition& source);

  /// Call it when the configuration of any group has changed.
  void settings_changed();

  /// From here on no fetch waits. For shutdown.
  void end_waiting();
  bool may_wait() const { return may_wait_; }

  const DeliveryContext& context() const { return context_; }
  std::size_t size() const { return sessions_.size(); }
  std::size_t partition_count() const { return partitions_.size(); }
  /// The records that wait out a back-off, in all share partitions.
  std::int64_t waiting_count() const;

 private:
  struct KeyOf {
    using type = ShareKey;  // NOLINT(readability-identifier-naming): Boost's name
    const ShareKey& operator()(const SharePartition& partition) const { return partition.key(); }
  };
  using SessionKey = std::pair<std::string, std::string>;  // group and member

  void close_disconnected();
  bool make_room(const std::string& principal);

  DeliveryContext context_;
  const std::size_t size_max_;
  const std::shared_ptr<ShareSessions*> self_;  // for tokens, which may outlive this object
  boost::intrusive::set<SharePartition, boost::intrusive::key_of_value<KeyOf>,
                        boost::intrusive::constant_time_size<false>>
      partitions_;
  std::map<SessionKey, Session> sessions_;
  UserShares shares_;
  LockHolder last_holder_ = 0;
  bool may_wait_ = true;
};

}  // namespace braid::broker
