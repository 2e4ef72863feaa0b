#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"

namespace braid::broker {

struct ConfigFile {
  std::vector<ConfigEntry> entries;
  std::string problem;  // empty when the file was read
};

/// Reads a properties file of at most kConfigFileBytesMax. Only a regular file: a pipe or a device may have no end, or
/// wait for one that never comes.
ConfigFile load_config_file(const std::string& path);

/// The same for text that was read already. `path` is for messages.
ConfigFile parse_config_file(const std::string& path, std::string_view text);

struct TextFile {
  std::string text;
  std::string problem;  // empty when the file was read
};

/// Reads a file that the configuration names, such as a certificate, with the same restrictions.
TextFile load_text_file(const std::string& path);
TextFile load_text_file(const std::string& path, std::size_t bytes_max);

/// Reads text that a command's option names. It may also be a pipe or a device, such as `<(command)` or /dev/stdin,
/// which is awaited for up to a minute. A byte order mark is removed, and UTF-16 is refused.
TextFile load_typed_file(const std::string& path);

}  // namespace braid::broker
