#include "broker/mirror/records/mirror_fetcher.h"

#include <algorithm>
#include <string>

#include "broker/client/offsets.h"
#include "broker/logging/log.h"
#include "broker/mirror/records/fetch_decision.h"
#include "broker/mirror/status/causes.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "protocol/base/check.h"
#include "protocol/messages/18_api_versions.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

CopyState copy_state_of(const LedPartition& led, const Partition& partition) {
  const TopicSettings& settings = partition.settings();
  const MirroredPartition& stored = settings.mirror->partition(led.index);
  CopyState copy{.end = led.fetched_end,
                 .is_empty = led.fetched_end == stored.start,
                 .source_start = stored.source_start,
                 .skip_to = led.skip_to,
                 .stage = settings.mirror->stage(led.index),
                 .complete_at_ms = led.complete_at_ms};
  if (copy.is_skipping()) copy.open_transactions = partition.producers().transaction_counts().open;
  if (settings.cleaning.compacts) copy.delete_retention_ms = settings.cleaning.delete_retention_ms;
  return copy;
}

client::SessionFetcher::Position fetch_position_of(const LedPartition& led, const Partition& partition) {
  return {partition.settings().mirror->source_id, copy_state_of(led, partition).fetch_offset(), led.source_leader_epoch,
          led.fetched_epoch};
}

void log_skipped_offsets(const LedPartition& led, const Partition& partition) {
  const std::int64_t first = std::max(led.fetched_end, partition.settings().mirror->partition(led.index).source_start);
  log(LogLevel::kWarning, "mirror", "skipping records that the source deleted during the first copy",
      {{"topic", led.topic},
       {"partition", std::to_string(led.index)},
       {"first_offset", std::to_string(first)},
       {"last_offset", std::to_string(led.skip_to - 1)}});
}

Outcome<bool> keeps_last_batch(client::Connection& broker, const client::Deadline& deadline) {
  TRY(const auto supported, broker.call<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest{}, deadline));
  TRY_DO(client::require_no_error("list the API versions", supported.error_code));
  return std::ranges::any_of(supported.api_keys, [](const auto& api) {
    return api.api_key == static_cast<std::int16_t>(protocol::ApiKey::kFetch) &&
           api.max_version >= kFetchVersionKeepingLastBatch;
  });
}

}  // namespace

std::chrono::milliseconds FetchAllowance::pause(std::int64_t bytes_per_second, protocol::Instant now) {
  const auto rate = static_cast<double>(bytes_per_second);
  const std::chrono::duration<double> elapsed = now - std::exchange(paid_at_, now);
  debt_bytes_ = bytes_per_second == 0 ? 0 : std::max(0.0, debt_bytes_ - rate * elapsed.count());
  if (debt_bytes_ < 1) return {};
  // Short pauses notice a change of the limit.
  return std::chrono::ceil<std::chrono::milliseconds>(std::chrono::duration<double>(std::min(debt_bytes_ / rate, 1.0)));
}

MirrorFetcher::MirrorFetcher(const Shared& shared, std::int32_t broker, client::Address address)
    : shared_(shared),
      broker_(broker),
      address_(std::move(address)),
      writer_(shared.context, shared.led),
      written_(shared.context.loop()),
      link_(shared.context.loop(), shared.context.config, shared.settings) {}

void MirrorFetcher::start() { spawn(shared_.context.loop(), run(shared_from_this())); }

boost::asio::awaitable<void> MirrorFetcher::run(std::shared_ptr<MirrorFetcher> self) {
  co_await yield_to(self->shared_.context.loop());  // until all are resumed
  for (self->update_members(); !self->members_.empty(); self->update_members()) co_await self->fetch_once();
  self->ended_ = true;
}

