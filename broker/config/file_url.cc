#include "broker/config/file_url.h"

#include <charconv>

namespace braid::broker {

std::string path_of_location(std::string_view location) {
  if (!location.starts_with("file:")) return std::string(location);
  location.remove_prefix(std::string_view(location.starts_with("file:///") ? "file://" : "file:").size());
  std::string path;
  while (!location.empty()) {
    const std::string_view digits = location.substr(1, 2);
    unsigned char byte = 0;
    const bool is_escape = location.front() == '%' &&
                           std::from_chars(digits.begin(), digits.end(), byte, 16).ptr - digits.begin() == 2 &&
                           byte > 0;
    path += is_escape ? static_cast<char>(byte) : location.front();
    location.remove_prefix(is_escape ? 3 : 1);
  }
  return path;
}

}  // namespace braid::broker
