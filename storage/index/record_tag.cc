#include "storage/index/record_tag.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "storage/consumequeue/tag_hash.h"

namespace braid::storage {

std::string_view tag_of(const protocol::Record& record, std::string_view header) {
  std::string_view tag;
  protocol::RecordHeaders headers = record.headers;
  while (const auto next = headers.next()) {
    if (protocol::as_text(next->key) == header) tag = protocol::as_text(next->value.value_or(protocol::ByteView()));
  }
  return tag.size() <= kTagBytesMax ? tag : std::string_view();
}

bool TagFilter::matches(const protocol::Record& record) const {
  const std::string_view tag = tag_of(record, header);
  return !tag.empty() && std::ranges::find(tags, tag) != tags.end();
}

std::vector<std::int64_t> TagFilter::hashes() const {
  std::set<std::int64_t> distinct;
  for (const std::string& tag : tags) distinct.insert(tag_hash(tag));
  return {distinct.begin(), distinct.end()};
}

std::vector<std::int64_t> TagHashCollector::finish(std::int32_t record_count) {
  if (!hashes_.empty()) hashes_.resize(static_cast<std::size_t>(record_count));
  return std::move(hashes_);
}

void TagHashCollector::found(std::int32_t index, std::string_view value) {
  hashes_.resize(static_cast<std::size_t>(index));
  hashes_.push_back(tag_hash(value));
}

}  // namespace braid::storage
