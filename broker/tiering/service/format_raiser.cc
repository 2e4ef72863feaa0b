#include "broker/tiering/service/format_raiser.h"

#include <utility>

#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/layout/directory_record.h"

namespace braid::broker {

// A broker registers as a writer with the first tiered topic, and that record stays.
void FormatRaiser::observe(const MetadataImage& image) {
  if (image.tiering->writers.size() == 0 && image.tiered.size() == 0) return;
  if (!std::exchange(has_begun_, true)) spawn(context_.lane.loop(), run());
}

boost::asio::awaitable<void> FormatRaiser::run() {
  const DataDirectory* const directory = context_.registry.stores().metadata_store().parts().directory;
  if (directory == nullptr) co_return;
  TaskControl control;
  bool was_raised = false;
  protocol::Result<void> raised = protocol::ok();
  const TieringContext::Work work = [&] {
    was_raised = storage::has_tiered_format(*directory->files);
    raised = storage::raise_to_tiered_format(*directory->files);
  };
  for (Backoff backoff = context_.config().backoff();;) {
    co_await context_.run(control, work);
    if (raised.has_value()) break;
    warn_once("tiering", "cannot write shard-0/identity; retrying", {{"cause", raised.error().message()}});
    co_await delay(backoff.next());
  }
  if (!was_raised)
    log(LogLevel::kInfo, "tiering", "raised the format version, so earlier releases refuse this data directory");
}

}  // namespace braid::broker
