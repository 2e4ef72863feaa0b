#include "broker/partition/read/fetch_session.h"

#include <algorithm>
#include <chrono>
#include <limits>

namespace braid::broker {

void FetchedPartition::attach(Partition& partition) {
  partition_ = &partition;
  partition.follow(*this);
}

void FetchedPartition::detach() {
  partition_ = nullptr;
  view_settings = nullptr;
  Follower::unlink();
}

void FetchedPartition::partition_changed(std::size_t bytes) { session_.got_news(*this, bytes); }

void FetchedPartition::partition_removed() {
  partition_ = nullptr;
  session_.got_news(*this, 0);
}

void FetchSession::count_epoch() {
  next_epoch_ = next_epoch_ == std::numeric_limits<std::int32_t>::max() ? 1 : next_epoch_ + 1;
}

FetchedPartition& FetchSession::ask(const FetchKey& key, const FetchPosition& position) {
  auto found = partitions_.find(key);
  if (found == partitions_.end())
    found = partitions_.emplace(std::piecewise_construct, std::forward_as_tuple(key), std::forward_as_tuple(*this, key))
                .first;
  found->second.position = position;
  add_news(found->second);
  return found->second;
}

void FetchSession::forget(const FetchKey& key) { partitions_.erase(key); }

void FetchSession::add_news(FetchedPartition& partition) {
  partition.leave_backlog();
  if (!partition.has_news()) news_.push_back(partition);
}

void FetchSession::to_the_end(FetchedPartition& partition) {
  no_news(partition);
  news_.push_back(partition);
}

void FetchSession::no_news(FetchedPartition& partition) {
  partition.leave_backlog();
  if (partition.has_news()) news_.erase(News::s_iterator_to(partition));
}

void FetchSession::defer(FetchedPartition& partition, const storage::Placement& placement) {
  no_news(partition);
  backlog_.add(partition, &partition.partition()->store(), placement);
}

void FetchSession::got_news(FetchedPartition& partition, std::size_t bytes) {
  if (bytes == 0 || !partition.is_in_backlog()) add_news(partition);
  if (on_news) on_news(bytes);
}

std::shared_ptr<FetchSession> FetchSessions::create(const std::string& principal, bool by_id, protocol::Instant now) {
  if (!make_place(principal, now)) return nullptr;
  do {
    last_id_ = last_id_ == std::numeric_limits<std::int32_t>::max() ? 1 : last_id_ + 1;
  } while (sessions_.contains(last_id_));
  auto session = std::make_shared<FetchSession>(last_id_, by_id);
  session->used_at = now;
  session->principal = principal;
  shares_.add(principal, 1);
  sessions_.emplace(last_id_, session);
  return session;
}

bool FetchSessions::make_place(const std::string& principal, protocol::Instant now) {
  if (sessions_.size() < limits_.slots) return true;
  if (sessions_.empty()) return false;
  auto oldest = std::ranges::min_element(sessions_, {}, [](const auto& each) { return each.second->used_at; });
  if (now - oldest->second->used_at < std::chrono::milliseconds(limits_.evictable_after_ms)) {
    if (!shares_.may_displace(principal)) return false;
    oldest = std::ranges::min_element(sessions_, {}, [largest = shares_.largest()](const auto& each) {
      return std::pair(each.second->principal != largest, each.second->used_at);
    });
  }
  remove(oldest->first);
  return true;
}

std::shared_ptr<FetchSession> FetchSessions::find(std::int32_t id) const {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : found->second;
}

void FetchSessions::end_waiting() {
  may_wait_ = false;
  while (!waiting_.empty()) {
    WaitingFetch& fetch = waiting_.front();
    waiting_.pop_front();
    fetch.end_waiting();
  }
}

void FetchSessions::remove(std::int32_t id) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  shares_.remove(found->second->principal, 1);
  sessions_.erase(found);
}

}  // namespace braid::broker
