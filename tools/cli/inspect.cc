#include "tools/cli/inspect.h"

#include <algorithm>
#include <chrono>
#include <exception>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "broker/runtime/system_clock.h"
#include "protocol/base/printable.h"
#include "storage/env/file_access.h"
#include "storage/env/posix_file_system.h"
#include "storage/inspect/directory_view.h"
#include "storage/inspect/inspect_checkpoint.h"
#include "storage/inspect/inspect_commit_log.h"
#include "storage/inspect/inspect_consume_queue.h"
#include "storage/inspect/inspect_directory.h"
#include "storage/inspect/inspect_index.h"
#include "storage/inspect/inspect_partitions.h"
#include "storage/inspect/inspect_relocated.h"
#include "storage/inspect/inspect_space.h"
#include "storage/inspect/inspect_where.h"
#include "storage/inspect/log_source.h"
#include "storage/inspect/rebuild_catalog.h"
#include "storage/inspect/rebuild_shard.h"
#include "storage/inspect/stored_topic.h"
#include "storage/inspect/verify_shard.h"
#include "storage/layout/directory_record.h"
#include "tools/cli/directory_list.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/inspect_groups.h"
#include "tools/cli/inspect_set_aside.h"
#include "tools/cli/inspect_transactions.h"
#include "tools/cli/output.h"

namespace braid::broker {
namespace {

using Subject = InspectOptions::Subject;
namespace fs = std::filesystem;

constexpr std::size_t kBufferedBytesMax = 64 * 1024;
constexpr std::chrono::seconds kProgressPeriod{2};

void complain(std::string_view line) { std::cerr << "braid inspect: " << line << "\n" << std::flush; }

/// Rows leave in large writes, findings at once.
class StandardOutput final : public storage::InspectSink {
 public:
  explicit StandardOutput(storage::InspectFormat format) : format_(format), told_at_(clock_.now()) {}

  bool row(std::string_view line) override {
    buffer_ += line;
    buffer_ += '\n';
    return buffer_.size() < kBufferedBytesMax || flush();
  }
  bool finding(const storage::InspectFinding& finding) override {
    row(storage::finding_line(format_, finding));
    return flush();
  }
  void note(std::string_view line) override {
    static_cast<void>(flush());  // so that on a terminal it stands where it belongs
    complain(protocol::printable(line));
  }
  void progress(std::string_view line) override {
    const protocol::Instant now = clock_.now();
    if (now - told_at_ < kProgressPeriod) return;
    told_at_ = now;
    complain("… " + protocol::printable(line));
  }

  /// False when standard output took not all, now or before.
  bool flush() {
    if (!failed_ && !buffer_.empty()) failed_ = print(buffer_) != kExitOk;
    buffer_.clear();
    return !failed_;
  }

