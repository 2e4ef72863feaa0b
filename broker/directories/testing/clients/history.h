#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/directories/testing/clients/topic_policy.h"
#include "broker/directories/testing/machine/calendar.h"
#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// A partition as clients name it.
struct NamedPartition {
  std::string topic;
  std::int32_t index = 0;

  std::string text() const { return topic + "-" + std::to_string(index); }
  auto operator<=>(const NamedPartition&) const = default;
};

/// The text that a batch's last value begins with. The serial number is unique in a run.
std::string batch_label(const NamedPartition& partition, std::uint64_t serial);
/// Nothing if the batch is corrupt or was not written to that partition.
std::optional<std::uint64_t> serial_in(protocol::ByteView batch, const NamedPartition& partition);

/// The labels that occur in the content of a file, by serial number.
std::map<std::uint64_t, NamedPartition> labels_in(std::string_view content);
/// The key of a batch's records. There are few, so that compaction has work.
std::string key_of_serial(std::uint64_t serial);

/// A transaction as its producer saw it.
struct SeenTransaction {
  protocol::Instant begun_at;
  std::optional<bool> committed = {};  // nothing while the producer cannot know
  bool has_own_epoch = false;
};

struct AcknowledgedBatch {
  std::int64_t offset = 0;
  protocol::Instant sent_at;  // of the attempt that was acknowledged
  protocol::Instant acknowledged_at;
  std::int64_t timestamp_ms = 0;
  std::shared_ptr<const SeenTransaction> transaction = {};
};

struct ServedBatch {
  std::int64_t offset = 0;
  bool is_aborted = false;
};

struct ServedPartition {
  std::int64_t start = 0;
  std::map<std::uint64_t, ServedBatch> batches = {};  // by serial number
  // These include markers and empty batches.
  std::int64_t bytes = 0;
  std::int64_t batch_bytes_max = 0;
  std::int64_t first_timestamp_ms = 0;
};

/// What clients were promised, and what the operator has destroyed since the last audit.
class History {
 public:
  /// The batches of a partition that were written in this period are on no disk any more.
  struct Loss {
    protocol::Instant begin;
    protocol::Instant end;
    bool must_be_reported = false;
  };
  /// What an audit may ask about a batch that is not served.
  struct Evidence {
    std::function<bool(const NamedPartition&)> is_reported_lost;
    std::function<bool(const NamedPartition&, std::uint64_t serial)> is_set_aside;
  };

  /// The calendar must outlive this object.
  explicit History(const Calendar& calendar) : calendar_(calendar) {}

  const Calendar& calendar() const { return calendar_; }
  /// A topic's retention may only fall. Its policy is remembered after its deletion.
  void set_policy(const std::string& topic, const TopicPolicy& policy) { policies_[topic] = policy; }
  const TopicPolicy& policy(const std::string& topic) const { return policies_.at(topic); }
  bool has_segment_ms_within(std::int64_t segment_ms) const;

  /// A write got KAFKA_STORAGE_ERROR.
  void refused();
  std::uint64_t refusals() const { return refusals_; }

  std::uint64_t next_serial() { return ++serial_; }
  void acknowledged(const NamedPartition& partition, std::uint64_t serial, AcknowledgedBatch batch);
  void deleted(const NamedPartition& partition, std::int64_t below);
  void deleted(const std::string& topic);
  void lost(const NamedPartition& partition, Loss loss);
  /// The transaction coordinator has gone back in time.
  void metadata_restored(protocol::Instant at);
  bool has_restored_metadata_since(protocol::Instant time) const { return metadata_restored_at_ >= time; }
  /// Zero if nothing was ever lost or restored.
  std::uint64_t serial_at_last_loss() const { return serial_at_last_loss_; }
  /// Whether a producer that began then may have lost its state.
  bool has_loss_since(protocol::Instant time) const { return last_loss_at_ >= time; }

  /// Reports the batches below this log start that have not reached the topic's retention.ms.
  void saw_start(const NamedPartition& partition, std::int64_t start);
  /// Reports the violations in what an idle partition serves. Afterwards it is held only to what it served.
  void audit(const NamedPartition& partition, const ServedPartition& served, const Evidence& evidence);

 private:
  struct Promises {
    std::map<std::uint64_t, AcknowledgedBatch> batches;  // by serial number
    std::vector<Loss> losses;
    std::int64_t deleted_below = 0;
  };

  void audit_missing(const NamedPartition& partition, const Promises& promises, std::uint64_t serial,
                     const Evidence& evidence) const;
  bool may_be_cleaned(const NamedPartition& partition, std::uint64_t serial, const ServedPartition& served) const;
  bool may_end_otherwise(const SeenTransaction& transaction, const Promises& promises) const;

  const Calendar& calendar_;
  std::map<std::string, TopicPolicy> policies_;
  std::map<NamedPartition, Promises> partitions_;
  std::uint64_t serial_ = 0;
  std::uint64_t serial_at_last_loss_ = 0;
  std::uint64_t refusals_ = 0;
  protocol::Instant last_loss_at_;
  protocol::Instant metadata_restored_at_;
};

}  // namespace braid::broker
