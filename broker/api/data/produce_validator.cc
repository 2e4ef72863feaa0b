#include "broker/api/data/produce_validator.h"

#include <span>
#include <string>

#include "broker/api/error_map.h"
#include "broker/api/mapped.h"
#include "broker/metadata/features.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/topics/schedule_rules.h"
#include "broker/metadata/topics/topic_message.h"
#include "broker/partition/producers/scheduler_producer.h"
#include "broker/schedule/schedule_admission.h"
#include "protocol/records/recompression.h"
#include "protocol/records/record_batch.h"
#include "storage/index/record_tag.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using RecordErrorResult = protocol::ProduceResponse::BatchIndexAndErrorMessage;

bool is_from_scheduler(protocol::ByteView records) {
  return records.size() >= protocol::kBatchHeaderBytes &&
         is_scheduler_producer(protocol::RecordBatch(records).producer_id());
}

}  // namespace

bool has_transactional_header(protocol::ByteView records) {
  if (records.size() < protocol::kBatchHeaderBytes) return false;
  const protocol::RecordBatch batch(records);
  return batch.magic() == protocol::kBatchMagic && batch.transactional();
}

void ProduceValidator::validate(ProduceBatch& batch) {
  const TopicSettings& settings = *batch.topic->settings;
  validate_topic(batch);
  if (!batch.is_rejected()) validate_records(batch);
  if (!batch.is_rejected() && settings.recompression) recompress(batch);
  if (!batch.is_rejected() && settings.schedule) validate_schedule(batch);
}

/// Rejects the batch if its topic accepts no writes from this client.
void ProduceValidator::validate_topic(const ProduceBatch& batch) {
  const TopicImage& topic = *batch.topic;
  const TopicSettings& settings = *topic.settings;
  const auto reject_naming_topics = [&](ErrorCode error, const TopicMessage& message) {
    ApiError refusal = message.to_error(error);
    hide_denied_topics(refusal, context_.permissions);
    reject(batch, error, refusal.message);
  };
  if (is_internal_topic(topic.name) && !context_.may_write_internal_topics)
    return batch.reject(ErrorCode::kInvalidTopicException);
  if (settings.view) {
    return reject_naming_topics(ErrorCode::kInvalidTopicException, "Topic '" + topic.name +
                                                                       "' is a read-only view. Produce to its source " +
                                                                       mention_topic(settings.view->source) + ".");
  }
  if (is_read_only_mirror(topic))
    return reject(batch, ErrorCode::kInvalidTopicException, read_only_mirror_message(topic.name));
  if (!settings.schedule) return;
  if (has_deleted_target(*settings.schedule))
    return reject_naming_topics(ErrorCode::kInvalidTopicException, "The target of this schedule topic was deleted.");
  const std::string& target = settings.schedule->target;
  if (!context_.permissions.authorize(AclOperation::kWrite, topic_resource(target))) {
    reject_naming_topics(ErrorCode::kTopicAuthorizationFailed, "Producing to the schedule topic '" + topic.name +
                                                                   "' requires Write permission on its target " +
                                                                   mention_topic(target) + ".");
  }
}

protocol::BatchRules ProduceValidator::rules_for(const ProduceBatch& batch) const {
  constexpr std::int16_t kProduceZstdFrom = 7;
  const TopicSettings& settings = *batch.topic->settings;
  protocol::BatchRules rules = settings.rules;
  rules.now = context_.received_at;
  rules.zstd_allowed = context_.version >= kProduceZstdFrom;
  // A scheduler stamps the time of delivery on another broker. A narrow bound would reject each of its retries.
  if (is_from_scheduler(batch.records)) rules.timestamp_before_ms_max = rules.timestamp_after_ms_max = INT64_MAX;
  if (settings.schedule) {
    // A compacted target would reject a record without a key when it is due.
    const TopicImage* const target = context_.image.find(settings.schedule->target);
    rules.compacted = target != nullptr && target->settings->rules.compacted;
  }
  return rules;
}

