#include "tools/cli/directory_list.h"

#include <boost/algorithm/string/split.hpp>
#include <filesystem>

namespace braid::broker {

std::vector<std::string> split_directory_list(const std::string& argument) {
  if (std::error_code ignored; std::filesystem::exists(argument, ignored)) return {argument};
  std::vector<std::string> paths;
  boost::algorithm::split(paths, argument, [](char each) { return each == ','; });
  return paths;
}

}  // namespace braid::broker
