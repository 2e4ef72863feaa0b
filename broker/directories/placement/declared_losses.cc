#include "broker/directories/placement/declared_losses.h"

#include <algorithm>

#include "broker/logging/log.h"

namespace braid::broker {

DeclaredLosses DeclaredLosses::read(const Config& config, const std::optional<storage::DirectoryRecord>& record) {
  DeclaredLosses losses;
  for (const auto& name : config.list("log.partitions.lost")) losses.partitions.emplace(name);
  if (!losses.partitions.empty())
    log(LogLevel::kWarning, "storage",
        "log.partitions.lost is set; it affects only partitions that their directory lacks, and should be removed once "
        "they are online");
  if (!record) return losses;
  const auto listed = config.list("log.dirs.lost");
  for (const auto& [id, path] : record->paths)
    if (id != record->self && std::ranges::count(listed, protocol::to_text(id)) > 0) losses.directories.insert(id);
  if (losses.directories.size() < listed.size())
    log(LogLevel::kWarning, "storage", "log.dirs.lost lists an id that no secondary directory has; it is ignored");
  return losses;
}

bool DeclaredLosses::has_partition(const TopicImage& topic, std::int32_t index) const {
  return partitions.contains(topic.name + "-" + std::to_string(index));
}

}  // namespace braid::broker
