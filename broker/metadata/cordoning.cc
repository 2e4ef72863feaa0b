#include "broker/metadata/cordoning.h"

#include <algorithm>
#include <filesystem>
#include <vector>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

constexpr std::string_view kAllDirectories = "*";

bool lists_directory(const std::vector<std::string_view>& list, std::string_view directory) {
  const auto normal = [](std::string_view text) { return (std::filesystem::path(text) / "").lexically_normal(); };
  return std::ranges::any_of(list, [&](std::string_view each) { return normal(each) == normal(directory); });
}

bool cordons_directory(const std::vector<std::string_view>& cordoned, std::string_view directory) {
  return std::ranges::count(cordoned, kAllDirectories) > 0 || lists_directory(cordoned, directory);
}

bool cordons_all_directories(const DirectorySettings& settings) {
  const std::vector<std::string_view> cordoned = split_list(settings.cordoned_log_dirs);
  const std::vector<std::string_view> directories = split_list(settings.log_dirs);
  if (directories.empty()) return std::ranges::count(cordoned, kAllDirectories) > 0;
  return std::ranges::all_of(directories, [&](std::string_view each) { return cordons_directory(cordoned, each); });
}

std::vector<std::string_view> configured_directories(const Config& config) {
  return config.list(config.list("log.dirs").empty() ? "log.dir" : "log.dirs");
}

}  // namespace

DirectorySettings directory_settings(const Config& config) {
  return {join_list(configured_directories(config)), join_list(config.list(kCordonedLogDirs))};
}

bool is_cordoned(const MetadataImage& image, std::string_view directory) {
  return cordons_directory(image.broker->list(kCordonedLogDirs), directory);
}

BrokerIds cordoned_brokers(const MetadataImage& image) {
  const bool is_self_cordoned = cordons_all_directories(directory_settings(*image.broker));
  if (!image.clustered()) return is_self_cordoned ? BrokerIds{image.node_id} : BrokerIds{};
  BrokerIds cordoned;
  for (const auto& [id, broker] : image.cluster->brokers) {
    DirectorySettings in_force = broker.directories;
    if (const OwnConfigs* const own = image.own_configs(ConfigResource::kBroker, std::to_string(id))) {
      if (const auto altered = own->find(kCordonedLogDirs); altered != own->end())
        in_force.cordoned_log_dirs = altered->second;
    }
    if (id == image.node_id ? is_self_cordoned : cordons_all_directories(in_force)) cordoned.push_back(id);
  }
  return cordoned;
}

std::optional<std::string> cordon_error(std::string_view value, const Config& config) {
  std::vector<std::string_view> entries = split_list(value);
  if (std::ranges::count(entries, kAllDirectories) > 0) {
    if (entries.size() == 1) return std::nullopt;
    return "cordoned.log.dirs cannot have other entries beside *.";
  }
  const std::vector<std::string_view> directories = configured_directories(config);
  std::erase_if(entries, [&](std::string_view entry) { return lists_directory(directories, entry); });
  if (entries.empty()) return std::nullopt;
  return "Every entry of cordoned.log.dirs must be in log.dirs or log.dir. These are not: " +
         excerpt(join_list(entries));
}

std::optional<std::string> cordoned_replica_error(const BrokerIds& replicas, const BrokerIds& cordoned) {
  const auto found = std::ranges::find_first_of(replicas, cordoned);
  if (found == replicas.end()) return std::nullopt;
  return std::string("The assignment includes broker ")
      .append(std::to_string(*found))
      .append(", but all its log directories are cordoned.");
}

}  // namespace braid::broker
