#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"

namespace braid::broker {

/// One of the three layouts of docs/guides/layouts.md: a name for a file format and a value of commitlog.relocate.
struct StorageDesign {
  std::string_view name;      // the value of --layout or storage.layout
  std::string_view layout;    // its file format, which storage.layout also accepts
  std::string_view relocate;  // commitlog.relocate; empty if that key has no effect
};

inline constexpr std::array kStorageDesigns{
    StorageDesign{"shared-log", "commitlog", "space"},
    StorageDesign{"log-per-partition", "partition", ""},
    StorageDesign{"hybrid", "commitlog", "auto"},
};

/// The names in the notation from which the help and the shell completion take an option's choices.
inline constexpr const char* kStorageDesignChoices = "{shared-log,log-per-partition,hybrid}";

/// Accepts a layout's name, or a file format that only one layout has.
std::optional<StorageDesign> find_design(std::string_view name);
/// The file format that storage.layout selects: commitlog or partition.
std::string_view file_format_of(const Config& config);
/// If storage.layout names the hybrid or the shared log, sets commitlog.relocate to match or reports a contradiction.
void apply_layout_name(LoadedConfig& loaded);
/// The layout that a valid broker configuration selects. Topics may override commitlog.relocate.
StorageDesign design_of(const Config& config);
/// The settings that `--layout` stands for.
std::vector<ConfigEntry> design_entries(const StorageDesign& design);
/// A message that names the setting which contradicts the layout, or an empty string.
std::string design_conflict(const StorageDesign& design, const Config& config);

}  // namespace braid::broker
