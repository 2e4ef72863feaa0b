#pragma once

#include <string>
#include <string_view>

#include "storage/types.h"

namespace braid::storage {

/// For the log: the commands that move the readers of a partition to `resume`, the first offset after unreadable
/// records. A compacted topic may not allow the deletion of records.
inline std::string advise_resuming(std::string_view topic, QueueId queue, Offset resume, bool is_compacted) {
  const std::string name(topic);
  const std::string partition = std::to_string(queue.value);
  const std::string offset = std::to_string(resume.value);
  std::string advice = "the partition continues at offset " + offset +
                       ". If no replica or backup has the records, move a stopped group there with "
                       "`braid group reset-offsets GROUP --topic " +
                       name + ":" + partition + " --to-offset " + offset + " --execute`";
  if (is_compacted) return advice;
  return advice + ", or all readers with `braid topic delete-records " + name + " --partition " + partition +
         " --before-offset " + offset + " --execute`, which also deletes the intact records before it";
}

}  // namespace braid::storage
