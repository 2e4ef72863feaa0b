#include "broker/api/fault_set.h"

#include <algorithm>
#include <utility>

#include "broker/logging/log.h"

namespace braid::broker {

std::shared_ptr<FaultSet::Entry> FaultSet::find_armed(const Filter& filter) const {
  for (const std::shared_ptr<Entry>& entry : entries_)
    if (entry->fault.count != entry->hits.load() && filter(entry->fault)) return entry;
  return nullptr;
}

void FaultSet::update_armed() {
  is_armed_.store(find_armed([](const Fault& /*fault*/) { return true; }) != nullptr, std::memory_order_release);
}

bool FaultSet::has(const Filter& filter) const {
  const std::lock_guard lock(mutex_);
  return find_armed(filter) != nullptr;
}

std::shared_ptr<const FaultSet::Entry> FaultSet::strike(const Filter& filter) {
  const std::lock_guard lock(mutex_);
  std::shared_ptr<Entry> entry = find_armed(filter);
  if (entry != nullptr && ++entry->hits == entry->fault.count) update_armed();
  return entry;
}

void FaultSet::set(std::string_view name, std::string_view definition, Fault fault) {
  clear(name);
  auto entry = std::make_shared<Entry>();
  entry->name = name;
  entry->definition = definition;
  entry->fault = std::move(fault);
  log(LogLevel::kWarning, "fault", "fault set", {{"name", entry->name}, {"definition", entry->definition}});
  const std::lock_guard lock(mutex_);
  entries_.push_back(std::move(entry));
  update_armed();
}

void FaultSet::clear(std::string_view name) {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find_if(entries_, [name](const auto& entry) { return entry->name == name; });
  if (found == entries_.end()) return;
  Entry& entry = **found;
  entry.is_cleared = true;
  log(LogLevel::kInfo, "fault", "fault cleared", {{"name", entry.name}, {"hits", std::to_string(entry.hits.load())}});
  entries_.erase(found);
  update_armed();
}

void FaultSet::clear_all() {
  for (const auto& entry : entries()) clear(entry->name);
}

std::vector<std::shared_ptr<const FaultSet::Entry>> FaultSet::entries() const {
  const std::lock_guard lock(mutex_);
  return {entries_.begin(), entries_.end()};
}

void FaultSet::hold(std::shared_ptr<ReplySink> sink) {
  const std::lock_guard lock(mutex_);
  sinks_.insert(std::move(sink));
}

void FaultSet::release(const std::shared_ptr<ReplySink>& sink) {
  const std::lock_guard lock(mutex_);
  sinks_.erase(sink);
}

}  // namespace braid::broker
