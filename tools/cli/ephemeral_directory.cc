#include "tools/cli/ephemeral_directory.h"

#include <stdlib.h>  // mkdtemp is POSIX's

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

namespace braid::broker {
namespace {

std::atomic<const EphemeralDirectory*> live_ephemeral_directory = nullptr;

void remove_ephemeral_directory() {
  const EphemeralDirectory* const directory = live_ephemeral_directory.exchange(nullptr);
  std::error_code ignored;  // what is left is in the way of nobody
  if (directory != nullptr) std::filesystem::remove_all(directory->path(), ignored);
}

}  // namespace

EphemeralDirectory::EphemeralDirectory() {
  std::error_code error;
  const std::filesystem::path among = std::filesystem::temp_directory_path(error);
  if (error) return;
  std::string path = (among / "braid-dev-XXXXXX").string();
  if (::mkdtemp(path.data()) == nullptr) return;
  path_ = std::move(path);
  live_ephemeral_directory = this;
  static_cast<void>(std::at_quick_exit(remove_ephemeral_directory));  // the first 32 registrations always succeed
}

EphemeralDirectory::~EphemeralDirectory() { remove_ephemeral_directory(); }

}  // namespace braid::broker
