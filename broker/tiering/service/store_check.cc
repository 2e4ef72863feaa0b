#include "broker/tiering/service/store_check.h"

#include <fmt/format.h>
#include <algorithm>
#include <string>

#include "broker/logging/log.h"
#include "broker/runtime/spawn.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/service/rollback_detection.h"

namespace braid::broker {
namespace {

bool needs_object_store(const MetadataImage& image) {
  return image.tiered.size() > 0 ||
         std::ranges::any_of(image.tiering->ended, [](const auto& ended) { return !ended->topic.unset(); });
}

void log_foreign_writers(const TieringImage& tiering) {
  for (const auto& writer : tiering.writers) {
    if (writer->trust != RemoteWriter::Trust::kForeign) continue;
    return log(LogLevel::kError, "tiering",
               "another cluster writes under this cluster's keys, or this broker runs on a backup; uploads and "
               "deletions have stopped. Stop any copy of the cluster, then run `braid remote adopt`",
               {{"writer", fmt::format("{:016x}", writer->id)}});
  }
}

}  // namespace

void StoreCheck::start() {
  at_start_ = context_.metadata.image();
  log_foreign_writers(*at_start_->tiering);
  spawn(context_.lane.loop(), probe());
  spawn(context_.lane.loop(), run());
}

void StoreCheck::metadata_changed(const MetadataChange& change) {
  if (change.before.tiering->foreign_writers == 0) log_foreign_writers(*change.after.tiering);
  if (change.before.tiering != change.after.tiering || change.before.tiered.size() != change.after.tiered.size())
    work_.fire();
}

bool StoreCheck::is_established(const MetadataImage& image) const {
  const TieringImage& tiering = *image.tiering;
  return verified_.marked_by != 0 && verified_ == tiering.store && tiering.writers.find(context_.writer) != nullptr;
}

bool StoreCheck::allows_changes(const MetadataImage& image) const {
  // The image may be from before the comparison with the bucket.
  return image.tiering->foreign_writers == 0 && context_.metadata.image()->tiering->foreign_writers == 0 &&
         is_established(image);
}

boost::asio::awaitable<void> StoreCheck::probe() {
  const std::string folder = fmt::format("{}{}/probe-{}/", cluster_folder(context_.cluster_id()),
                                         protocol::to_text(protocol::Uuid{}), context_.metadata.image()->node_id);
  TaskControl control;
  ObjectResult<> result;
  const TieringContext::Work work = [&] { result = probe_object_store(*context_.store, folder); };
  for (Backoff backoff = context_.config().backoff();;) {
    co_await context_.run(control, work);
    if (result.has_value()) break;
    context_.health.failed(StoreActivity::kProbe, result.error());
    co_await delay(backoff.next());
  }
  context_.health.forget(StoreActivity::kProbe);
  log(LogLevel::kInfo, "tiering", "the access test of the object store has passed", {{"url", context_.store->url()}});
}

boost::asio::awaitable<void> StoreCheck::run() {
  for (Backoff backoff = context_.config().backoff();;) {
    const bool is_needed = needs_object_store(*context_.metadata.image());
    if (!is_needed || is_established(*context_.metadata.image())) {
      if (!is_needed) context_.health.forget(StoreActivity::kIdentity);
      backoff.reset();
      static_cast<void>(co_await work_.wait());
      continue;
    }
    const bool has_progressed = co_await take_next_step();
    if (!has_progressed) static_cast<void>(co_await work_.wait(backoff.next()));
  }
}

boost::asio::awaitable<bool> StoreCheck::take_next_step() {
  const auto image = co_await context_.durable_image();
  if (image == nullptr) co_return false;
  const StoreIdentity identity = image->tiering->store;
  const bool is_registered = !identity.id.unset() && image->tiering->writers.find(context_.writer) != nullptr;
  if (is_registered) {
    const bool has_marker = co_await use_marker(identity);
    if (!has_marker) co_return false;
    if (at_start_ != nullptr) {
      const bool has_compared = co_await compare_with_bucket();
      if (!has_compared) co_return false;
      at_start_ = nullptr;
    }
    context_.health.succeeded(StoreActivity::kIdentity);
    if (identity.marked_by != 0) {
      verified_ = identity;
      co_return true;
    }
  }
  const std::function<void(TieringDecision&)> decide = [&](TieringDecision& decision) {
    if (is_registered) return decision.mark_store(identity.id, context_.writer);
    decision.register_writer(context_.writer);
  };
  const protocol::Result<void> committed = co_await context_.commit(decide);
  co_return committed.has_value();
}

/// Stores this writer's marker if the store has none yet, and otherwise looks for the committed one.
boost::asio::awaitable<bool> StoreCheck::use_marker(StoreIdentity identity) {
  constexpr std::uint64_t kMarkerBytesMax = 4096;
  const bool is_marked = identity.marked_by != 0;
  const std::string key =
      store_marker_key(context_.cluster_id(), identity.id, is_marked ? identity.marked_by : context_.writer);
  TaskControl control;
  ObjectResult<> result;
  const TieringContext::Work work = [&] {
    if (!is_marked) {
      result = put_object(*context_.store, key, std::as_bytes(std::span(identity.id.bytes)));
    } else if (const auto found = get_object(*context_.store, key, kMarkerBytesMax); found.has_error()) {
      result = found.error();
    }
  };
  co_await context_.run(control, work);
  if (result.has_value()) co_return true;
  ObjectError error = result.error();
  if (error.not_found())
    error.message = fmt::format(
        "{} is not the store that this cluster uses, because it lacks '{}'. All brokers need the same store in "
        "remote.storage.url. If the cluster was moved to this one on purpose, or it was emptied, run `braid remote "
        "adopt`",
        context_.store->url(), key);
  context_.health.failed(StoreActivity::kIdentity, error);
  co_return false;
}

boost::asio::awaitable<bool> StoreCheck::compare_with_bucket() {
  const ObjectResult<std::vector<UploadId>> suspects = co_await detect_rollback(context_, *at_start_);
  if (suspects.has_error()) context_.health.failed(StoreActivity::kIdentity, suspects.error());
  if (suspects.has_error() || suspects->empty()) co_return suspects.has_value();
  const std::function<void(TieringDecision&)> decide = [&](TieringDecision& decision) {
    decision.confirm_suspects(*suspects);
  };
  const protocol::Result<void> committed = co_await context_.commit(decide);
  co_return committed.has_value();
}

}  // namespace braid::broker
