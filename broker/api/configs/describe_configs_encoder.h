#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "broker/api/configs/config_lines.h"
#include "broker/api/request.h"
#include "protocol/messages/32_describe_configs.h"

namespace braid::broker {

/// Encodes a DescribeConfigs response result by result. With documentation, the response for 100,000 topics has
/// hundreds of megabytes, nearly all of them the same defaults. These are encoded once and sent from shared memory,
/// the way a Fetch response sends record batches.
class DescribeConfigsEncoder {
 public:
  using ResourceResult = protocol::DescribeConfigsResponse::DescribeConfigsResult;

  /// One encoded configuration entry. Its bytes live as long as the response.
  struct Entry {
    std::string name;
    protocol::ByteView bytes;
  };

  /// The request must outlive this object.
  DescribeConfigsEncoder(const ReplyHead& head, const protocol::DescribeConfigsRequest& request);

  /// Encodes entries that any number of results can use.
  std::vector<Entry> encode_entries(const std::vector<ConfigLine>& lines);
  /// Appends the result for the request's next resource. `entries` take the place of `result.configs`, which is empty.
  void add(const ResourceResult& result, std::span<const Entry* const> entries);
  /// Whether the response exceeds response_bytes_max() or the largest frame. It must then be abandoned.
  bool too_large() const;
  Reply finish() &&;

 private:
  protocol::Bytes encode_result(const ResourceResult& result) const;
  protocol::Bytes encode_entry(const ConfigLine& line) const;
  void append_count(std::size_t count);
  void append_zeros(std::size_t count) { reply_.frame.resize(reply_.frame.size() + count); }

  const ReplyHead head_;
  const protocol::DescribeConfigsRequest& request_;
  const bool flexible_;
  const std::size_t small_count_bytes_;  // the length prefix of an array with 0 or 1 elements
  const std::size_t no_tags_bytes_;      // the end of a structure
  Reply reply_;
  std::size_t entry_memory_bytes_ = 0;
  std::size_t hole_bytes_ = 0;
};

}  // namespace braid::broker