 private:
  const storage::InspectFormat format_;
  const SystemClock clock_;
  protocol::Instant told_at_;
  std::string buffer_;
  bool failed_ = false;
};

/// Where a path is looked at from, so that what lies beside it is within reach: the directory itself if it is a data
/// directory or a shard's, else one above, and for a file two.
struct Reach {
  fs::path root;
  std::string path;  // from there
};

bool holds_store(const fs::path& directory) {
  std::error_code ignored;
  for (const char* const name : {"shard-0", "identity", "commitlog"})
    if (fs::exists(directory / name, ignored)) return true;
  return false;
}

Reach reach_of(const fs::path& path) {
  std::error_code ignored;
  fs::path root = path;
  if (!fs::is_directory(path, ignored)) {
    root = path.parent_path().parent_path();
  } else if (!holds_store(path)) {
    root = path.parent_path();
  }
  const std::string relative = path.lexically_relative(root).string();
  return {.root = root, .path = relative == "." ? std::string() : relative};
}

storage::InspectSummary look(const InspectOptions& options, storage::FileSystem& files, const std::string& path,
                             storage::InspectFormat format, storage::InspectSink& sink) {
  const bool needs_commit_log = options.subject == Subject::kCommitLog || options.subject == Subject::kConsumeQueue ||
                                options.subject == Subject::kCheckpoint;
  if (const auto shard = needs_commit_log ? find_partition_shard(files, path) : std::nullopt) {
    storage::InspectOutput out(format, sink);
    out.finding({.what = "this command needs a CommitLog, but the directory has a log per partition", .path = *shard});
    return out.summary();
  }
  switch (options.subject) {
    case Subject::kCommitLog:
      return inspect_commit_log(files, path,
                                {.format = format,
                                 .from = storage::LogPosition{options.from},
                                 .to = storage::LogPosition{options.to},
                                 .rows_max = static_cast<std::uint64_t>(options.limit)},
                                sink);
    case Subject::kConsumeQueue:
      if (!options.topic.empty())
        return inspect_partition_queue(files, path, options.topic, storage::QueueId{options.partition},
                                       {.format = format, .first_index = options.from, .rows_max = options.limit},
                                       sink);
      return inspect_consume_queue(files, path,
                                   {.format = format, .first_index = options.from, .rows_max = options.limit}, sink);
    case Subject::kFind:
      return inspect_find(files, path, options.find, sink);
    case Subject::kIndex:
      return inspect_index(files, path, format, static_cast<std::uint64_t>(options.limit), sink);
    case Subject::kCheckpoint:
      return inspect_checkpoint(files, path, format, sink);
    case Subject::kWhere:
      return inspect_where(files, path,
                           {.format = format,
                            .topic = options.topic,
                            .partition = storage::QueueId{options.partition},
                            .offset = storage::Offset{options.offset}},
                           sink);
    case Subject::kSpace:
      return inspect_space(files, path, format, SystemClock().wall_now(), sink);
    case Subject::kGroups:
      return inspect_directory(files, path, format, sink, [&](storage::FileSystem& view, storage::InspectOutput& out) {
        inspect_groups(view, path, out);
      });
    case Subject::kTransactions:
      return inspect_directory(files, path, format, sink, [&](storage::FileSystem& view, storage::InspectOutput& out) {
        inspect_transactions(view, path, options.topic, out);
      });
    case Subject::kSetAside:
    case Subject::kVerify:
    case Subject::kRebuild:
      break;
  }
  return verify_shard(files, path, format, sink);
}

/// In the shard's own directory, which is opened for writing here and nowhere else.
storage::InspectSummary rebuild(storage::FileSystem& files, const Reach& reach, storage::InspectFormat format,
                                storage::InspectSink& sink) {
  storage::InspectOutput out(format, sink);
  const auto place = find_place(files, reach.path, out);
  if (place && !place->is_shard)
    out.finding({.what = "rebuild needs a data directory or a shard directory", .path = reach.path});
  if (!place || !place->is_shard) return out.summary();
  const auto shard = storage::open_posix_file_system((reach.root / place->shard).string());
  if (shard.has_error()) {
    out.finding({.what = shard.error().message(), .path = place->shard});
    return out.summary();
  }
  const auto switched = storage::act_as_owner_of((reach.root / place->shard / "identity").string());
  if (switched.has_error() && !storage::is_missing(switched.error())) {
    out.finding(
        {.what = "cannot switch to the owner of the directory: " + switched.error().message(), .path = place->shard});
    return out.summary();
  }
  const SystemClock clock;
  if (rebuild_catalogs(**shard, {.now = clock.wall_now()}, clock, out)) return out.summary();
  if (find_partition_shard(**shard, "")) {
    rebuild_partitions(**shard, out);
  } else if (const auto rebuilt = rebuild_shard(**shard, {}, format, clock.wall_now(), sink); rebuilt.findings > 0) {
    return rebuilt;
  }
  if (out.summary().findings == 0) reindex_relocated(**shard, out);
  return out.summary();
}

int run(const InspectOptions& options) {
  if (options.find.since > options.find.until) {
    complain("--since is later than --until");
    return kExitUsage;
  }
  std::error_code missing;
  const fs::path path = fs::canonical(options.path, missing);
  if (missing) {
    complain(protocol::printable(options.path) + ": " + missing.message());
    if (options.subject == Subject::kConsumeQueue && options.topic.empty())
      complain("a short queue may have no files; use `braid inspect consumequeue DIR TOPIC PARTITION`");
    return kExitFailure;
  }
  const Reach reach = reach_of(path);
  const auto files = storage::open_posix_file_system(reach.root.string());
  if (files.has_error()) {
    complain(protocol::printable(reach.root.string()) + ": " + files.error().message());
    return kExitFailure;
  }
  const auto format = options.json ? storage::InspectFormat::kJson : storage::InspectFormat::kText;
  StandardOutput output(format);
  const storage::InspectSummary summary = options.subject == Subject::kRebuild
                                              ? rebuild(**files, reach, format, output)
                                              : look(options, **files, reach.path, format, output);
  if (options.from > 0 && options.limit > 0 && summary.rows == 0 && summary.findings == 0)
    output.note("no entry was found from " + std::to_string(options.from) + " on");
  if (!output.flush()) return kExitFailure;
  return summary.findings == 0 ? kExitOk : kExitFailure;
}

/// Whether the directory may have something to say. One that cannot be read does: the command reports why.
bool concerns(const InspectOptions& options, const std::string& directory) {
  const std::string& topic = options.subject == Subject::kFind ? options.find.topic : options.topic;
  const auto files = storage::open_posix_file_system(directory + "/shard-0");
  if (topic.empty() || files.has_error()) return true;
  storage::DirectoryView view(**files, "");
  const auto partitions = storage::open_stored_topic(view, topic);
  if (partitions.has_error()) return true;
  const bool names_partition = options.subject == Subject::kWhere || options.subject == Subject::kConsumeQueue;
  return std::ranges::any_of(*partitions, [&](const storage::ReadablePartition& each) {
    return !names_partition || each.queue.value == options.partition;
  });
}

int run_set_aside(const InspectOptions& options) {
  const auto format = options.json ? storage::InspectFormat::kJson : storage::InspectFormat::kText;
  StandardOutput output(format);
  storage::InspectOutput out(format, output);
  inspect_set_aside(options, out);
  return output.flush() && out.summary().findings == 0 ? kExitOk : kExitFailure;
}

bool has_tiered_topics(const std::string& directory) {
  const auto files = storage::open_posix_file_system(directory + "/shard-0");
  return files.has_value() && storage::has_tiered_format(**files);
}

int run_on_each(InspectOptions options) {
  if (options.subject == Subject::kSetAside) return run_set_aside(options);
  std::vector<std::string> paths = split_directory_list(options.path);
  const bool seeks_records = options.subject == Subject::kFind || options.subject == Subject::kWhere;
  if (seeks_records && std::ranges::any_of(paths, has_tiered_topics))
    complain("only local records are searched; a tiered topic has its older ones in the object store");
  if (paths.size() == 1) return run(options);
  std::erase_if(paths, [&](const std::string& path) { return !concerns(options, path); });
  if (paths.empty()) {
    complain("none of these directories holds that topic or partition");
    return kExitFailure;
  }
  int exit_code = kExitOk;
  for (const std::string& path : paths) {
    complain("directory " + protocol::printable(path));
    options.path = path;
    exit_code = std::max(exit_code, run(options));
  }
  return exit_code;
}

}  // namespace

int inspect(const InspectOptions& options) {
  try {  // the machine may have no memory left, and paths throw
    return run_on_each(options);
  } catch (const std::exception& failure) {
    complain(failure.what());
  }
  return kExitFailure;
}

}  // namespace braid::broker
