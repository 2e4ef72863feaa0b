#include "broker/tiering/service/offset_checkpoints.h"

#include <algorithm>
#include "broker/tiering/service/limits.h"

namespace braid::broker {

void OffsetCheckpoints::add(CatalogSection section) {
  std::deque<Waiting>& queue = waiting_[section.section];
  if (!queue.empty() && queue.back().section.content == section.content) return;
  // The oldest stay, or steady commits could replace each one before it is due.
  if (queue.size() == kWaitingCheckpointsMax) queue.pop_back();
  section.is_checkpoint = true;
  auto ends = section.is_empty ? std::make_shared<std::vector<LogEnd>>() : nullptr;
  queue.push_back({std::move(section), std::move(ends)});
}

bool OffsetCheckpoints::needs_log_ends() const {
  return std::ranges::any_of(
      waiting_, [](const auto& each) { return !each.second.empty() && each.second.back().ends == nullptr; });
}

void OffsetCheckpoints::set_log_ends(std::vector<LogEnd> ends) {
  const auto shared = std::make_shared<std::vector<LogEnd>>(std::move(ends));
  for (auto& entry : waiting_) {
    for (Waiting& each : entry.second)
      if (each.ends == nullptr) each.ends = shared;
  }
}

void OffsetCheckpoints::erase_if(const std::function<bool(const CatalogSection&)>& is_obsolete) {
  for (auto& entry : waiting_)
    std::erase_if(entry.second, [&](const Waiting& each) { return is_obsolete(each.section); });
  std::erase_if(due_, [&](const auto& each) { return is_obsolete(each.second); });
}

std::vector<CatalogSection> OffsetCheckpoints::take_due(const std::function<bool(const LogEnd&)>& is_uploaded) {
  const auto is_due = [&](const Waiting& each) {
    if (each.ends == nullptr) return false;
    while (!each.ends->empty() && is_uploaded(each.ends->back())) each.ends->pop_back();
    return each.ends->empty();
  };
  for (auto& [section, queue] : waiting_) {
    const auto newest = std::find_if(queue.rbegin(), queue.rend(), is_due);
    if (newest == queue.rend()) continue;
    due_[section] = std::move(newest->section);
    queue.erase(queue.begin(), newest.base());
  }
  std::vector<CatalogSection> sections;
  sections.reserve(due_.size());
  for (const auto& entry : due_) sections.push_back(entry.second);
  return sections;
}

}  // namespace braid::broker
