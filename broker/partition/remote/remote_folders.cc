#include "broker/partition/remote/remote_folders.h"

#include <fmt/format.h>

namespace braid::broker {

std::string cluster_folder(std::string_view cluster_id) {
  std::string folder;
  for (const char each : cluster_id) {
    const bool is_plain = (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') ||
                          (each >= '0' && each <= '9') || each == '-' || each == '_';
    folder += is_plain ? std::string(1, each) : fmt::format("={:02x}", static_cast<unsigned char>(each));
  }
  return folder + '/';
}

std::string generation_folder(std::string_view cluster_id, const protocol::Uuid& topic,
                              const protocol::Uuid& generation) {
  return fmt::format("{}{}/{}/", cluster_folder(cluster_id), protocol::to_text(topic), protocol::to_text(generation));
}

std::string partition_folder(std::string_view generation_folder, std::int32_t index) {
  return fmt::format("{}{}/", generation_folder, index);
}

}  // namespace braid::broker