void MirrorFetcher::update_members() {
  if (std::exchange(members_version_, shared_.led.version()) == shared_.led.version()) return;
  std::erase_if(members_, [this](const auto& entry) {
    if (!entry.second.is_current()) session_.remove(entry.first);
    return !entry.second.is_current();
  });
  for (const auto& [key, led] : shared_.led.all()) {
    if (led->source_broker != broker_ || members_.contains({led->topic, led->index})) continue;
    const Partition* const partition = shared_.led.writable(*led);
    if (partition == nullptr) {
      shared_.led.pause(*led);
      continue;
    }
    members_.emplace(Key{led->topic, led->index}, Member{led, led->run});
    session_.add({led->topic, led->index}, fetch_position_of(*led, *partition));
  }
  swept_.clear();
  for (const auto& [key, member] : members_) swept_.emplace_back(&key, member);
}

boost::asio::awaitable<void> MirrorFetcher::fetch_once() {
  const MirrorContext& context = shared_.context;
  const std::int64_t rate = context.metadata.image()->broker->integer("mirror.max.bytes.per.second");
  if (const auto pause = shared_.allowance.pause(rate, context.now()); pause.count() > 0)
    co_return co_await delay(pause);

  client::SessionFetcher::Limits limits{kMirrorFetchBytes, kMirrorPartitionFetchBytes, client::kFetchWaitMs};
  if (rate > 0)
    limits.bytes_max =
        static_cast<std::int32_t>(std::clamp<std::int64_t>(rate / kMirrorFetchesPerSecond, 1, kMirrorFetchBytes));
  auto response = std::make_unique<Response>();
  response->frame = std::move(spare_frame_);
  response->requested_at = context.now();
  response->requested_at_ms = context.wall_now().milliseconds;
  Outcome<> fetched;
  const auto job = [&, address = address_] { fetched = fetch(address, limits, *response); };
  co_await link_.run(job);
  // An error in this response would discard what the previous one has not appended yet.
  while (writing_) static_cast<void>(co_await written_.wait());
  if (fetched.has_error()) {
    link_.disconnect();
    keeps_last_batch_.reset();
    for (const auto& [key, member] : members_)
      if (member.is_current()) shared_.led.fail(*member.led, source_error(fetched.error()));
    co_return;
  }

  static_cast<void>(shared_.allowance.pause(rate, context.now()));  // a long poll earns no credit for later
  shared_.allowance.charge(response->record_bytes);
  for (const Listed& listed : response->partitions) take(listed, *response);
  // A response that a quota has emptied says nothing about the partitions.
  const bool is_withheld = response->throttle_ms > 0 && response->partitions.empty();
  if (!is_withheld && context.now() - confirmed_at_ >= kMirrorSweepInterval) confirm_all(*response);
  const auto throttle = std::min(std::chrono::milliseconds(response->throttle_ms), kMirrorThrottleMax);
  if (!response->writes.empty()) {
    writing_ = true;
    spawn(context.loop(), write(shared_from_this(), std::move(response)));
  }
  if (throttle.count() > 0) co_await delay(throttle);
}

boost::asio::awaitable<void> MirrorFetcher::write(std::shared_ptr<MirrorFetcher> self,
                                                  std::unique_ptr<Response> response) {
  co_await yield_to(self->shared_.context.loop());  // behind the next request
  co_await self->writer_.write(response->writes);
  self->spare_frame_ = std::move(response->frame);
  self->writing_ = false;
  self->written_.fire();
}

Outcome<> MirrorFetcher::fetch(const client::Address& address, const client::SessionFetcher::Limits& limits,
                               Response& response) {
  TRY(client::Connection* const leader, link_.connection_to(address));
  if (!keeps_last_batch_) {
    TRY(keeps_last_batch_, keeps_last_batch(*leader, link_.deadline()));
  }
  TRY(client::FetchResult result, session_.fetch(*leader, limits, link_.deadline()));
  leader->keep_response(response.frame);
  response.throttle_ms = result.throttle_ms;
  for (client::FetchedPartition& partition : result.partitions) {
    Listed& listed = response.partitions.emplace_back(Listed{std::move(partition)});
    const client::FetchedPartition& fetched = listed.fetched;
    response.record_bytes += fetched.records.size();
    listed.batches = validator_.validate(fetched.records);
    if (fetched.error_code != ErrorCode::kOffsetOutOfRange) continue;
    client::PartitionOffsets starts;
    if (client::list_offsets_on(*leader, std::string(fetched.topic), {&fetched.index, 1}, {client::kEarliest}, starts,
                                link_.deadline())
            .has_value())
      listed.log_start = starts[fetched.index];
  }
  return {};
}

