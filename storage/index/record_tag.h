#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/records/header_observer.h"
#include "protocol/records/record_iterator.h"
#include "storage/index/limits.h"

namespace braid::storage {

/// The hash that stands for a control batch, which every view receives. It is outside the range of tag hashes.
inline constexpr std::int64_t kControlTagHash = std::int64_t{1} << 32;

/// The value of the record's last header with this name. Empty if there is none, or if it exceeds kTagBytesMax.
std::string_view tag_of(const protocol::Record& record, std::string_view header);

/// Selects records by their tag.
struct TagFilter {
  std::string header;
  std::vector<std::string> tags;

  bool matches(const protocol::Record& record) const;
  /// Sorted, without duplicates.
  std::vector<std::int64_t> hashes() const;
};

/// Computes the tag hashes of one batch during its validation.
class TagHashCollector final : public protocol::HeaderObserver {
 public:
  explicit TagHashCollector(std::string_view header) : HeaderObserver(header, kTagBytesMax) {}

  /// One hash per record, or none if no record has the header.
  std::vector<std::int64_t> finish(std::int32_t record_count);

 private:
  void found(std::int32_t index, std::string_view value) override;

  std::vector<std::int64_t> hashes_;
};

}  // namespace braid::storage
