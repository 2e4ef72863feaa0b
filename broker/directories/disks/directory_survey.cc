#include "broker/directories/disks/directory_survey.h"

#include <fmt/format.h>
#include <algorithm>
#include <filesystem>
#include <future>
#include <map>
#include <thread>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/runtime/system_clock.h"
#include "storage/env/start_thread.h"
#include "storage/errors.h"
#include "storage/layout/open_store.h"

namespace braid::broker {
namespace {

using SurveyedKind = SurveyedDirectory::Kind;

std::vector<SurveyedDirectory> survey_in_parallel(const std::vector<std::string>& paths,
                                                  std::chrono::milliseconds timeout, Volumes& volumes) {
  if (paths.size() == 1) return {survey_directory(volumes, paths.front())};
  std::vector<std::future<SurveyedDirectory>> results;
  for (const std::string& path : paths) {
    std::packaged_task<SurveyedDirectory()> task([&volumes, path] { return survey_directory(volumes, path); });
    results.push_back(task.get_future());
    storage::start_thread(std::move(task)).detach();  // a hung disk may never let it end
  }
  const SystemClock clock;
  const protocol::Instant deadline = clock.now() + timeout;
  std::vector<SurveyedDirectory> found;
  for (std::size_t index = 0; index < paths.size(); ++index) {
    if (results[index].wait_for(deadline - clock.now()) == std::future_status::ready) {
      found.push_back(results[index].get());
    } else {
      found.push_back({.path = paths[index], .problem = "it did not respond within log.dir.failure.timeout.ms"});
    }
  }
  return found;
}

std::string find_duplicate(const std::vector<SurveyedDirectory>& directories) {
  std::map<storage::DirectoryId, std::string> seen;
  for (const SurveyedDirectory& each : directories) {
    if (each.kind != SurveyedKind::kMember) continue;
    if (const auto [earlier, is_new] = seen.emplace(each.record.self, each.path); !is_new)
      return fmt::format("{} and {} are the same data directory or copies of it; remove one from log.dirs",
                         earlier->second, each.path);
  }
  return {};
}

/// Where a path leads once its missing directories are created. Unlike weakly_canonical(), it follows dangling links.
std::filesystem::path resolve_links(const std::filesystem::path& path, int& links_left) {
  std::filesystem::path resolved;
  for (const std::filesystem::path& name : path) {
    if (name.empty() || name == ".") continue;
    resolved = name == ".." ? resolved.parent_path() : resolved / name;
    std::error_code is_no_link;
    const std::filesystem::path target = std::filesystem::read_symlink(resolved, is_no_link);
    if (!is_no_link && links_left-- > 0) resolved = resolve_links(resolved.parent_path() / target, links_left);
  }
  return resolved;
}

/// Compares the existing part of the paths by inode, which also detects bind mounts.
bool is_same_place(const std::string& first_path, const std::string& second_path) {
  std::error_code ignored;  // opening the directory reports what is wrong with its path
  const auto resolve = [&](const std::string& path) {
    int links_left = kSymbolicLinksMax;
    return resolve_links(std::filesystem::absolute(path, ignored), links_left);
  };
  std::filesystem::path first = resolve(first_path);
  std::filesystem::path second = resolve(second_path);
  while (first.has_filename() && first.filename() == second.filename() && !std::filesystem::exists(first, ignored)) {
    first = first.parent_path();
    second = second.parent_path();
  }
  return std::filesystem::equivalent(first, second, ignored);
}

/// Empty directories have no ids to compare yet, and each name would format the directory with its own.
std::string find_alias(const std::vector<SurveyedDirectory>& directories) {
  std::vector<std::string> seen;
  for (const SurveyedDirectory& each : directories) {
    if (each.kind != SurveyedKind::kEmpty) continue;
    for (const std::string& earlier : seen)
      if (is_same_place(earlier, each.path))
        return fmt::format("{} and {} are the same directory; remove one from log.dirs", earlier, each.path);
    seen.push_back(each.path);
  }
  return {};
}

/// A directory that has never had neighbours holds the metadata only if no other one claims to know better.
std::string choose_metadata_directory(DirectorySurvey& survey) {
  const std::vector<SurveyedDirectory>& all = survey.directories;
  const bool has_member = std::ranges::count(all, SurveyedKind::kMember, &SurveyedDirectory::kind) > 0;
  const auto holds_metadata = [&](const SurveyedDirectory& each) {
    if (!has_member) return each.kind == SurveyedKind::kStandalone;
    return each.kind == SurveyedKind::kMember && each.record.holds_metadata();
  };
  if (const auto first = std::ranges::find_if(all, holds_metadata); first != all.end()) {
    if (const auto second = std::find_if(first + 1, all.end(), holds_metadata); second != all.end())
      return fmt::format("{} and {} both hold a broker's metadata; remove one from log.dirs", first->path,
                         second->path);
    survey.metadata_index = static_cast<std::size_t>(first - all.begin());
    return {};
  }
  if (const auto unusable = std::ranges::find(all, SurveyedKind::kUnusable, &SurveyedDirectory::kind);
      unusable != all.end())
    return fmt::format("the data directory {} cannot be opened: {}", unusable->path, unusable->problem);
  if (!has_member) return {};
  const auto member = std::ranges::find(all, SurveyedKind::kMember, &SurveyedDirectory::kind);
  return fmt::format(
      "{} is one of several data directories, but the one with the broker's metadata (id {}) is not in log.dirs or is "
      "not mounted",
      member->path, protocol::to_text(member->record.metadata));
}

}  // namespace

SurveyedDirectory survey_directory(Volumes& volumes, const std::string& path) {
  const auto files = volumes.open(path + "/shard-0");
  if (files.has_error() && storage::is_missing(files.error())) return {.path = path, .kind = SurveyedKind::kEmpty};
  if (files.has_error()) return {.path = path, .problem = files.error().message()};
  auto record = storage::load_directory_record(**files);
  if (record.has_error()) {
    const bool is_corrupt = record.error() == make_error_code(storage::StorageErrc::corrupt);
    return {.path = path,
            .problem = is_corrupt ? "shard-0/directories is missing or corrupt; restore it from a backup"
                                  : record.error().message(),
            .needs_record = is_corrupt || volumes.exists(path + "/shard-0/" + storage::kDirectoryRecordPath)};
  }
  if (*record) return {.path = path, .kind = SurveyedKind::kMember, .record = **std::move(record)};
  if (const auto listed = (*files)->list(""); listed.has_error())
    return {.path = path, .problem = listed.error().message()};
  return {.path = path, .kind = storage::detect_layout(**files) ? SurveyedKind::kStandalone : SurveyedKind::kEmpty};
}

Outcome<DirectorySurvey> survey_directories(const std::vector<std::string>& paths, std::chrono::milliseconds timeout,
                                            Volumes& volumes) {
  DirectorySurvey survey{.directories = survey_in_parallel(paths, timeout, volumes)};
  const SurveyedDirectory& first = survey.directories.front();
  // Opening a lone directory explains better what is wrong with it.
  if (paths.size() == 1 && first.kind == SurveyedKind::kUnusable && !first.needs_record) return survey;
  if (std::string problem = find_duplicate(survey.directories); !problem.empty()) return Failure{problem};
  if (std::string problem = find_alias(survey.directories); !problem.empty()) return Failure{problem};
  if (std::string problem = choose_metadata_directory(survey); !problem.empty()) return Failure{problem};
  return survey;
}

std::chrono::milliseconds directory_failure_timeout(const Config& config) {
  return std::chrono::milliseconds(std::min<std::int64_t>(config.integer("log.dir.failure.timeout.ms"), INT32_MAX));
}

}  // namespace braid::broker
