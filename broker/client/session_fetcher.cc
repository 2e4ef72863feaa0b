#include "broker/client/session_fetcher.h"

#include <algorithm>
#include <climits>

namespace braid::client {

void SessionFetcher::add(const Key& key, const Position& position) {
  remove(key);
  // A broker that remembers the partition would not list it again.
  if (forgotten_.erase(key) > 0) session_epoch_ = 0;
  // Nor does a session take two ids for one name.
  const auto sibling = positions_.lower_bound({key.first, 0});
  const auto former = forgotten_.lower_bound({key.first, 0});
  if (sibling != positions_.end() && sibling->first.first == key.first && sibling->second.topic_id != position.topic_id)
    session_epoch_ = 0;
  if (former != forgotten_.end() && former->first.first == key.first && former->second != position.topic_id)
    session_epoch_ = 0;
  positions_.emplace(key, position);
  changed_.insert(key);
  if (position.topic_id.unset()) ++without_id_;
}

void SessionFetcher::remove(const Key& key) {
  const auto found = positions_.find(key);
  if (found == positions_.end()) return;
  if (found->second.topic_id.unset()) --without_id_;
  forgotten_[key] = found->second.topic_id;
  changed_.erase(key);
  positions_.erase(found);
}

void SessionFetcher::advance(const Key& key, std::int64_t offset, std::int32_t last_fetched_epoch) {
  Position& position = positions_.at(key);
  position.offset = offset;
  position.last_fetched_epoch = last_fetched_epoch;
  changed_.insert(key);
}

Outcome<FetchResult> SessionFetcher::fetch(Connection& leader, const Limits& limits, const Deadline& deadline) {
  TRY(std::int16_t version, leader.version_of(protocol::ApiKey::kFetch));
  if (leader.fetches_by_topic_id() && without_id_ == 0) version = kFetchByIdVersion;
  while (true) {
    const bool is_incremental = session_epoch_ != 0 && version == version_;
    const Outcome<ByteView> frame = leader.exchange(prepare(limits, version, leader.client_id()), deadline);
    if (frame.has_error()) {
      session_epoch_ = 0;
      return frame.error();
    }
    Outcome<FetchResult> result = accept(*frame, version);
    // A broker may evict a session at any time.
    if (result.has_value() || !is_incremental || result.error().code == protocol::ErrorCode::kNone) return result;
  }
}

PreparedRequest SessionFetcher::prepare(const Limits& limits, std::int16_t version, std::string_view client_id) {
  if (std::exchange(version_, version) != version) session_epoch_ = 0;
  std::vector<SessionPartition> changed;
  std::vector<SessionPartition> forgotten;
  const auto list = [&](const Key& key, const Position& at) {
    changed.push_back({key.first, at.topic_id, key.second, at.offset, at.leader_epoch, at.last_fetched_epoch});
    names_.try_emplace(at.topic_id, key.first);
  };
  if (session_epoch_ == 0) {
    names_.clear();
    for (const auto& [key, position] : positions_) list(key, position);
    // A response is filled in the order of the request, so without a session each topic must come first at times.
    if (!changed.empty()) {
      const std::string_view first = changed[full_requests_++ % changed.size()].topic;
      std::ranges::rotate(changed, std::ranges::find(changed, first, &SessionPartition::topic));
    }
  } else {
    for (const Key& key : changed_) list(key, positions_.at(key));
    for (const auto& [key, id] : forgotten_) forgotten.push_back({key.first, id, key.second});
  }
  PreparedRequest request = prepare_session_fetch(
      {session_id_, session_epoch_, changed, forgotten, limits.bytes_max, limits.partition_bytes_max, limits.wait_ms},
      version, client_id);
  changed_.clear();
  forgotten_.clear();
  return request;
}

Outcome<FetchResult> SessionFetcher::accept(ByteView frame, std::int16_t version) {
  const std::int32_t sent_epoch = std::exchange(session_epoch_, 0);
  TRY(FetchResult result, decode_fetch_result(frame, version, arena_));
  TRY_DO(require_no_error("fetch", result.error_code));
  TRY_DO(identify(result, version));
  session_id_ = result.session_id;
  if (session_id_ != 0) session_epoch_ = sent_epoch == INT32_MAX ? 1 : sent_epoch + 1;
  return result;
}

Outcome<> SessionFetcher::identify(FetchResult& result, std::int16_t version) const {
  std::set<const Position*> seen;
  for (FetchedPartition& partition : result.partitions) {
    if (version >= kFetchByIdVersion) {
      const auto name = names_.find(partition.topic_id);
      partition.topic = name == names_.end() ? std::string_view() : std::string_view(name->second);
    }
    const auto found = positions_.find({std::string(partition.topic), partition.index});
    if (found == positions_.end() || !seen.insert(&found->second).second)
      return Failure{"a Fetch response has a partition that was not requested, or has one twice"};
    partition.topic = found->first.first;
  }
  return {};
}

}  // namespace braid::client
