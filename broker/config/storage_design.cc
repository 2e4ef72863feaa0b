#include "broker/config/storage_design.h"

#include <algorithm>

#include "broker/config/value.h"

namespace braid::broker {

std::optional<StorageDesign> find_design(std::string_view name) {
  const bool is_unique_layout = std::ranges::count(kStorageDesigns, name, &StorageDesign::layout) == 1;
  for (const StorageDesign& design : kStorageDesigns)
    if (design.name == name || (is_unique_layout && design.layout == name)) return design;
  return std::nullopt;
}

std::string_view file_format_of(const Config& config) {
  const std::string_view value = trimmed(config.text("storage.layout"));
  const std::optional<StorageDesign> named = find_design(value);
  return named ? named->layout : value;
}

void apply_layout_name(LoadedConfig& loaded) {
  Config& config = loaded.config;
  const ConfigEntry* const layout = config.find("storage.layout");
  const std::optional<StorageDesign> named = layout != nullptr ? find_design(layout->value) : std::nullopt;
  if (!named || named->relocate.empty()) return;
  const ConfigEntry* const relocate = config.find("commitlog.relocate");
  if (relocate != nullptr && relocate->value == named->relocate) return;
  // A value of --default gives way to any other.
  const auto is_default = [](const ConfigEntry* entry) { return entry->where == "--default"; };
  if (relocate == nullptr || (is_default(relocate) && !is_default(layout))) {
    config.set({"commitlog.relocate", std::string(named->relocate), layout->origin, layout->where});
  } else if (is_default(layout) && !is_default(relocate)) {
    config.set({layout->key, std::string(named->layout), layout->origin, layout->where});
  } else {
    loaded.problems.add(problem_text(*layout, "it contradicts " + problem_text(*relocate, "remove one of them")));
  }
}

StorageDesign design_of(const Config& config) {
  const auto* const found = std::ranges::find_if(
      kStorageDesigns, [&](const StorageDesign& design) { return design_conflict(design, config).empty(); });
  // As for topics, any other value of commitlog.relocate than auto means the shared log.
  return found != kStorageDesigns.end() ? *found : kStorageDesigns.front();
}

std::vector<ConfigEntry> design_entries(const StorageDesign& design) {
  constexpr ConfigOrigin kOrigin = ConfigOrigin::kCommandLine;
  std::vector<ConfigEntry> entries{{"storage.layout", std::string(design.layout), kOrigin, "--layout"}};
  if (!design.relocate.empty())
    entries.push_back({"commitlog.relocate", std::string(design.relocate), kOrigin, "--layout"});
  return entries;
}

std::string design_conflict(const StorageDesign& design, const Config& config) {
  for (const ConfigEntry& needed : design_entries(design)) {
    const bool is_format = needed.key == "storage.layout";
    if ((is_format ? file_format_of(config) : trimmed(config.text(needed.key))) == needed.value) continue;
    return problem_with(config, needed.key,
                        "--layout " + std::string(design.name) + " needs " +
                            (is_format ? std::string(design.name) : needed.value) + "; remove one of them");
  }
  return {};
}

}  // namespace braid::broker
