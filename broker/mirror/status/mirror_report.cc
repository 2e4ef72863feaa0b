#include "broker/mirror/status/mirror_report.h"

#include <algorithm>
#include <deque>

#include "broker/mirror/status/causes.h"
#include "protocol/base/errc.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"
#include "protocol/messages/mirror_request.h"
#include "protocol/messages/mirror_response.h"

namespace braid::broker {

std::string_view MirrorTopicReport::state() const {
  if (phase == MirrorPhase::kPromoted) return "promoted";
  if (phase == MirrorPhase::kPromoting) return "promoting";
  if (!error.empty() && !is_transient(error)) return "stopped";
  return partition_count == 0 ? "starting" : "mirroring";
}

std::optional<std::int64_t> MirrorTopicReport::reported_lag() const {
  std::int64_t sum = 0;
  for (const auto& [index, partition] : partitions) {
    if (partition.source_end < 0 || partition.end < 0) return std::nullopt;
    sum += std::clamp<std::int64_t>(partition.source_end - partition.end, 0, INT64_MAX - sum);
  }
  return sum;
}

std::optional<std::int64_t> MirrorTopicReport::lag() const {
  return partition_count > 0 && std::ssize(partitions) == partition_count ? reported_lag() : std::nullopt;
}

std::int64_t MirrorTopicReport::age_ms() const {
  std::int64_t oldest = partitions.empty() ? kNeverMs : 0;
  for (const auto& [index, partition] : partitions) oldest = std::max(oldest, partition.age_ms);
  return oldest;
}

std::int64_t MirrorTopicReport::open_transactions() const {
  std::int64_t sum = 0;
  for (const auto& [index, partition] : partitions) sum += partition.open_transactions;
  return sum;
}

void MirrorReport::merge(const MirrorReport& other) {
  keep_worse(error, other.error);
  refresh_age_ms = std::max(refresh_age_ms, other.refresh_age_ms);
  notices.merge(other.notices);
  transactions_attempt_age_ms = std::max(transactions_attempt_age_ms, other.transactions_attempt_age_ms);
  groups.merge(other.groups);
  topic_refresh_age_ms = std::max(topic_refresh_age_ms, other.topic_refresh_age_ms);
  topic_refresh_progress += std::min(other.topic_refresh_progress, INT64_MAX - topic_refresh_progress);
  for (const auto& [name, theirs] : other.topics) {
    const auto [place, is_new] = topics.try_emplace(name, theirs);
    if (is_new) continue;
    MirrorTopicReport& ours = place->second;
    ours.phase = std::min(ours.phase, theirs.phase);
    ours.is_sealed = ours.is_sealed && theirs.is_sealed;
    ours.partition_count = std::max(ours.partition_count, theirs.partition_count);
    keep_worse(ours.error, theirs.error);
    ours.uncopied_offsets = std::max(ours.uncopied_offsets, theirs.uncopied_offsets);
    ours.source_grows = ours.source_grows || theirs.source_grows;
    for (const auto& [index, partition] : theirs.partitions) {
      MirrorPartitionReport& kept = ours.partitions.try_emplace(index, partition).first->second;
      if (partition.leader_epoch > kept.leader_epoch) kept = partition;
    }
  }
}

protocol::Bytes encode_mirror_request(const MirrorRequest& request) {
  std::vector<std::string_view> names;
  protocol::MirrorRequestData data{static_cast<std::int8_t>(request.action), request.refresh, std::nullopt};
  data.check_timeout_ms = request.check_timeout_ms;
  if (request.topics) {
    names.assign(request.topics->begin(), request.topics->end());
    data.topics = names;
  }
  data.producer_ids = request.producer_ids;
  return protocol::encode_to_bytes(data, 0);
}

protocol::Result<MirrorRequest> decode_mirror_request(protocol::ByteView body) {
  protocol::Reader in(body);
  protocol::Arena arena;
  protocol::MirrorRequestData data;
  TRY_DO(protocol::decode(in, 0, arena, data));
  if (data.action < 0 || data.action > static_cast<std::int8_t>(MirrorRequest::Action::kAbortCopies))
    return make_error_code(protocol::Errc::malformed);
  MirrorRequest request{static_cast<MirrorRequest::Action>(data.action), data.refresh};
  if (data.topics) request.topics.emplace(data.topics->begin(), data.topics->end());
  request.producer_ids.assign(data.producer_ids.begin(), data.producer_ids.end());
  request.check_timeout_ms = data.check_timeout_ms;
  return request;
}

protocol::Bytes encode_mirror_response(const MirrorResponse& response) {
  using Data = protocol::MirrorResponseData;
  const MirrorReport& report = response.report;
  std::deque<std::vector<Data::Partition>> partitions;
  std::vector<Data::Topic> topics;
  topics.reserve(report.topics.size());
  for (const auto& [name, topic] : report.topics) {
    auto& listed = partitions.emplace_back();
    for (const auto& [index, each] : topic.partitions)
      listed.push_back({index, each.leader_epoch, each.end, each.source_end, each.age_ms, each.open_transactions});
    topics.push_back({name, static_cast<std::int8_t>(topic.phase), topic.is_sealed, topic.partition_count,
                      topic.error.cause, topic.error.message, listed});
    topics.back().uncopied_offsets = topic.uncopied_offsets;
    topics.back().source_grows = topic.source_grows;
  }
  std::deque<std::vector<Data::Notice>> notices;
  std::vector<Data::NoticeKind> kinds;
  for (const auto& [kind, known] : report.notices.by_kind()) {
    auto& listed = notices.emplace_back();
    for (const auto& [item, message] : known.messages) listed.push_back({item, message});
    kinds.push_back({kind, known.omitted, listed});
  }
  Data data{response.error_code,  response.error_message, report.error.cause,
            report.error.message, report.refresh_age_ms,  topics};
  data.notice_kinds = kinds;
  std::vector<Data::Finding> findings;
  if (response.findings)
    for (const Finding& each : *response.findings)
      findings.push_back({each.kind, each.status, each.item, each.message, each.needs_action, each.fix.program,
                          each.fix.arguments, each.count});
  data.has_findings = response.findings.has_value();
  data.findings = findings;
  data.transactions_attempt_age_ms = report.transactions_attempt_age_ms;
  std::vector<Data::Group> groups;
  groups.reserve(report.groups.listed.size());
  for (const MirrorGroupReport& each : report.groups.listed)
    groups.push_back({each.id, each.type, each.offset_count, each.has_moved, each.error.cause, each.error.message});
  data.groups = groups;
  data.group_counts = report.groups.counts;
  data.group_progress = report.groups.progress;
  data.group_refresh_age_ms = report.groups.refresh_age_ms;
  data.group_notice = report.groups.notice;
  data.topic_refresh_age_ms = report.topic_refresh_age_ms;
  data.topic_refresh_progress = report.topic_refresh_progress;
  return protocol::encode_to_bytes(data, 0);
}

protocol::Result<MirrorResponse> decode_mirror_response(protocol::ByteView body) {
  protocol::Reader in(body);
  protocol::Arena arena;
  protocol::MirrorResponseData data;
  TRY_DO(protocol::decode(in, 0, arena, data));
  MirrorResponse response{data.error_code,
                          std::string(data.error_message),
                          {{std::string(data.cause), std::string(data.message)}, data.refresh_age_ms}};
  for (const auto& listed : data.topics) {
    if (listed.phase < 0 || listed.phase > static_cast<std::int8_t>(MirrorPhase::kPromoted))
      return make_error_code(protocol::Errc::malformed);
    MirrorTopicReport& topic = response.report.topics[std::string(listed.name)];
    topic = {static_cast<MirrorPhase>(listed.phase),
             listed.is_sealed,
             listed.partition_count,
             {std::string(listed.cause), std::string(listed.message)}};
    topic.uncopied_offsets = listed.uncopied_offsets;
    topic.source_grows = listed.source_grows;
    for (const auto& each : listed.partitions)
      topic.partitions[each.index] = {each.leader_epoch, each.end, each.source_end, each.age_ms,
                                      each.open_transactions};
  }
  if (data.has_findings) response.findings.emplace();
  for (const auto& each : data.findings) {
    if (!response.findings) return make_error_code(protocol::Errc::malformed);
    response.findings->push_back({std::string(each.kind),
                                  std::string(each.status),
                                  std::string(each.item),
                                  std::string(each.message),
                                  each.needs_action,
                                  {std::string(each.program), std::string(each.arguments)},
                                  each.count});
  }
  for (const auto& listed : data.notice_kinds) {
    for (const auto& each : listed.notices) response.report.notices.add(listed.kind, each.item, each.message);
    response.report.notices.add_omitted(listed.kind, listed.omitted);
  }
  response.report.transactions_attempt_age_ms = data.transactions_attempt_age_ms;
  response.report.topic_refresh_age_ms = data.topic_refresh_age_ms;
  response.report.topic_refresh_progress = std::max<std::int64_t>(data.topic_refresh_progress, 0);
  MirrorGroupsReport& groups = response.report.groups;
  for (const auto& each : data.groups)
    groups.listed.push_back({std::string(each.id), std::string(each.type), each.offset_count, each.has_moved,
                             MirrorError{std::string(each.cause), std::string(each.message)}});
  std::copy_n(data.group_counts.begin(), std::min(data.group_counts.size(), groups.counts.size()),
              groups.counts.begin());
  groups.progress = data.group_progress;
  groups.refresh_age_ms = data.group_refresh_age_ms;
  groups.notice = data.group_notice;
  return response;
}

std::string uncopied_offsets_text(const MirrorTopicReport& topic) {
  return "The source has " + std::to_string(topic.uncopied_offsets) + " offset(s) beyond the promoted copy" +
         (topic.source_grows ? ", and is still being written. Point its producers at Braid" : "");
}

boost::json::object mirror_topic_json(const std::string& name, const MirrorTopicReport& topic) {
  const bool is_mirrored = topic.phase != MirrorPhase::kPromoted;
  boost::json::object row;
  row["topic"] = name;
  row["state"] = topic.state();
  row["partitions"] = topic.partition_count;
  row["lag"] = nullptr;
  row["last_fetch_ms"] = nullptr;
  if (const auto lag = topic.lag(); lag && is_mirrored) row["lag"] = *lag;
  if (topic.age_ms() != kNeverMs && is_mirrored) row["last_fetch_ms"] = topic.age_ms();
  row["open_transactions"] = topic.open_transactions();
  row["error"] = mirror_error_json(topic.error);
  if (topic.uncopied_offsets >= 0) {
    row["uncopied_offsets"] = topic.uncopied_offsets;
    row["source_grows"] = topic.source_grows;
  }
  return row;
}

boost::json::value mirror_error_json(const MirrorError& error) {
  if (error.empty()) return nullptr;
  return boost::json::object{{"cause", error.cause}, {"message", error.message}};
}

}  // namespace braid::broker
