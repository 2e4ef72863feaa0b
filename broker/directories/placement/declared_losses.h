#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "broker/config/config.h"
#include "broker/metadata/image.h"
#include "storage/layout/directory_record.h"

namespace braid::broker {

/// What the operator has given up in log.dirs.lost and log.partitions.lost.
struct DeclaredLosses {
  std::set<storage::DirectoryId> directories = {};
  std::set<std::string> partitions = {};  // as TOPIC-INDEX

  /// Warns about ids that `record`, which is the metadata directory's, does not have.
  static DeclaredLosses read(const Config& config, const std::optional<storage::DirectoryRecord>& record);
  bool has_partition(const TopicImage& topic, std::int32_t index) const;
};

}  // namespace braid::broker
