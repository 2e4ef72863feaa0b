#include "broker/api/configs/describe_configs_encoder.h"

#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

namespace braid::broker {
namespace {

using protocol::Bytes;
using protocol::ByteView;
using protocol::DescribeConfigsResponse;

constexpr std::size_t kThrottleTimeBytes = 4;

Bytes without_ends(ByteView bytes, std::size_t front_bytes, std::size_t back_bytes) {
  const ByteView middle = bytes.subspan(front_bytes, bytes.size() - front_bytes - back_bytes);
  return {middle.begin(), middle.end()};
}

}  // namespace

// The generated codec encodes every field. This class only joins the pieces:
//   response = throttle_time count result* tags
//   result   = error_and_resource count entry* tags
DescribeConfigsEncoder::DescribeConfigsEncoder(const ReplyHead& head, const protocol::DescribeConfigsRequest& request)
    : head_(head),
      request_(request),
      flexible_(head.api->response_header_version(head.version) == 1),
      small_count_bytes_(flexible_ ? 1 : 4),
      no_tags_bytes_(flexible_ ? 1 : 0) {
  append_zeros(reply_header_bytes(head_) + kThrottleTimeBytes);
  append_count(request.resources.size());
}

std::vector<DescribeConfigsEncoder::Entry> DescribeConfigsEncoder::encode_entries(
    const std::vector<ConfigLine>& lines) {
  if (lines.empty()) return {};
  Bytes all;
  std::vector<std::size_t> bounds = {0};
  for (const ConfigLine& line : lines) {
    const Bytes entry = encode_entry(line);
    all.insert(all.end(), entry.begin(), entry.end());
    bounds.push_back(all.size());
  }
  const ByteView kept = reply_.memory.emplace_back(all.begin(), all.end());
  entry_memory_bytes_ += kept.size();
  std::vector<Entry> entries;
  entries.reserve(lines.size());
  for (std::size_t i = 0; i < lines.size(); ++i)
    entries.push_back({lines[i].name, kept.subspan(bounds[i], bounds[i + 1] - bounds[i])});
  return entries;
}

void DescribeConfigsEncoder::add(const ResourceResult& result, std::span<const Entry* const> entries) {
  const Bytes start = without_ends(encode_result(result), 0, small_count_bytes_ + no_tags_bytes_);
  reply_.frame.insert(reply_.frame.end(), start.begin(), start.end());
  append_count(entries.size());
  for (std::size_t i = 0; i < entries.size();) {
    ByteView run = entries[i]->bytes;
    for (++i; i < entries.size() && entries[i]->bytes.data() == run.data() + run.size(); ++i)
      run = ByteView(run.data(), run.size() + entries[i]->bytes.size());
    reply_.holes.push_back({reply_.frame.size(), run});
    hole_bytes_ += run.size();
  }
  append_zeros(no_tags_bytes_);
  tally_errors(result, reply_.errors);
}

bool DescribeConfigsEncoder::too_large() const {
  constexpr std::size_t kFrameBytesMax = std::numeric_limits<std::int32_t>::max();
  const std::size_t memory_bytes =
      reply_.frame.size() + reply_.holes.size() * sizeof(protocol::Hole) + entry_memory_bytes_;
  return memory_bytes > response_bytes_max() || reply_.frame.size() + hole_bytes_ > kFrameBytesMax;
}

Reply DescribeConfigsEncoder::finish() && {
  append_zeros(no_tags_bytes_);
  protocol::Writer out(reply_.frame);
  write_reply_header(head_, reply_.frame.size() + hole_bytes_ - protocol::kFramePrefixBytes, out);
  return std::move(reply_);
}

Bytes DescribeConfigsEncoder::encode_result(const ResourceResult& result) const {
  DescribeConfigsResponse response;
  response.results = {&result, 1};
  return without_ends(protocol::encode_to_bytes(response, head_.version), kThrottleTimeBytes + small_count_bytes_,
                      no_tags_bytes_);
}

Bytes DescribeConfigsEncoder::encode_entry(const ConfigLine& line) const {
  std::optional<std::string> documentation;
  if (request_.include_documentation) documentation = documentation_of(*line.key);
  std::vector<DescribeConfigsResponse::DescribeConfigsSynonym> synonyms;
  if (request_.include_synonyms) {
    for (const ConfigSynonym& each : line.synonyms)
      synonyms.push_back({each.name, each.value, static_cast<std::int8_t>(each.source)});
  }
  DescribeConfigsResponse::DescribeConfigsResourceResult entry;
  entry.name = line.name;
  entry.value = line.value;
  entry.read_only = line.read_only;
  entry.config_source = static_cast<std::int8_t>(line.source);
  entry.is_sensitive = line.key->sensitive;
  entry.synonyms = synonyms;
  entry.config_type = type_number(line.key->type);
  entry.documentation = documentation;

  ResourceResult result;
  const std::size_t entry_at = encode_result(result).size() - no_tags_bytes_;
  result.configs = {&entry, 1};
  return without_ends(encode_result(result), entry_at, no_tags_bytes_);
}

void DescribeConfigsEncoder::append_count(std::size_t count) {
  constexpr std::size_t kCountBytesMax = 5;
  const std::size_t at = reply_.frame.size();
  append_zeros(kCountBytesMax);
  protocol::Writer out(protocol::MutableBytes(reply_.frame).subspan(at));
  if (flexible_) {
    out.unsigned_varint(static_cast<std::uint32_t>(count) + 1);
  } else {
    out.i32(static_cast<std::int32_t>(count));
  }
  reply_.frame.resize(at + out.position());
}

}  // namespace braid::broker
