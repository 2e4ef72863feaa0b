#pragma once

#include <functional>
#include <memory>
#include <string>

#include "broker/tiering/store/object_store.h"
#include "protocol/base/clock.h"
#include "storage/env/file_system.h"

namespace braid::broker {

/// Opens the root directory. It runs for each call, so that a directory that is mounted later is found.
using ObjectDirectoryOpener = std::function<protocol::Result<std::shared_ptr<storage::FileSystem>>()>;

/// A store with one file for each object, which several brokers may share. A file is written in the folder
/// `.incomplete` and then renamed. The root is never created, so that a missing mount is an error. A system call that
/// hangs cannot be cancelled. The clock must outlive the store.
std::unique_ptr<ObjectStore> make_directory_store(std::string url, ObjectDirectoryOpener open_root,
                                                  const protocol::Clock& clock);

}  // namespace braid::broker
