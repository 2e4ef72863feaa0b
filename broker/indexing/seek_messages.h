#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/messages/error_code.h"

/// SeekRecord tells a client where to fetch next if it wants only the records with a key or a tag.
/// docs/internals/formats/seek_record.md describes the bodies.
namespace braid::broker {

/// The private, unadvertised API. Its requests have a version 1 header.
inline constexpr std::int16_t kSeekRecordApiKey = 10'008;

struct SeekRequest {
  std::string topic = {};
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::optional<std::string> key = {};
  std::optional<std::string> tag = {};
};

struct SeekResponse {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::int64_t offset = -1;  // no record from the requested offset up to this one matches
  bool has_scanned = false;  // no index covered the offsets, although there were enough for one to pay off
};

protocol::Bytes encode_seek_request(const SeekRequest& request);
/// A negative partition or offset is malformed.
protocol::Result<SeekRequest> decode_seek_request(protocol::ByteView body);
protocol::Bytes encode_seek_response(const SeekResponse& response);
protocol::Result<SeekResponse> decode_seek_response(protocol::ByteView body);

}  // namespace braid::broker
