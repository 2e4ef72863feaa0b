#pragma once

#include <string>

#include "storage/env/file_system.h"
#include "storage/inspect/inspect.h"

namespace braid::broker {

/// `braid inspect transactions`: the state of every transactional id in a data directory, or with a topic, the open and
/// aborted transactions of its partitions. Both come from the records alone.
void inspect_transactions(storage::FileSystem& files, const std::string& path, const std::string& topic,
                          storage::InspectOutput& out);

}  // namespace braid::broker
