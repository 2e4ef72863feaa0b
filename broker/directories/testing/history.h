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

/// The text that a batch's first value begins with. The serial number is unique in a run.
std::string batch_label(const NamedPartition& partition, std::uint64_t serial);
/// Nothing if the batch is corrupt or was not written to that partition.
std::optional<std::uint64_t> serial_in(protocol::ByteView batch, const NamedPartition& partition);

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
  std::shared_ptr<const SeenTransaction> transaction = {};
};

struct ServedBatch {
  std::int64_t offset = 0;
  bool is_aborted = false;
};
/// By serial number.
using ServedBatches = std::map<std::uint64_t, ServedBatch>;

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

  std::uint64_t next_serial() { return ++serial_; }
  void acknowledged(const NamedPartition& partition, std::uint64_t serial, AcknowledgedBatch batch);
  void deleted(const NamedPartition& partition, std::int64_t below);
  void deleted(const std::string& topic);
  void lost(const NamedPartition& partition, Loss loss);
  /// The transaction coordinator has gone back in time.
  void metadata_restored(protocol::Instant at) { last_loss_at_ = metadata_restored_at_ = at; }
  /// Whether a producer that began then may have lost its state.
  bool has_loss_since(protocol::Instant time) const { return last_loss_at_ >= time; }

  /// Reports the violations in what an idle partition serves. Afterwards it is held only to what it served.
  void audit(const NamedPartition& partition, const ServedBatches& served, const Evidence& evidence);

 private:
  struct Promises {
    std::map<std::uint64_t, AcknowledgedBatch> batches;  // by serial number
    std::vector<Loss> losses;
  };

  void audit_missing(const NamedPartition& partition, const Promises& promises, std::uint64_t serial,
                     const Evidence& evidence) const;
  bool may_end_otherwise(const SeenTransaction& transaction, const Promises& promises) const;

  std::map<NamedPartition, Promises> partitions_;
  std::uint64_t serial_ = 0;
  protocol::Instant last_loss_at_;
  protocol::Instant metadata_restored_at_;
};

}  // namespace braid::broker
