#include "broker/coordinator/groups/group_log.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/post.hpp>
#include <memory>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/coordinator/groups/limits.h"
#include "broker/logging/log.h"
#include "protocol/base/check.h"
#include "protocol/records/record_batch_builder.h"
#include "protocol/records/record_iterator.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::ErrorCode;
using protocol::Result;
using storage::Offset;
using storage::StorageErrc;

/// Records that fit one batch together, one at least.
std::size_t batch_of(std::span<const GroupRecord> records, std::size_t bytes_max) {
  std::size_t bytes = 0;
  std::size_t count = 0;
  while (count < records.size()) {
    bytes += records[count].size_bytes();
    if (count > 0 && bytes > bytes_max) break;
    ++count;
  }
  return count;
}

std::optional<protocol::ByteView> value_of(const GroupRecord& record) {
  return record.value ? std::optional<protocol::ByteView>(*record.value) : std::nullopt;
}

/// A coroutine that waits for the log, but not for ever. The log may tell it when that is over, and has a share in it.
class ShortWait final : public AckWaiter, public Deadline {
 public:
  explicit ShortWait(asio::io_context& loop) : wake_(loop) {}

  void share_with_log(std::shared_ptr<ShortWait> self) { share_of_log_ = std::move(self); }
  void acknowledged(bool reached) override {
    reached_ = reached;
    wake_.now();
    const std::shared_ptr<ShortWait> last_use = std::move(share_of_log_);
  }
  void passed() override { wake_.now(); }
  asio::awaitable<bool> wait() {
    co_await wake_.wait();
    co_return reached_;
  }

 private:
  Wake wake_;
  bool reached_ = false;
  std::shared_ptr<ShortWait> share_of_log_;
};

}  // namespace

GroupLog::GroupLog(Shard& shard, Partition& partition, const GroupLogSettings& settings, GroupBatchTools& tools,
                   std::function<void()> room_made)
    : shard_(shard),
      partition_(partition),
      settings_(settings),
      tools_(tools),
      room_made_(std::move(room_made)),
      machine_(settings.groups) {}

// -- decisions

void GroupLog::write(GroupOutcome outcome) {
  protocol::check(!decision_waits(), "one decision of a log waits at a time");
  for (const GroupEvent& event : outcome.events) {
    log(LogLevel::kInfo, "groups", event.message,
        {{"group", excerpt(event.group_id)},
         {"generation", std::to_string(event.generation)},
         {"members", std::to_string(event.member_count)}});
  }
  if (finish(outcome)) return;
  waiting_ = std::move(outcome);
  asio::co_spawn(shard_.lane().loop(), finish_waiting(), asio::detached);
}

bool GroupLog::finish(GroupOutcome& outcome) {
  while (!outcome.records.empty()) {
    const auto appended = append_some(outcome.records, storage::Purpose::kEssential);
    if (appended.has_error()) {
      disk_full_ = appended.error() == make_error_code(StorageErrc::disk_full);
      return false;
    }
    outcome.records.erase(outcome.records.begin(), outcome.records.begin() + static_cast<std::ptrdiff_t>(*appended));
  }
  disk_full_ = false;
  release(joins_, outcome.joins);
  release(syncs_, outcome.syncs);
  keep_small();
  return true;
}

Result<std::size_t> GroupLog::append_some(std::span<const GroupRecord> records, storage::Purpose purpose) {
  const std::size_t count = batch_of(records, settings_.groups.decision_bytes_max);
  const protocol::WallTime now = shard_.clock().wall_now();
  TRY_DO(make_batch(records.first(count), now));
  const protocol::ByteView batch = tools_.batch;
  TRY(const storage::Appended appended, shard_.append_internal(partition_, batch, now, purpose));
  end_position_ = appended.end_position;
  RecordPlace place{appended.base.value, written_bytes_};
  for (const GroupRecord& record : records.first(count)) {
    const auto replayed = machine_.replay(record.key, value_of(record), place);
    protocol::check(replayed.has_value(), "a record of ours can be replayed");
    ++place.offset;
  }
  written_bytes_ += static_cast<std::int64_t>(batch.size());
  return count;
}

/// In the tools, until the next one is made.
Result<void> GroupLog::make_batch(std::span<const GroupRecord> records, protocol::WallTime now) {
  if (tools_.batch.capacity() > kGroupBatchKeptBytesMax) {
    tools_.batch = {};
    tools_.builder = {};
  }
  protocol::BatchProperties properties;
  properties.codec = settings_.codec;
  tools_.builder.start(properties);
  for (const GroupRecord& record : records)
    tools_.builder.add({.timestamp = now.milliseconds,
                        .key = protocol::ByteView(record.key),
                        .value = value_of(record),
                        .headers = {}});
  tools_.batch.clear();
  return tools_.builder.finish(tools_.compressor, tools_.batch, 2 * tools_.builder.uncompressed_bytes());
}

asio::awaitable<void> GroupLog::finish_waiting() {
  const protocol::Instant deadline = shard_.clock().now() + settings_.commit_timeout;
  while (!shard_.failed() && !finish(*waiting_)) {
    const bool in_time = co_await shard_.moved_by(deadline);
    if (in_time) continue;
    refuse(*waiting_);
    co_await shard_.moved();
  }
  refuse(*waiting_);  // there are answers left where the store failed
  waiting_.reset();
  for (AckWaiter* const waiter : std::exchange(behind_waiting_, {})) await_durable(*waiter);
  forget_removed_topics();
  room_made_();
}

