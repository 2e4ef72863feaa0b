#include "broker/partition/partition_errc.h"

#include <string>

namespace braid::broker {
namespace {

class PartitionErrcCategory final : public boost::system::error_category {
 public:
  const char* name() const noexcept override { return "partition"; }
  std::string message(int code) const override {
    switch (static_cast<PartitionErrc>(code)) {
      case PartitionErrc::out_of_order_sequence:
        return "the batch's sequence does not follow the producer's last one";
      case PartitionErrc::old_producer_epoch:
        return "the producer has a newer epoch";
      case PartitionErrc::invalid_transaction_state:
        return "the batch is not part of the producer's ongoing transaction";
      case PartitionErrc::old_coordinator_epoch:
        return "the producer has a newer transaction coordinator";
      case PartitionErrc::fenced_leader_epoch:
        return "the client's leader epoch is older than the partition's";
      case PartitionErrc::not_leader:
        return "this broker is not the partition's writable leader";
      case PartitionErrc::not_enough_replicas:
        return "the partition has too few in-sync replicas";
      case PartitionErrc::not_enough_replicas_after_append:
        return "the records were appended, but the partition has too few in-sync replicas";
      case PartitionErrc::commit_timed_out:
        return "the records were not committed in time";
      case PartitionErrc::unknown_leader_epoch:
        return "the client's leader epoch is newer than the partition's";
      case PartitionErrc::remote_pending:
        return "the object store has not delivered the records yet";
      case PartitionErrc::remote_missing:
        return "the records are missing from the object store";
      case PartitionErrc::remote_damaged:
        return "the records in the object store are damaged";
    }
    return "unknown";
  }
};

}  // namespace

const boost::system::error_category& partition_errc_category() {
  static const PartitionErrcCategory category;
  return category;
}

}  // namespace braid::broker
