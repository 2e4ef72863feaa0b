#pragma once

#include <boost/asio/awaitable.hpp>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/client/session_fetcher.h"
#include "broker/mirror/records/mirror_writer.h"
#include "broker/mirror/source/source_link.h"
#include "broker/runtime/trigger.h"

namespace braid::broker {

/// Enforces mirror.max.bytes.per.second for all fetchers of a broker. Lane only.
class FetchAllowance {
 public:
  void charge(std::size_t bytes) { debt_bytes_ += static_cast<double>(bytes); }
  /// How long to wait before the next request. A rate of 0 is no limit.
  std::chrono::milliseconds pause(std::int64_t bytes_per_second, protocol::Instant now);

 private:
  double debt_bytes_ = 0;
  protocol::Instant paid_at_ = {};
};

/// Copies the partitions that one broker of the source leads. Its thread fetches and validates the next response while
/// the lane appends the previous one. It ends when it has no partition left. Lane only, but for fetch().
class MirrorFetcher : public std::enable_shared_from_this<MirrorFetcher> {
 public:
  /// All outlive the fetchers.
  struct Shared {
    const MirrorContext& context;
    const MirrorSettings& settings;
    LedPartitions& led;
    FetchAllowance& allowance;
  };

  MirrorFetcher(const Shared& shared, std::int32_t broker, client::Address address);

  void start();
  bool has_ended() const { return ended_; }
  void set_address(client::Address address) { address_ = std::move(address); }
  SourceLink& link() { return link_; }

 private:
  using Key = client::SessionFetcher::Key;

  struct Member {
    LedPartitions::Pointer led;
    std::uint64_t run = 0;
    bool is_current() const { return led->run == run; }
  };
  struct Listed {
    client::FetchedPartition fetched;
    SourceBatches batches = {};
    std::int64_t log_start = -1;  // asked for after OFFSET_OUT_OF_RANGE
  };
  struct Response {
    protocol::Bytes frame = {};
    std::vector<Listed> partitions = {};
    std::vector<MirrorWrite> writes = {};
    std::int32_t throttle_ms = 0;
    std::size_t record_bytes = 0;
    protocol::Instant requested_at = {};
    std::int64_t requested_at_ms = 0;
  };

  static boost::asio::awaitable<void> run(std::shared_ptr<MirrorFetcher> self);
  static boost::asio::awaitable<void> write(std::shared_ptr<MirrorFetcher> self, std::unique_ptr<Response> response);
  boost::asio::awaitable<void> fetch_once();
  void update_members();
  /// On the link's thread.
  Outcome<> fetch(const client::Address& address, const client::SessionFetcher::Limits& limits, Response& response);

  void take(const Listed& listed, Response& response);
  void extend(const Key& key, const Member& member, LogExtension extension, Response& response);
  /// The partitions that a response does not list are unchanged.
  void confirm_all(Response& response);

  const Shared shared_;
  const std::int32_t broker_;
  client::Address address_;
  MirrorWriter writer_;
  std::map<Key, Member> members_;
  // The same in an array for confirm_all(): walking the map costs a cache miss per step.
  std::vector<std::pair<const Key*, Member>> swept_;
  std::uint64_t members_version_ = 0;
  protocol::Instant confirmed_at_ = {};
  protocol::Bytes spare_frame_;
  Trigger written_;
  bool writing_ = false;
  bool ended_ = false;

  // The link's thread uses these while the lane waits for it.
  client::SessionFetcher session_;
  SourceValidator validator_;
  std::optional<bool> keeps_last_batch_;  // asked for once per connection
  SourceLink link_;
};

}  // namespace braid::broker
