#pragma once

#include <chrono>
#include <memory>

#include "broker/tiering/store/object_store.h"

namespace braid::broker {

/// Bounds the calls of a store that can hang in a system call, as a directory does while its file server is down. Each
/// call of `inner` runs on a thread of its own. A call that makes no progress for `timeout`, or outlasts cancel(),
/// fails, and its thread is left behind, so it may still take effect later.
std::unique_ptr<ObjectStore> make_detaching_store(std::shared_ptr<ObjectStore> inner,
                                                  std::chrono::milliseconds timeout);

}  // namespace braid::broker
