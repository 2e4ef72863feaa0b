#include "broker/security/quota/quota_set.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <utility>

namespace braid::broker {

std::optional<QuotaKind> find_quota_kind(std::string_view key) {
  const auto* const found = std::ranges::find(kQuotaKeys, key);
  if (found == kQuotaKeys.end()) return std::nullopt;
  return static_cast<QuotaKind>(found - kQuotaKeys.begin());
}

const QuotaEntityType* find_quota_entity_type(std::string_view name) {
  const auto* const found = std::ranges::find(kQuotaEntityTypes, name, &QuotaEntityType::name);
  return found == kQuotaEntityTypes.end() ? nullptr : found;
}

std::string_view quota_objection(const QuotaEntity& entity, std::string_view key, double limit) {
  const auto kind = find_quota_kind(key);
  if (!kind || (kind == QuotaKind::kConnection) != entity.ip.has_value()) return " is not a quota of this entity type.";
  if (!std::isfinite(limit) || limit <= 0) return " must be a positive number.";
  const bool may_be_fractional = kind == QuotaKind::kRequest || kind == QuotaKind::kMutation;
  if (!may_be_fractional && limit != std::floor(limit)) return " must be a whole number.";
  return {};
}

std::optional<double> QuotaSet::limit(const QuotaEntity& entity, QuotaKind kind) const {
  const EntityQuotas* const found = find(kind, entity);
  return found == nullptr ? std::nullopt : std::optional(found->limits.at(kind));
}

void QuotaSet::set(const QuotaEntity& entity, QuotaKind kind, std::optional<double> limit) {
  auto quotas = std::make_shared<EntityQuotas>();
  quotas->user = entity.user;
  quotas->client_id = entity.client_id;
  quotas->ip = entity.ip;
  if (const auto& before = index_.find(entity)) quotas->limits = before->limits;
  quotas->limits.erase(kind);
  if (limit) quotas->limits.emplace(kind, *limit);
  if (quotas->limits.empty()) {
    index_.erase(entity);
  } else {
    index_.put(std::move(quotas));
  }
}

const EntityQuotas* QuotaSet::find(QuotaKind kind, const QuotaEntity& entity) const {
  const EntityQuotas* const found = index_.find(entity).get();
  return found != nullptr && found->limits.contains(kind) ? found : nullptr;
}

const EntityQuotas* QuotaSet::resolve(QuotaKind kind, const QuotaEntity& client) const {
  using Name = std::optional<std::string_view>;
  constexpr Name kDefault = "";
  if (client.ip) {
    const EntityQuotas* const exact = find(kind, client);
    return exact != nullptr ? exact : find(kind, {.ip = kDefault});
  }
  for (const Name& user : {client.user, kDefault, Name()})
    for (const Name& client_id : {client.client_id, kDefault, Name()})
      if (const EntityQuotas* const found = find(kind, {user, client_id})) return found;
  return nullptr;
}

}  // namespace braid::broker
