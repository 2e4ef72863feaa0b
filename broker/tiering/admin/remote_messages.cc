#include "broker/tiering/admin/remote_messages.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <deque>
#include <string_view>
#include <utility>

#include "broker/tiering/admin/limits.h"
#include "protocol/base/errc.h"
#include "protocol/base/utf8.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"
#include "protocol/messages/remote_request.h"
#include "protocol/messages/remote_response.h"

namespace braid::broker {
namespace {

/// `omitted` keeps the line that counts the others.
std::vector<std::string_view> bounded_report_lines(const std::vector<std::string>& lines, std::string& omitted) {
  const std::size_t count = std::min(lines.size(), kRemoteReportLinesMax);
  std::vector<std::string_view> shown;
  shown.reserve(count + 1);
  for (std::size_t index = 0; index < count; ++index)
    shown.push_back(std::string_view(lines[index]).substr(0, INT16_MAX));
  if (count < lines.size()) {
    omitted = std::to_string(lines.size() - count) + " more are not shown";
    shown.emplace_back(omitted);
  }
  return shown;
}

}  // namespace

boost::json::array& RemoteReport::table(const char* name) {
  boost::json::value& rows = tables[name];
  return rows.is_array() ? rows.get_array() : rows.emplace_array();
}

protocol::Bytes encode_remote_request(const RemoteRequest& request) {
  const std::vector<std::string_view> topics(request.topics.begin(), request.topics.end());
  std::vector<protocol::RemoteRequestData::OwnValue> configs;
  configs.reserve(request.configs.size());
  for (const auto& [key, value] : request.configs) configs.push_back({key, value});
  const protocol::RemoteRequestData data{request.job,
                                         static_cast<std::int8_t>(request.action),
                                         request.source,
                                         topics,
                                         request.is_dry_run,
                                         request.replication_factor,
                                         configs,
                                         request.retry_ms,
                                         static_cast<std::int8_t>(request.discard),
                                         request.skips_lost,
                                         request.takes_newest_offsets,
                                         request.stays_unfinished};
  return protocol::encode_to_bytes(data, 0);
}

protocol::Result<RemoteRequest> decode_remote_request(protocol::ByteView body) {
  protocol::Reader in(body);
  protocol::Arena arena;
  protocol::RemoteRequestData data;
  TRY_DO(protocol::decode(in, 0, arena, data));
  if (data.action < 0 || data.action > static_cast<std::int8_t>(RemoteRequest::Action::kAbandon) || data.discard < 0 ||
      data.discard > static_cast<std::int8_t>(RemoteRequest::Discard::kAll))
    return make_error_code(protocol::Errc::malformed);
  RemoteRequest request{.action = static_cast<RemoteRequest::Action>(data.action),
                        .source = std::string(data.source),
                        .is_dry_run = data.is_dry_run,
                        .replication_factor = data.replication_factor,
                        .retry_ms = std::clamp<std::int64_t>(data.retry_ms, 0, kRemoteJobRetryMsMax),
                        .job = data.job,
                        .discard = static_cast<RemoteRequest::Discard>(data.discard),
                        .skips_lost = data.skips_lost,
                        .takes_newest_offsets = data.takes_newest_offsets,
                        .stays_unfinished = data.stays_unfinished};
  request.topics.assign(data.topics.begin(), data.topics.end());
  for (const auto& each : data.configs) request.configs.emplace(each.key, each.value);
  return request;
}

protocol::Bytes encode_remote_response(const RemoteResponse& response) {
  using Data = protocol::RemoteResponseData;
  const RemoteReport& report = response.report;
  std::deque<std::vector<Data::Commit>> commits;
  std::vector<Data::Group> groups;
  groups.reserve(report.groups.size());
  for (const RestoredGroup& group : report.groups) {
    auto& own = commits.emplace_back();
    for (const RestoredOffset& each : group.offsets)
      own.push_back({each.topic, each.partition, each.offset, each.saved_offset, each.metadata});
    groups.push_back({group.id, own, group.is_share});
  }
  const std::string tables = protocol::to_valid_utf8(boost::json::serialize(report.tables), SIZE_MAX);
  std::string omitted_warnings;
  std::string omitted_problems;
  const std::vector<std::string_view> warnings = bounded_report_lines(report.warnings, omitted_warnings);
  const std::vector<std::string_view> problems = bounded_report_lines(report.problems, omitted_problems);
  const Data data{response.error_code,
                  std::string_view(response.error_message).substr(0, INT16_MAX),
                  response.is_done,
                  response.stage,
                  response.partitions,
                  response.partitions_done,
                  response.bytes,
                  response.bytes_done,
                  protocol::as_bytes(tables),
                  warnings,
                  problems,
                  groups};
  return protocol::encode_to_bytes(data, 0);
}

protocol::Result<RemoteResponse> decode_remote_response(protocol::ByteView body) {
  constexpr std::size_t kDecodedBytesPerByte = 16;
  protocol::Reader in(body);
  protocol::Arena arena(kDecodedBytesPerByte * body.size() + 4096);
  protocol::RemoteResponseData data;
  TRY_DO(protocol::decode(in, 0, arena, data));
  boost::system::error_code error;
  boost::json::value tables = boost::json::parse(protocol::as_text(data.tables), error);
  if (error || !tables.is_object()) return make_error_code(protocol::Errc::malformed);
  RemoteResponse response{data.error_code,      std::string(data.error_message),
                          data.is_done,         data.partitions,
                          data.partitions_done, data.batch_bytes,
                          data.batch_bytes_done};
  response.stage = data.stage;
  RemoteReport& report = response.report;
  report.tables = std::move(tables.get_object());
  report.warnings.assign(data.warnings.begin(), data.warnings.end());
  report.problems.assign(data.problems.begin(), data.problems.end());
  for (const auto& group : data.groups) {
    report.groups.push_back({.id = std::string(group.id), .is_share = group.is_share});
    for (const auto& each : group.offsets)
      report.groups.back().offsets.push_back(
          {std::string(each.topic), each.partition, each.offset, each.saved_offset, std::string(each.metadata)});
  }
  return response;
}

}  // namespace braid::broker
