#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "broker/cluster/testing/clients/consumer_history.h"
#include "broker/cluster/testing/clients/pipelined_producer.h"

namespace braid::broker {

inline constexpr std::chrono::milliseconds kCopierTransactionTimeout{8000};

/// One partition that is copied, exactly once, to random partitions of another topic.
struct CopyTask {
  /// The group id and the transactional id.
  std::string name() const { return "copier-" + std::to_string(source.index); }

  NamedPartition source;
  std::string target_topic;
  bool uses_transactions_v2 = true;
};

/// One start of an application like Kafka's TransactionalMessageCopier. Its process may be killed at any moment.
class TransactionalCopier {
 public:
  /// The references must outlive this object.
  TransactionalCopier(SimulatedProcess& process, const ClientContext& context, ConsumerHistory& history, CopyTask task);

  /// Copies until a fatal error, after which the application must start again.
  void run();

 private:
  // These return the fatal error, if any.
  protocol::ErrorCode init();
  protocol::ErrorCode copy_in_transaction(std::int64_t begin, std::int64_t end, bool commits);
  protocol::ErrorCode add_partition(std::int32_t index);
  protocol::ErrorCode send_offset(std::int64_t offset);
  protocol::ErrorCode end_transaction(bool commits);

  void begin_epoch(protocol::ProducerId id, std::int16_t epoch);
  std::int64_t read_from(std::int64_t offset);
  void judge(protocol::ErrorCode error) const;

  const ClientContext context_;
  ConsumerHistory& history_;
  const CopyTask task_;
  const std::string name_ = task_.name();
  // As in Java, the consumer and the producer have separate connections and metadata.
  NetworkClient consumer_client_;
  NetworkClient producer_client_;
  CoordinatorClient consumer_group_{consumer_client_, CoordinatorClient::KeyType::kGroup, name_};
  CoordinatorClient producer_group_{producer_client_, CoordinatorClient::KeyType::kGroup, name_};
  CoordinatorClient transactions_{producer_client_, CoordinatorClient::KeyType::kTransaction, name_};
  ProducerSession session_;
  std::optional<PipelinedProducer> producer_;
  std::shared_ptr<SeenTransaction> transaction_;
};

}  // namespace braid::broker
