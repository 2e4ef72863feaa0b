#include "broker/directories/expiry_approvals.h"

namespace braid::broker {

bool ExpiryApprovals::admit(const Key& key, storage::Offset end, protocol::Instant now,
                            std::chrono::milliseconds interval) {
  const auto approval = approvals_.find(key);
  if (approval != approvals_.end() && end <= approval->second.end && approval->second.age(now) < kLifetime) {
    approvals_.erase(approval);
    return true;
  }
  // Approvals cause extra rounds of retention, which must not cause further requests.
  const auto request = requests_.find(key);
  if (request == requests_.end() || request->second.age(now) >= interval / 2) requests_[key] = {end, now};
  return false;
}

void ExpiryApprovals::approve(const Key& key, storage::Offset end, protocol::Instant now) {
  approvals_[key] = {end, now};
  const auto request = requests_.find(key);
  if (request != requests_.end() && request->second.end <= end) request->second.end = storage::Offset{0};
}

void ExpiryApprovals::expire(protocol::Instant now, std::chrono::milliseconds interval) {
  std::erase_if(approvals_, [&](const auto& each) { return each.second.age(now) >= kLifetime; });
  std::erase_if(requests_, [&](const auto& each) { return each.second.age(now) - kLifetime >= interval; });
}

storage::Offset ExpiryApprovals::requested_end(const Key& key) const {
  const auto found = requests_.find(key);
  return found == requests_.end() ? storage::Offset{0} : found->second.end;
}

std::optional<storage::Offset> ExpiryApprovals::approved_end(const Key& key) const {
  const auto found = approvals_.find(key);
  return found == approvals_.end() ? std::nullopt : std::optional(found->second.end);
}

}  // namespace braid::broker
