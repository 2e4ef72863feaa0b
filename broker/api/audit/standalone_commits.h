#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/api/request.h"
#include "protocol/base/clock.h"
#include "protocol/messages/08_offset_commit.h"

namespace braid::broker {

class CommitHistory;

/// Tells apart the two senders of an OffsetCommit without membership, whose requests are identical: an administrator
/// who resets offsets, and a consumer that assigns its own partitions. Only a consumer keeps moving the same partitions
/// forward.
///
/// Each connection has one such object, which it uses on its loop. The connections of a client share their history, so
/// reconnecting costs no lines. A client is a principal, a token, a host and a client id without its digits, which
/// often number a process's consumers. It is judged separately for each group.
class StandaloneCommits {
 public:
  /// The history of a broker belongs to its `lane`, which must outlive each call.
  StandaloneCommits(boost::asio::io_context& lane, const ClientFacts& client, std::string_view client_id);

  /// Whether the commit is a consumer's progress. If so, it is remembered, and need not be audited.
  bool accept_progress(const protocol::OffsetCommitRequest& request, protocol::Instant now);
  /// Remembers an audited commit that has succeeded. After a rewind, the client is no consumer of the group.
  void observe(const protocol::OffsetCommitRequest& request, protocol::Instant now);

  /// Counts the commits that are judged only when they complete. While there are any, later commits must be judged
  /// then too, so that pipelined commits are observed in order.
  void defer() { ++deferred_count_; }
  void end_deferral() { --deferred_count_; }
  bool has_deferred() const { return deferred_count_ > 0; }

 private:
  CommitHistory& history_;
  const std::size_t client_hash_;
  const std::size_t host_hash_;  // with the principal
  const std::uint64_t connection_number_;
  std::size_t deferred_count_ = 0;
};

}  // namespace braid::broker
