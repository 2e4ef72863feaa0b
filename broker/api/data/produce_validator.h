#pragma once

#include <cstdint>
#include <string_view>

#include "broker/api/data/produce_batch.h"
#include "broker/api/loop_tools.h"
#include "broker/metadata/image.h"
#include "broker/partition/topic_settings.h"
#include "broker/security/acl/permissions.h"
#include "protocol/base/clock.h"
#include "protocol/records/batch_validation.h"

namespace braid::broker {

/// Validates the batches of one Produce request against their topics' settings, and rewrites what Kafka rewrites:
/// timestamps and the compression codec. It uses no partition state, so it runs on any loop or worker.
class ProduceValidator {
 public:
  /// The references must outlive the validator.
  struct Context {
    const MetadataImage& image;
    const Permissions& permissions;
    const protocol::Clock& clock;
    LoopTools& tools;
    ProduceResults& results;
    std::int16_t version = 0;
    protocol::WallTime received_at;
    bool may_write_internal_topics = false;
  };

  explicit ProduceValidator(const Context& context) : context_(context) {}

  /// The batch's topic must be known. An invalid batch is rejected, with the details in its result.
  void validate(ProduceBatch& batch);

 private:
  void validate_topic(const ProduceBatch& batch);
  protocol::BatchRules rules_for(const ProduceBatch& batch) const;
  void validate_records(ProduceBatch& batch);
  void reject_invalid(ProduceBatch& batch, const boost::system::error_code& error);
  void recompress(ProduceBatch& batch);
  void validate_schedule(const ProduceBatch& batch);
  void reject(const ProduceBatch& batch, protocol::ErrorCode error, std::string_view message);

  const Context context_;
};

/// Whether the bytes begin with the header of a transactional batch. They need not have been validated.
bool has_transactional_header(protocol::ByteView records);

}  // namespace braid::broker