/// Members need not wait for what is decided: they come again.
void GroupLog::refuse(GroupOutcome& outcome) {
  for (auto& [ticket, answer] : outcome.joins) {
    JoinAnswer refusal;
    refusal.error = ErrorCode::kCoordinatorNotAvailable;
    refusal.member_id = std::move(answer.member_id);
    answer = std::move(refusal);
  }
  for (auto& [ticket, answer] : outcome.syncs) answer = SyncAnswer{ErrorCode::kCoordinatorNotAvailable};
  release(joins_, outcome.joins);
  release(syncs_, outcome.syncs);
}

asio::awaitable<bool> GroupLog::durable() {
  while (decision_waits()) co_await shard_.moved();
  const bool reached = co_await shard_.reached(partition_.settings().durability, end_position_);
  co_return reached;
}

void GroupLog::await_durable(AckWaiter& waiter) {
  if (decision_waits()) return behind_waiting_.push_back(&waiter);
  if (shard_.failed()) return waiter.acknowledged(false);  // a decision that waited was never written
  shard_.await(partition_.settings().durability, end_position_, waiter);
}

asio::awaitable<ErrorCode> GroupLog::durable_by(protocol::Instant deadline) {
  const auto wait = std::make_shared<ShortWait>(shard_.lane().loop());
  wait->share_with_log(wait);
  shard_.deadlines().add(*wait, deadline);
  await_durable(*wait);
  const bool reached = co_await wait->wait();
  co_return reached ? ErrorCode::kNone : ErrorCode::kCoordinatorNotAvailable;
}

void GroupLog::topic_removed(std::string_view topic) {
  removed_topics_.emplace_back(topic);
  if (loaded_ && !decision_waits()) forget_removed_topics();
}

void GroupLog::forget_removed_topics() {
  while (!removed_topics_.empty() && !decision_waits()) {
    GroupOutcome outcome;
    machine_.remove_topic(removed_topics_.back(), outcome);
    removed_topics_.pop_back();
    write(std::move(outcome));
  }
}

// -- answers

template <class Answer>
void GroupLog::release(Answers<Answer>& answers, std::vector<std::pair<Ticket, Answer>>& released) {
  for (auto& [ticket, answer] : released) {
    answers.given.emplace(ticket.value, std::move(answer));
    const auto waiter = answers.awaited.find(ticket.value);
    if (waiter == answers.awaited.end()) continue;  // it has not come to wait
    waiter->second->now();
    answers.awaited.erase(waiter);
  }
  released.clear();
}

template <class Answer>
asio::awaitable<Answer> GroupLog::answer_to(Answers<Answer>& answers, Ticket ticket) {
  if (!answers.given.contains(ticket.value)) {
    Wake wake(shard_.lane().loop());
    answers.awaited.emplace(ticket.value, &wake);
    co_await wake.wait();
  }
  const auto given = answers.given.find(ticket.value);
  Answer answer = std::move(given->second);
  answers.given.erase(given);
  co_return answer;
}

asio::awaitable<JoinAnswer> GroupLog::join_answer(Ticket ticket) { return answer_to(joins_, ticket); }

asio::awaitable<SyncAnswer> GroupLog::sync_answer(Ticket ticket) { return answer_to(syncs_, ticket); }

void GroupLog::end_waiting(protocol::ErrorCode error) {
  GroupOutcome outcome;
  machine_.end_waiting(error, outcome);
  release(joins_, outcome.joins);
  release(syncs_, outcome.syncs);
}

// -- what is kept of the log
//
// Groups commit the same things again and again: what stands first in the log is mostly dead, and the start moves over
// it. What is alive there is said again at the end, and then the start moves too; that takes effect when it is synced,
// behind all that was said. An end in between leaves some things said twice.

/// Within twice of what is alive, by at most one piece a decision.
void GroupLog::keep_small() {
  const std::int64_t live = machine_.durable().live_bytes();
  if (!loaded_ || written_bytes_ - bytes_before_start_ <= 2 * live + kGroupLogSlackBytes) return;
  // Not only just within it: the start would have to move again at once. Groups that all go on committing need nothing
  // said again: a batch for each small record is just within twice of it.
  const auto first = machine_.durable().first_live();
  const bool said_again = first && written_bytes_ - first->bytes_before > 2 * live + kGroupLogSlackBytes / 2 &&
                          say_oldest_again(storage::Purpose::kProduce);
  static_cast<void>(said_again);  // without room: at another decision
  move_start();
}

bool GroupLog::say_oldest_again(storage::Purpose purpose) {
  return append_some(machine_.durable().oldest(kSaidAgainBytes), purpose).has_value();
}

/// To the first record that is alive.
void GroupLog::move_start() {
  const auto first = machine_.durable().first_live();
  const Offset start = first ? Offset{first->offset} : shard_.view(partition_).end;
  if (shard_.trim(partition_, start).has_value()) bytes_before_start_ = first ? first->bytes_before : written_bytes_;
}

asio::awaitable<void> GroupLog::renew() {
  const std::int64_t end = written_bytes_;
  while (loaded_ && !shard_.failed()) {
    const auto first = machine_.durable().first_live();
    if (!first || first->bytes_before >= end) co_return move_start();
    if (decision_waits() || !say_oldest_again(storage::Purpose::kEssential)) {
      co_await shard_.moved();
    } else {
      static_cast<void>(co_await durable());  // others have their turn
    }
  }
}

}  // namespace braid::broker
