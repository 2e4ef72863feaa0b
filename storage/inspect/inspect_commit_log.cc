#include "storage/inspect/inspect_commit_log.h"

#include <algorithm>

#include "storage/inspect/checkpoint_reading.h"
#include "storage/inspect/entry_text.h"
#include "storage/inspect/inspect_directory.h"
#include "storage/inspect/log_source.h"
#include "storage/inspect/log_walk.h"

namespace braid::storage {
namespace {

void list_log_entries(FileSystem& files, std::string_view path, const LogInspection& options, InspectOutput& out) {
  const auto place = find_place(files, path, out);
  if (!place) return;
  const auto source = open_log(files, *place, out);
  if (!source) return;

  TopicNames names;
  LogPosition proven{0};
  for (int slot = 0; slot < 2; ++slot) {
    const SlotReading reading = read_slot(files, *place, *source, slot);
    if (!reading.checkpoint) continue;
    // Also one that says more than there is left: that is what is missing.
    if (place->is_shard) proven = std::max(proven, reading.checkpoint->header.position);
    for (const auto& [id, partition] : reading.checkpoint->state.partitions())
      names.add(partition.identity->topic, partition.identity->name);
  }

  out.heading(entry_heading());
  LogWalk walk(files, *source, out);
  walk.run({.from = options.from, .to = options.to, .proven = proven}, [&](const LogScan::Found& found) {
    names.learn(found);
    if (out.summary().rows >= options.rows_max) return false;
    const LogPosition position = found.header.position;
    out.row(
        entry_row(options.format, found, source->path_of(position), source->geometry.place_in_file(position), names));
    return out.summary().rows < options.rows_max;
  });
}

}  // namespace

InspectSummary inspect_commit_log(FileSystem& files, std::string_view path, const LogInspection& options,
                                  InspectSink& sink) {
  return inspect_directory(files, path, options.format, sink,
                           [&](FileSystem& view, InspectOutput& out) { list_log_entries(view, path, options, out); });
}

}  // namespace braid::storage