void MirrorFetcher::take(const Listed& listed, Response& response) {
  const client::FetchedPartition& fetched = listed.fetched;
  const Key key{std::string(fetched.topic), fetched.index};
  const Member& member = members_.at(key);
  LedPartition& led = *member.led;
  const Partition* const partition = shared_.led.writable(led);
  if (!member.is_current()) return;
  if (partition == nullptr) return shared_.led.pause(led);
  FetchDecision decision = decide_fetch(copy_state_of(led, *partition), fetched, listed.batches, listed.log_start,
                                        shared_.context.wall_now().milliseconds);
  if (!decision.error.empty()) return shared_.led.fail(led, decision.error);
  if (decision.skip_to >= 0) {
    protocol::check(partition->settings().mirror->stage(led.index) == CopyStage::kFirstCopy,
                    "only the first copy skips records");
    protocol::check(decision.skip_to > led.fetched_end, "a mirror skips only forwards");
    led.skip_to = decision.skip_to;
    led.fetched_epoch = -1;
    return session_.add(key, fetch_position_of(led, *partition));
  }
  shared_.led.follow_commits(led);
  led.source_start_max = std::max(led.source_start_max, fetched.log_start);
  led.source_end = std::max<std::int64_t>(fetched.high_watermark, 0);
  led.confirmed_at = response.requested_at;
  led.confirmed_at_ms = response.requested_at_ms;
  extend(key, member, std::move(decision.extension), response);
  // A log start beyond the copy may stop the topic with the next request, and must not delete what it has.
  if (member.is_current() && fetched.log_start <= led.fetched_end) led.source_start = fetched.log_start;
}

void MirrorFetcher::extend(const Key& key, const Member& member, LogExtension extension, Response& response) {
  LedPartition& led = *member.led;
  if (!extension.error.empty()) return shared_.led.fail(led, extension.error);
  if (extension.empty() && !extension.catches_up) return;
  if (!extension.empty()) {
    protocol::check(extension.begin == led.fetched_end, "an extension begins where the previous one ended");
    protocol::check(extension.end > led.fetched_end, "the fetch position only advances");
    protocol::check(!extension.epochs.empty(), "an extension has the source's leader epochs");
    const Partition& partition = *shared_.led.writable(led);
    if (led.skip_to > led.fetched_end) log_skipped_offsets(led, partition);
    if (extension.begins_log) led.complete_at_ms = response.requested_at_ms;
    led.error = {};
    led.empty_fetches = 0;
    led.fetched_end = extension.end;
    led.fetched_epoch = extension.epochs.back().epoch;
    session_.advance(key, fetch_position_of(led, partition).offset, led.fetched_epoch);
  }
  response.writes.push_back({member.led, member.run, std::move(extension)});
}

void MirrorFetcher::confirm_all(Response& response) {
  confirmed_at_ = shared_.context.now();
  const bool suggests_gap =
      response.record_bytes == 0 && response.throttle_ms == 0 && !keeps_last_batch_.value_or(true);
  for (const auto& [key, member] : swept_) {
    LedPartition& led = *member.led;
    if (!member.is_current() || led.source_end < 0) continue;
    if (!led.error.empty()) led.error = {};
    led.confirmed_at = response.requested_at;
    led.confirmed_at_ms = response.requested_at_ms;
    shared_.led.follow_commits(led);
    // Compaction may have removed the last batches of the log.
    led.empty_fetches =
        suggests_gap && std::max(led.fetched_end, led.skip_to) < led.source_end ? led.empty_fetches + 1 : 0;
    if (led.empty_fetches < kMirrorEmptyFetches || led.source_end - led.fetched_end > kMirrorGapOffsetsMax) continue;
    if (const Partition* const partition = shared_.led.writable(led);
        partition != nullptr && partition->settings().cleaning.compacts)
      extend(
          *key, member,
          extend_to_source_end(copy_state_of(led, *partition), led.source_end, shared_.context.wall_now().milliseconds),
          response);
  }
}

}  // namespace braid::broker
