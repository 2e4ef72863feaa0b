#pragma once

#include <map>
#include <string_view>
#include <utility>

#include "protocol/base/result.h"
#include "storage/env/file_system.h"
#include "storage/types.h"

namespace braid::storage {

inline constexpr std::string_view kFileDropsPath = "commitlog.drops";

/// The CommitLog files in which a removal, reset or truncation has dropped records of a topic, each with the end of the
/// latest entry that did so. The format of the file is in docs/internals/formats/deadlines.md.
using FileDrops = std::map<std::pair<LogPosition, TopicId>, LogPosition>;
/// Stands for the topics whose second copies a placeholder has replaced. Its partial blocks still hold some of their
/// bytes, and a replay cannot tell whose they are. Such a drop lasts as long as its file.
inline constexpr TopicId kUnknownTopics = {};

/// Empty if there is no such file. Fails with corrupt or an I/O error.
Result<FileDrops> load_file_drops(FileSystem& files);
Result<void> store_file_drops(FileSystem& files, const FileDrops& drops);

}  // namespace braid::storage
