#include "broker/api/audit/standalone_commits.h"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <map>
#include <mutex>
#include <string>

#include "broker/api/audit/limits.h"
#include "broker/runtime/request_hash.h"

namespace braid::broker {

/// The recent commits without membership of all clients of a broker. Any thread.
class CommitHistory final : public boost::asio::execution_context::service {
 public:
  static inline boost::asio::execution_context::id id;

  struct Commit {
    std::size_t client_hash;
    std::size_t host_hash;
    std::uint64_t connection_number;
    const protocol::OffsetCommitRequest& request;
    protocol::Instant at;
  };

  explicit CommitHistory(boost::asio::execution_context& lane) : service(lane) {}

  std::uint64_t next_connection_number() { return ++connection_count_; }
  bool accept_progress(const Commit& commit);
  void observe(const Commit& commit);

 private:
  struct Position {
    std::int64_t offset = 0;
    std::uint64_t connection_number = 0;  // that committed it
  };
  struct Group {
    std::size_t client_hash = 0;
    std::size_t host_hash = 0;
    protocol::Instant committed_at = {};
    int progress_commits = 0;
    std::uint64_t connection_number = 0;             // that last committed a partition which was remembered already
    std::map<std::size_t, Position> positions = {};  // by a hash of the partition
  };
  using Groups = std::map<std::size_t, Group>;  // by a hash of the client and the group id
  /// What a commit does to the partitions of a group.
  struct Movement {
    bool continues = false;
    bool rewinds = false;
    bool adds_partition = false;  // which may be a rewind too
  };

  static Movement compare(const Group& group, const Commit& commit);
  Groups::iterator find(std::size_t hash, protocol::Instant now);
  void remember(Group& group, const Commit& commit);
  /// Counts another position of the group, unless a limit forbids it.
  bool take_room(const Group& group);
  Groups::iterator forget(Groups::iterator group);
  void forget_paused_groups(protocol::Instant now);
  void shutdown() override {}

