#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>

#include "broker/metadata/service/metadata_log.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/timer.h"
#include "protocol/base/clock.h"
#include "storage/consumequeue/format_choice.h"
#include "storage/types.h"

namespace braid::broker {

/// The topics whose consumequeue.format is compact.
std::set<storage::TopicId> compact_queue_topics(const MetadataImage& image);

/// Gives the copy of a partition, which was just created in `target`, the format that auto chose in `origin`. Lane.
void keep_queue_format(const HostedStore& origin, const HostedStore& target, const storage::TopicId& topic,
                       storage::QueueId queue);

/// Passes consumequeue.format on to the stores and logs their conversions. It warns about topics whose queues outgrow
/// their data without being converted, and about the CommitLog's keys on the partition layout. Belongs to the lane.
class QueueFormatService {
 public:
  /// The arguments must outlive this object, and this object the lane's work. The metadata must have been loaded.
  QueueFormatService(StoreSet& stores, MetadataLog& metadata);

 private:
  void tick();
  /// Visits the topics that have changed, or all of them after the default or the set of stores has changed.
  void configure();
  void configure_all();
  bool has_partition_layout() const;
  void log_progress(protocol::Instant now);
  void log_automatic_conversions();
  boost::asio::awaitable<void> check_sizes();

  StoreSet& stores_;
  MetadataLog& metadata_;
  Timer timer_;
  std::shared_ptr<const MetadataImage> image_;
  std::size_t configured_stores_ = 0;
  storage::QueueSetting default_setting_ = {};
  bool is_converting_ = false;
  bool lacks_space_ = false;
  std::uint64_t automatic_count_ = 0;
  protocol::Instant next_progress_ = {};
  protocol::Instant next_size_check_ = {};
  std::set<storage::TopicId> oversized_;  // each is reported once
};

}  // namespace braid::broker
