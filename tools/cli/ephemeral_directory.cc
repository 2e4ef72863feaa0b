#include "tools/cli/ephemeral_directory.h"

#include <stdlib.h>  // mkdtemp is POSIX's

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <utility>

namespace braid::broker {
namespace {

constexpr int kRemovalAttemptsMax = 100;

std::atomic<const EphemeralDirectory*> live_ephemeral_directory = nullptr;

/// At std::quick_exit the other threads still create and rename files, which makes an attempt fail.
void remove_ephemeral_directory() {
  static std::mutex mutex;  // the process must not end while another thread removes the directory
  const std::scoped_lock lock(mutex);
  const EphemeralDirectory* const directory = live_ephemeral_directory.exchange(nullptr);
  for (int attempt = 0; directory != nullptr && attempt < kRemovalAttemptsMax; ++attempt) {
    std::error_code error;
    std::filesystem::remove_all(directory->path(), error);
    if (!error) return;
  }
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