  std::atomic<std::uint64_t> connection_count_ = 0;
  std::mutex mutex_;  // guards what follows
  Groups groups_;
  std::size_t position_count_ = 0;                   // of all groups, each of which has at least one
  std::map<std::size_t, std::size_t> owned_counts_;  // of positions, by the hash of a client or a host; never 0
  protocol::Instant swept_at_;
};

bool CommitHistory::accept_progress(const Commit& commit) {
  const std::lock_guard lock(mutex_);
  const auto entry = find(RequestHash()(commit.client_hash, commit.request.group_id), commit.at);
  if (entry == groups_.end() || entry->second.progress_commits < kAuditedProgressCommitsMax) return false;
  const Movement movement = compare(entry->second, commit);
  if (!movement.continues || movement.rewinds || movement.adds_partition) return false;
  remember(entry->second, commit);
  return true;
}

void CommitHistory::observe(const Commit& commit) {
  const std::lock_guard lock(mutex_);
  forget_paused_groups(commit.at);
  const std::size_t hash = RequestHash()(commit.client_hash, commit.request.group_id);
  auto entry = find(hash, commit.at);
  if (entry == groups_.end()) entry = groups_.try_emplace(hash, Group{commit.client_hash, commit.host_hash}).first;
  Group& group = entry->second;
  const Movement movement = compare(group, commit);
  if (movement.continues) group.progress_commits = std::min(group.progress_commits + 1, kAuditedProgressCommitsMax);
  if (movement.rewinds) group.progress_commits = 0;
  remember(group, commit);
  if (group.positions.empty()) forget(entry);
}

// An idle consumer repeats its offsets on one connection. On a new connection, that is a tool that repeats its reset.
CommitHistory::Movement CommitHistory::compare(const Group& group, const Commit& commit) {
  const bool is_full = group.positions.size() == kStandaloneOffsetsMax;
  // A partition that cannot be remembered may be rewound, so only the consumer's own connection is trusted with it.
  const bool is_trusted =
      group.progress_commits == kAuditedProgressCommitsMax && group.connection_number == commit.connection_number;
  Movement movement;
  for (const auto& topic : commit.request.topics) {
    for (const auto& partition : topic.partitions) {
      const auto known = group.positions.find(RequestHash()(topic.name, topic.topic_id, partition.partition_index));
      if (known == group.positions.end()) {
        movement.adds_partition = movement.adds_partition || !is_full;
        movement.continues = movement.continues || (is_full && is_trusted);
      } else if (partition.committed_offset < known->second.offset) {
        movement.rewinds = true;
      } else if (partition.committed_offset > known->second.offset ||
                 known->second.connection_number == commit.connection_number) {
        movement.continues = true;
      }
    }
  }
  return movement;
}

CommitHistory::Groups::iterator CommitHistory::find(std::size_t hash, protocol::Instant now) {
  const auto entry = groups_.find(hash);
  if (entry == groups_.end() || now - entry->second.committed_at <= kStandaloneCommitPauseMax) return entry;
  forget(entry);
  return groups_.end();
}

void CommitHistory::remember(Group& group, const Commit& commit) {
  group.committed_at = commit.at;
  for (const auto& topic : commit.request.topics) {
    for (const auto& partition : topic.partitions) {
      const std::size_t hash = RequestHash()(topic.name, topic.topic_id, partition.partition_index);
      const Position position{partition.committed_offset, commit.connection_number};
      if (const auto known = group.positions.find(hash); known != group.positions.end()) {
        known->second = position;
        group.connection_number = commit.connection_number;
      } else if (take_room(group)) {
        group.positions.emplace(hash, position);
      }
    }
  }
}

bool CommitHistory::take_room(const Group& group) {
  const auto has_reached = [this](std::size_t owner, std::size_t count_max) {
    const auto count = owned_counts_.find(owner);
    return count != owned_counts_.end() && count->second >= count_max;
  };
  if (group.positions.size() >= kStandaloneOffsetsMax || position_count_ >= kStandaloneBrokerOffsetsMax ||
      has_reached(group.client_hash, kStandaloneClientOffsetsMax) ||
      has_reached(group.host_hash, kStandaloneHostOffsetsMax))
    return false;
  ++position_count_;
  for (const std::size_t owner : {group.client_hash, group.host_hash}) ++owned_counts_[owner];
  return true;
}

CommitHistory::Groups::iterator CommitHistory::forget(Groups::iterator group) {
  const std::size_t count = group->second.positions.size();
  position_count_ -= count;
  for (const std::size_t owner : {group->second.client_hash, group->second.host_hash}) {
    owned_counts_[owner] -= count;
    if (owned_counts_[owner] == 0) owned_counts_.erase(owner);
  }
  return groups_.erase(group);
}

void CommitHistory::forget_paused_groups(protocol::Instant now) {
  if (now - swept_at_ <= kStandaloneCommitPauseMax) return;
  swept_at_ = now;
  for (auto group = groups_.begin(); group != groups_.end();)
    group = now - group->second.committed_at > kStandaloneCommitPauseMax ? forget(group) : std::next(group);
}

namespace {

std::size_t hash_committer(const ClientFacts& client, std::string_view client_id) {
  std::string name(client_id);
  std::erase_if(name, [](char each) { return each >= '0' && each <= '9'; });
  return RequestHash()(client.principal, client.token_id, client.host, name);
}

}  // namespace

StandaloneCommits::StandaloneCommits(boost::asio::io_context& lane, const ClientFacts& client,
                                     std::string_view client_id)
    : history_(boost::asio::use_service<CommitHistory>(static_cast<boost::asio::execution_context&>(lane))),
      client_hash_(hash_committer(client, client_id)),
      host_hash_(RequestHash()(client.principal, client.host)),
      connection_number_(history_.next_connection_number()) {}

bool StandaloneCommits::accept_progress(const protocol::OffsetCommitRequest& request, protocol::Instant now) {
  return history_.accept_progress({client_hash_, host_hash_, connection_number_, request, now});
}

void StandaloneCommits::observe(const protocol::OffsetCommitRequest& request, protocol::Instant now) {
  history_.observe({client_hash_, host_hash_, connection_number_, request, now});
}

}  // namespace braid::broker