void ProduceValidator::validate_records(ProduceBatch& batch) {
  LoopTools& tools = context_.tools;
  tools.record_errors.clear();
  if (batch.has_null_records) return reject_invalid(batch, make_error_code(protocol::BatchErrc::null_records));

  const TopicSettings& settings = *batch.topic->settings;
  protocol::BatchRules rules = rules_for(batch);
  storage::TagHashCollector tags(settings.tag_header);
  if (!settings.tag_header.empty()) rules.header_observer = &tags;
  const auto valid = validate_batch(batch.records, rules, tools.decompressor, tools.record_errors);
  if (valid.has_error()) return reject_invalid(batch, valid.error());
  if (is_from_scheduler(batch.records) &&
      !context_.permissions.authorize(AclOperation::kClusterAction, kClusterResource))
    return batch.reject(ErrorCode::kClusterAuthorizationFailed);

  batch.has_producer_id = protocol::RecordBatch(batch.records).has_producer_id();
  batch.is_transactional = has_transactional_header(batch.records);
  if (rules.header_observer != nullptr) batch.tag_hashes = tags.finish(valid->record_count);
  settle_timestamps(batch.records, *valid, rules);
  if (rules.timestamp_type == protocol::TimestampType::kLogAppendTime)
    batch.result->log_append_time_ms = context_.received_at.milliseconds;
}

void ProduceValidator::reject_invalid(ProduceBatch& batch, const boost::system::error_code& error) {
  batch.validation_error = error;
  reject(batch, to_kafka(error), error.message());
  // A malformed batch is rejected as a whole, without the errors of the records before the damage.
  const protocol::RecordErrors& errors = context_.tools.record_errors;
  if (errors.empty() || error != make_error_code(errors.decisive())) return;
  protocol::Arena& details = context_.results.error_details();
  batch.result->record_errors = mapped(details, errors.listed(), [&](const auto& record) {
    return RecordErrorResult{record.index, details.copy(to_message(record))};
  });
}

void ProduceValidator::recompress(ProduceBatch& batch) {
  const TopicSettings& settings = *batch.topic->settings;
  const protocol::RecordBatch original(batch.records);
  if (original.codec() == settings.recompression->codec) return;
  const protocol::RecompressionLimits limits{settings.rules.batch_bytes_max, settings.rules.decompressed_bytes_max};
  const auto done = protocol::recompress(original, *settings.recompression, limits, context_.tools.decompressor,
                                         context_.tools.compressor, batch.recompressed);
  if (done.has_error()) return batch.reject(ErrorCode::kMessageTooLarge);  // validation has ruled out other causes
  batch.records = batch.recompressed;
}

void ProduceValidator::validate_schedule(const ProduceBatch& batch) {
  const ScheduleSettings& schedule = *batch.topic->settings->schedule;
  const TopicImage* const target = context_.image.find(schedule.target);
  const ScheduleVerdict verdict =
      judge_scheduled_batch(protocol::RecordBatch(batch.records),
                            {schedule, target == nullptr ? nullptr : target->settings.get(), context_.received_at,
                             all_brokers_support(context_.image, FeatureLevel::kScheduleRules)});
  log_schedule_verdict(verdict, *batch.topic, context_.clock.now());
  if (verdict.refused.empty()) return;
  reject(batch, verdict.error, verdict.refused.front().message);
  // The Java producer splits a batch that is too large, and record errors would only describe the batch before that.
  if (verdict.error != ErrorCode::kInvalidRecord) return;
  protocol::Arena& details = context_.results.error_details();
  batch.result->record_errors = mapped(details, std::span(verdict.refused), [&](const auto& record) {
    return RecordErrorResult{record.index, details.copy(record.message)};
  });
}

void ProduceValidator::reject(const ProduceBatch& batch, ErrorCode error, std::string_view message) {
  batch.reject(error);
  if (!message.empty()) batch.result->error_message = context_.results.error_details().copy(message);
}

}  // namespace braid::broker
