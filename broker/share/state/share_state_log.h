#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/coordinator/runtime/coordinator_log.h"
#include "broker/metadata/service/metadata_log.h"
#include "broker/share/state/limits.h"
#include "broker/share/state/share_state_table.h"

namespace braid::broker {

/// One partition of __share_group_state. It has no timers. Lane only.
class ShareStateLog final : public CoordinatorLog {
 public:
  /// The context and the metadata must outlive this object.
  ShareStateLog(CoordinatorContext& context, Partition& led, MetadataLog& metadata, std::int64_t updates_per_snapshot)
      : CoordinatorLog(context, led),
        metadata_(metadata),
        updates_per_snapshot_(updates_per_snapshot),
        record_bytes_max_(context.batch_bytes_max) {}

  const ShareStateTable& table() const { return table_; }
  /// Decides and appends, while the log is available. The result counts once the log is committed.
  void execute(StateCall& call);
  /// Deletes the state of these deleted topics, now or when the log is available again.
  void forget_topics(std::span<const protocol::Uuid> topics);

 private:
  /// Visits every entry, if a deletion may have been missed.
  void forget_deleted_topics();

  protocol::Result<void> replay(const ReplayedRecord& record) override {
    return table_.replay(record.key, record.value, record.place);
  }
  const LiveRecords& live_records() const override { return table_.live_records(); }
  std::vector<CoordinatorRecord> oldest(std::int64_t bytes_max) const override {
    return table_.oldest(bytes_max, lane().clock().wall_now());
  }
  std::int64_t slack_bytes() const override { return kShareStateSlackBytes; }
  void loaded() override { forget_deleted_topics(); }
  void resumed() override { forget_deleted_topics(); }
  std::optional<protocol::Instant> next_due() const override { return std::nullopt; }
  void tick() override {}

  MetadataLog& metadata_;
  const std::int64_t updates_per_snapshot_;
  const std::size_t record_bytes_max_;
  ShareStateTable table_;
  bool may_have_missed_deletions_ = true;
};

}  // namespace braid::broker
