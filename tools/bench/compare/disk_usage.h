#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "tools/bench/compare/trial.h"

namespace braid::bench {

// What a broker's data directory holds.

std::uint64_t sum_over_files(const Trial& trial, const std::function<std::uint64_t(const FileUsage&)>& bytes_of);
/// The size of all ConsumeQueues by their entries; 0 for the other layout. Their files would understate the lasting
/// cost, because the newest entries stay in the checkpoint, in a compact form, even after a clean shutdown.
Outcome<std::uint64_t> queue_bytes(const Trial& trial);
/// Whether the measured topics have consumequeue.format=auto.
bool has_automatic_queues(const Trial& trial);
/// The segment indexes of the topics whose names contain `name`. They are complete and trimmed only after a clean
/// shutdown.
std::uint64_t segment_index_bytes(const Trial& trial, const std::string& name);
std::uint64_t bytes_outside_segments(const Trial& trial);

/// Lets all records of the topics expire, and waits until they have.
Outcome<> expire_records(Trial& trial, std::span<const Topic> topics);
/// Waits until the disk usage has stopped changing, and returns it.
Outcome<std::uint64_t> stable_disk_usage(Trial& trial);
/// The disk usage without the blocks that the shared log preallocates, whose number depends on the recent write rate
/// and not on the data. A clean shutdown releases them, so that broker is restarted.
Outcome<std::uint64_t> disk_usage_at_rest(Trial& trial);

}  // namespace braid::bench
