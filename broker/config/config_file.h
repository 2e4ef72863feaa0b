#pragma once

#include <cstddef>
#include <string>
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

struct TextFile {
  std::string text;
  std::string problem;  // empty when the file was read
};

/// Reads a file that the configuration names, such as a certificate, with the same restrictions.
TextFile load_text_file(const std::string& path);
TextFile load_text_file(const std::string& path, std::size_t bytes_max);

}  // namespace braid::broker
