#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "broker/security/quota/quota_set.h"

namespace braid::broker {

/// A member of QuotaEntity and its name in the protocol.
struct QuotaEntityType {
  std::string_view name;
  std::optional<std::string_view> QuotaEntity::* member;
};

inline constexpr std::array kQuotaEntityTypes = {QuotaEntityType{"user", &QuotaEntity::user},
                                                 QuotaEntityType{"client-id", &QuotaEntity::client_id},
                                                 QuotaEntityType{"ip", &QuotaEntity::ip}};

/// Null if the type is unknown.
inline const QuotaEntityType* find_quota_entity_type(std::string_view name) {
  const auto* const found = std::ranges::find(kQuotaEntityTypes, name, &QuotaEntityType::name);
  return found == kQuotaEntityTypes.end() ? nullptr : found;
}

}  // namespace braid::broker
