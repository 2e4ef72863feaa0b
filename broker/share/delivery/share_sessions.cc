#include "broker/share/delivery/share_sessions.h"

#include <algorithm>
#include <limits>
#include "broker/runtime/spawn.h"
#include "broker/share/delivery/limits.h"

namespace braid::broker {

bool ShareSession::accept_epoch(std::int32_t epoch) {
  if (epoch != next_epoch) return false;
  next_epoch = epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
  return true;
}

void ShareSession::recheck_next_partitions() {
  auto next = partitions.upper_bound(last_rechecked);
  for (std::size_t left = std::min(partitions.size(), kIdleSharePartitionsRecheckedMax); left > 0; --left, ++next) {
    if (next == partitions.end()) next = partitions.begin();
    last_rechecked = next->first;
    active.insert(last_rechecked);
  }
}

void ShareSession::cancel_fetch() {
  if (fetch_cancelled) *fetch_cancelled = true;
  signal.wake();
}

ShareSessions::ShareSessions(DeliveryContext context, std::size_t size_max)
    : context_(std::move(context)), size_max_(size_max), self_(std::make_shared<ShareSessions*>(this)) {}

std::shared_ptr<void> ShareSessions::new_connection_token() const {
  boost::asio::io_context& loop = context_.registry.lane().loop();
  return {nullptr, [&loop, weak = std::weak_ptr(self_)](void* /*nothing*/) {
            if (weak.expired()) return;
            post_to(loop, [weak] {
              if (const auto sessions = weak.lock()) (*sessions)->close_disconnected();
            });
          }};
}

void ShareSessions::close_disconnected() {
  std::vector<SessionKey> keys;
  for (const auto& [key, session] : sessions_)
    if (session->connection.expired()) keys.push_back(key);
  for (const auto& [group_id, member_id] : keys) close(group_id, member_id);
}

ShareSessions::Session ShareSessions::find(std::string_view group_id, std::string_view member_id) const {
  const auto found = sessions_.find(SessionKey(group_id, member_id));
  return found == sessions_.end() ? nullptr : found->second;
}

bool ShareSessions::make_room(const std::string& principal) {
  if (sessions_.size() < size_max_) return true;
  if (!shares_.may_displace(principal)) return false;
  const auto newest = std::ranges::max_element(sessions_, {}, [largest = shares_.largest()](const auto& each) {
    return std::pair(each.second->principal == largest, each.second->holder);
  });
  const SessionKey key = newest->first;
  close(key.first, key.second);
  return true;
}

ShareSessions::Session ShareSessions::open(std::string_view group_id, std::string_view member_id,
                                           const std::string& principal, std::weak_ptr<void> connection) {
  Session session = find(group_id, member_id);
  if (session == nullptr) {
    if (!make_room(principal)) return nullptr;
    session =
        std::make_shared<ShareSession>(context_.registry.lane().loop(), context_.environment, group_id, ++last_holder_);
    session->principal = principal;
    shares_.add(principal, 1);
    sessions_.emplace(SessionKey(group_id, member_id), session);
  }
  session->connection = std::move(connection);
  session->next_epoch = 1;
  for (auto& [id, entry] : session->partitions) {
    entry.is_fetched = false;
    session->active.insert(id);
  }
  return session;
}

std::vector<std::shared_ptr<SharePartition>> ShareSessions::close(std::string_view group_id,
                                                                  std::string_view member_id) {
  std::vector<std::shared_ptr<SharePartition>> released;
  const auto removed = sessions_.extract(SessionKey(group_id, member_id));
  if (!removed) return released;
  ShareSession& session = *removed.mapped();
  shares_.remove(session.principal, 1);
  session.cancel_fetch();
  for (auto& [id, entry] : session.partitions) {
    if (entry.partition == nullptr || !entry.partition->is_ready()) continue;
    entry.partition->offer();  // in case this session was woken for it
    if (entry.partition->holds_any(session.holder)) released.push_back(entry.partition);
  }
  session.partitions.clear();
  session.active.clear();
  for (const auto& partition : released) partition->release_all(session.holder);
  context_.dead_letters.access().forget(session.holder);
  return released;
}

std::shared_ptr<SharePartition> ShareSessions::find_partition(const ShareKey& key) {
  const auto found = partitions_.find(key);
  return found == partitions_.end() ? nullptr : found->shared_from_this();
}

void ShareSessions::attach(ShareSession& session, const ConsumedPartition& id, ShareSession::Entry& entry,
                           Partition& source) {
  ShareKey key{session.group_id, id.topic, id.index};
  entry.watcher.unlink();
  entry.partition = find_partition(key);
  if (entry.partition != nullptr) {
    entry.partition->revalidate();
  } else {
    entry.partition = std::make_shared<SharePartition>(context_, std::move(key), source);
    partitions_.insert(*entry.partition);
    entry.partition->start();
  }
  entry.watcher.signal = &session.signal;
  entry.watcher.active = &session.active;
  entry.watcher.id = id;
  entry.partition->watch(entry.watcher);
}

void ShareSessions::settings_changed() {
  for (SharePartition& partition : partitions_) partition.settings_changed();
}

std::int64_t ShareSessions::waiting_count() const {
  std::int64_t count = 0;
  for (const SharePartition& partition : partitions_) count += partition.waiting_count();
  return count;
}

void ShareSessions::end_waiting() {
  may_wait_ = false;
  for (const auto& [key, session] : sessions_) session->signal.wake();
}

}  // namespace braid::broker
