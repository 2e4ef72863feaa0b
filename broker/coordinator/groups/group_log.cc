#include "broker/coordinator/groups/group_log.h"

#include <algorithm>

#include "broker/config/excerpt.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"

namespace braid::broker {

void GroupLog::write(GroupOutcome outcome) {
  for (const GroupEvent& event : outcome.events) {
    log(LogLevel::kInfo, "groups", event.message,
        {{"group", excerpt(event.group_id)},
         {"generation", std::to_string(event.generation)},
         {"members", std::to_string(event.member_count)}});
  }
  for (const GroupRecord& record : outcome.records) {
    const std::optional<std::string_view> group = group_with_new_epoch(record);
    if (group && changed_groups_.emplace(*group).second) groups_changed_.fire();
  }
  append(std::move(outcome.records));
  release(joins_, outcome.joins);
  release(syncs_, outcome.syncs);
}

void GroupLog::loaded() {
  GroupOutcome outcome;
  machine_.finish_loading(time(), outcome);
  machine_.remove_unknown_topics(outcome);
  for (const auto& [id, durable] : machine_.durable().groups())
    if (durable.metadata || durable.kind() != nullptr) changed_groups_.insert(changed_groups_.end(), id);
  groups_changed_.fire();
  write(std::move(outcome));
  forget_removed_topics();
}

void GroupLog::tick() {
  GroupOutcome outcome;
  machine_.tick(time(), outcome);
  write(std::move(outcome));
}

bool GroupLog::skips_expiry_check(std::int64_t checks_max) {
  // A disk that refuses records may have refused commits since the last check, although it has space for one now.
  if (!admits_commit() || !partition().store().has_space_for(storage::Purpose::kProduce)) {
    expiry_checks_to_skip_ = std::min(expiry_checks_to_skip_ + 1, checks_max);
    return true;
  }
  if (expiry_checks_to_skip_ == 0) return false;
  --expiry_checks_to_skip_;
  return true;
}

void GroupLog::topic_removed(std::string_view name, const protocol::Uuid& id) {
  removed_topics_.emplace_back(name, id);
  forget_removed_topics();
}

void GroupLog::forget_removed_topics() {
  while (!removed_topics_.empty() && is_available()) {
    GroupOutcome outcome;
    machine_.remove_topic(removed_topics_.back().first, removed_topics_.back().second, outcome);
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
boost::asio::awaitable<Answer> GroupLog::answer_to(Answers<Answer>& answers, Ticket ticket) {
  if (!answers.given.contains(ticket.value)) {
    Wake wake(lane().loop());
    answers.awaited.emplace(ticket.value, &wake);
    co_await wake.wait();
  }
  const auto given = answers.given.find(ticket.value);
  Answer answer = std::move(given->second);
  answers.given.erase(given);
  co_return answer;
}

boost::asio::awaitable<JoinAnswer> GroupLog::join_answer(Ticket ticket) { return answer_to(joins_, ticket); }

boost::asio::awaitable<SyncAnswer> GroupLog::sync_answer(Ticket ticket) { return answer_to(syncs_, ticket); }

void GroupLog::end_waiting(protocol::ErrorCode error) {
  GroupOutcome outcome;
  machine_.end_waiting(error, outcome);
  release(joins_, outcome.joins);
  release(syncs_, outcome.syncs);
}

}  // namespace braid::broker
