#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "broker/coordinator/runtime/coordinator_log.h"
#include "broker/schedule/limits.h"
#include "broker/schedule/schedule_call.h"

namespace braid::broker {

class MetadataLog;

/// One partition of __schedule_state, with one live record for each schedule partition. It has no timers. Lane only.
class ScheduleProgressLog final : public CoordinatorLog {
 public:
  /// The context and the metadata must outlive this object.
  ScheduleProgressLog(CoordinatorContext& context, Partition& led, MetadataLog& metadata)
      : CoordinatorLog(context, led), metadata_(metadata) {}

  /// Decides a load or a store, while the log is available. The result counts once the log is committed.
  void execute(ScheduleCall& call);
  /// Deletes the progress of topics that no longer exist, now or when the log is available again.
  void forget_deleted_topics();

 private:
  struct Entry : LiveRecord {
    ScheduleKey key;
    StoredProgress stored;
  };

  protocol::Result<void> replay(const ReplayedRecord& record) override;
  const LiveRecords& live_records() const override { return live_; }
  std::vector<CoordinatorRecord> oldest(std::int64_t bytes_max) const override;
  std::int64_t slack_bytes() const override { return kScheduleStateSlackBytes; }
  void loaded() override { forget_deleted_topics(); }
  void resumed() override { forget_deleted_topics(); }
  std::optional<protocol::Instant> next_due() const override { return std::nullopt; }
  void tick() override {}

  MetadataLog& metadata_;
  LiveRecords live_;
  std::map<ScheduleKey, Entry> entries_;
};

}  // namespace braid::broker
