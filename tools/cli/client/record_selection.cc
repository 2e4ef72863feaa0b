#include "tools/cli/client/record_selection.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/client/limits.h"
#include "broker/client/topics.h"
#include "broker/config/value.h"
#include "broker/indexing/seek_messages.h"
#include "broker/transport/request_frame.h"

namespace braid::broker {
namespace {

std::string selection_setting(const client::TopicConfigs& configs, const std::string& key) {
  const auto found = configs.find(key);
  return found == configs.end() ? "" : found->second.value.value_or("");
}

}  // namespace

RecordSelection::RecordSelection(ClientSession& session, std::string topic, const RecordConditions& conditions)
    : session_(session), topic_(std::move(topic)), key_(conditions.key), tags_{"", conditions.tags} {}

Outcome<> RecordSelection::load() {
  std::string stored = topic_;
  auto configs = client::describe_topic_configs(session_.cluster, stored, session_.deadline());
  if (configs.has_value() && !selection_setting(*configs, "view.source").empty()) {
    stored = selection_setting(*configs, "view.source");
    configs = client::describe_topic_configs(session_.cluster, stored, session_.deadline());
  }
  const bool has_tags = !tags_.tags.empty();
  if (configs.has_error() && has_tags) return Failure{"--tag needs the topic's tag.header: " + configs.error().message};
  if (configs.has_error()) {
    note_scan(configs.error().message);
    return {};
  }
  // Only Braid has this key. Other brokers would log a private request as an error.
  can_seek_ = configs->contains("tag.header");
  tags_.header = selection_setting(*configs, "tag.header");
  if (has_tags && !can_seek_) return Failure{"only the topics of a Braid broker have tags"};
  if (has_tags && tags_.header.empty())
    return Failure{fmt::format(
        "topic {0} has no tags; name their header with `braid topic alter {0} --config tag.header=NAME`", stored)};
  if (!can_seek_) {
    note_scan("the broker has no key index");
  } else if (!has_tags && !parse_boolean(selection_setting(*configs, "index.enable")).value_or(false)) {
    note_scan(fmt::format("it has no key index; `braid topic alter {} --config index.enable=true` adds one", stored));
  }
  return {};
}

bool RecordSelection::matches(const protocol::Record& record) const {
  if (key_ && (!record.key || protocol::as_text(*record.key) != *key_)) return false;
  return tags_.tags.empty() || tags_.matches(record);
}

std::int64_t RecordSelection::seek(std::int32_t leader, std::int32_t partition, std::int64_t position) {
  std::int64_t first = INT64_MAX;
  for (std::size_t i = 0; can_seek_ && first > position && i < std::max<std::size_t>(tags_.tags.size(), 1); ++i) {
    const Outcome<std::int64_t> found =
        request_seek(leader, partition, position, tags_.tags.empty() ? std::nullopt : std::optional(tags_.tags[i]));
    can_seek_ = found.has_value();
    if (can_seek_) {
      first = std::min(first, *found);
    } else if (client::interrupt_signal() == 0) {
      note_scan(fmt::format("broker {} cannot search it: {}", leader, found.error().message));
    }
  }
  return can_seek_ ? first : position;
}

Outcome<std::int64_t> RecordSelection::request_seek(std::int32_t leader, std::int32_t partition, std::int64_t position,
                                                    const std::optional<std::string>& tag) {
  constexpr std::size_t kCorrelationIdBytes = 4;
  const client::Deadline deadline = session_.deadline().within(client::kRequestSecondsMax);
  TRY(client::Connection* const connection, session_.cluster.broker(leader, deadline));
  const protocol::Bytes body = encode_seek_request({topic_, partition, position, key_, tag});
  TRY(const auto frame, connection->exchange({frame_request(kSeekRecordApiKey, 0, body), {}}, deadline));
  const auto response = decode_seek_response(frame.subspan(kCorrelationIdBytes));
  if (response.has_error()) return Failure{"malformed SeekRecord response"};
  TRY_DO(client::require_no_error("seek", response->error));
  if (response->has_scanned) note_scan("no index covers some of its records");
  return response->offset;
}

void RecordSelection::note_scan(const std::string& cause) {
  if (!std::exchange(has_noted_scan_, true)) session_.note(fmt::format("scanning {}, because {}", topic_, cause));
}

}  // namespace braid::broker
