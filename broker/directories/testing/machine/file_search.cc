#include "broker/directories/testing/machine/file_search.h"

#include <span>

#include "protocol/base/check.h"

namespace braid::broker {

void visit_files(storage::FileSystem& files, const std::string& path,
                 const std::function<void(const std::string& path, storage::File&)>& visit) {
  if (const auto entries = files.list(path); entries.has_value()) {
    for (const auto& each : *entries) visit_files(files, path.empty() ? each.name : path + "/" + each.name, visit);
  } else if (const auto file = files.open(path, {}); file.has_value()) {
    visit(path, **file);
  }
}

std::string whole_content(storage::File& file) {
  std::string content(*file.size(), '\0');
  protocol::check(file.read(0, std::as_writable_bytes(std::span(content))).has_value(), "a healthy disk can be read");
  return content;
}

}  // namespace braid::broker
