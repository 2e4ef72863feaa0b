#include "storage/env/file_access.h"

#include <fcntl.h>
#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "storage/env/file_system.h"

namespace braid::storage {
namespace {

std::string access_problem(const std::string& path, bool is_directory) {
  const int needed = R_OK | W_OK | (is_directory ? X_OK : 0);
  if (::faccessat(AT_FDCWD, path.c_str(), needed, AT_EACCESS) == 0 || errno != EACCES) return {};
  std::string problem =
      "Permission denied: uid " + std::to_string(::geteuid()) + " needs read and write access to " + path;
  struct stat status{};
  if (::stat(path.c_str(), &status) == 0) problem += ", which belongs to uid " + std::to_string(status.st_uid);
  return problem + "; correct it with chown or chmod";
}

std::string access_problem_below(const std::string& directory, bool follows_links) {
  std::string problem = access_problem(directory, true);
  std::error_code error;  // errors other than permissions are reported by the call that needs the file
  for (std::filesystem::directory_iterator entry(directory, error), end; problem.empty() && entry != end;
       entry.increment(error)) {
    if (entry->path().filename() == "lost+found" || (!follows_links && entry->is_symlink(error))) continue;
    problem =
        entry->is_directory(error) ? access_problem_below(entry->path(), false) : access_problem(entry->path(), false);
  }
  return problem;
}

}  // namespace

std::string find_inaccessible_path(const std::string& directory) {
  return ::geteuid() == 0 ? std::string() : access_problem_below(directory, true);
}

Result<void> act_as_owner_of(const std::string& path) {
  if (::geteuid() != 0) return protocol::ok();
  struct stat status{};
  if (::stat(path.c_str(), &status) < 0) return file_error(errno);
  if (status.st_uid == 0) return protocol::ok();
  if (::setgroups(0, nullptr) < 0 || ::setgid(status.st_gid) < 0 || ::setuid(status.st_uid) < 0)
    return file_error(errno);
  return protocol::ok();
}

}  // namespace braid::storage
