#pragma once

#include <boost/asio/awaitable.hpp>
#include <map>
#include <memory>
#include <string>

#include "broker/mirror/access/access_copier.h"
#include "broker/mirror/check/mirror_checker.h"
#include "broker/mirror/groups/group_copier.h"
#include "broker/mirror/records/mirror_fetcher.h"
#include "broker/mirror/runtime/round_timer.h"
#include "broker/mirror/source_watcher.h"
#include "broker/mirror/topics/topic_sync.h"
#include "broker/mirror/transactions/transaction_copier.h"

namespace braid::broker {

/// Follows the source: in rounds it lists the topics, and gives each partition that this broker leads to the fetcher of
/// its leader there. A partition that met an error resumes only after a later round has confirmed the topic's id.
/// Lane only.
class SourceFollower final : private LeadershipListener {
 public:
  /// The context must outlive this object, and this object the last job of the lane.
  SourceFollower(const MirrorContext& context, MirrorSettings settings);

  void start();
  /// Ends the threads. Call it when the lane has stopped.
  void stop();
  /// Stops fetching the topic, until a round finds that it may continue.
  void pause(const protocol::Uuid& topic);
  /// Reads all configuration, offsets and transactional ids soon.
  void refresh();

  MirrorChecker& checker() { return checker_; }
  const SourceWatcher& watcher() const { return watcher_; }
  const TopicSync& topics() const { return topics_; }
  const TransactionCopier& transactions() const { return transactions_; }
  const LedPartitions& led() const { return led_; }
  /// Adds the groups, and the age and the progress of the refreshes.
  void report_rounds(MirrorReport& report);
  /// About no particular topic.
  MirrorError error() const;
  MirrorError error_of(const TopicImage& topic, bool of_refresh) const;

 private:
  void leadership_gained(Partition& partition) override;
  void leadership_lost(Partition& partition) override;

  boost::asio::awaitable<void> run();
  /// Whether nothing has changed since assign(), so that a round need not visit every topic.
  bool is_steady() const;
  void assign();
  void assign_partition(const Partition& partition, const client::TopicMetadata& source);
  /// Null if there are too many.
  MirrorFetcher* fetcher_of(std::int32_t broker, const client::Address& address);
  void log_changes();

  const MirrorContext& context_;
  const MirrorSettings settings_;
  RoundTimer timer_;
  LedPartitions led_;
  FetchAllowance allowance_;
  AccessCopier access_;
  SourceWatcher watcher_;
  MirrorChecker checker_;
  TopicSync topics_;
  GroupCopier offsets_;
  TransactionCopier transactions_;
  std::map<std::int32_t, std::shared_ptr<MirrorFetcher>> fetchers_;  // by the source's broker id
  std::map<std::string, std::string> logged_causes_;                 // by topic; the empty name is the source
  std::uint64_t assigned_topics_version_ = 0;
  std::uint64_t assigned_led_version_ = 0;
};

}  // namespace braid::broker
