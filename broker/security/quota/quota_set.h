#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/runtime/shared_index.h"

namespace braid::broker {

enum class QuotaKind { kProduce, kFetch, kRequest, kMutation, kConnection };

/// Kafka's configuration keys, in the order of QuotaKind.
inline constexpr std::array<std::string_view, 5> kQuotaKeys = {"producer_byte_rate", "consumer_byte_rate",
                                                               "request_percentage", "controller_mutation_rate",
                                                               "connection_creation_rate"};
constexpr std::string_view quota_key(QuotaKind kind) { return kQuotaKeys[static_cast<std::size_t>(kind)]; }
std::optional<QuotaKind> find_quota_kind(std::string_view key);

/// Whom a quota is set for: a user, a client id, both, or an IP address. An empty name stands for the default of its
/// type. It borrows its strings.
struct QuotaEntity {
  std::optional<std::string_view> user = {};
  std::optional<std::string_view> client_id = {};
  std::optional<std::string_view> ip = {};

  auto operator<=>(const QuotaEntity&) const = default;
};

/// A member of QuotaEntity and its name in the protocol.
struct QuotaEntityType {
  std::string_view name;
  std::optional<std::string_view> QuotaEntity::* member;
};

inline constexpr std::array kQuotaEntityTypes = {QuotaEntityType{"user", &QuotaEntity::user},
                                                 QuotaEntityType{"client-id", &QuotaEntity::client_id},
                                                 QuotaEntityType{"ip", &QuotaEntity::ip}};

/// Null if the type is unknown.
const QuotaEntityType* find_quota_entity_type(std::string_view name);

/// Why the entity cannot have this quota, as the rest of a sentence that begins with the key. Empty if it can.
std::string_view quota_objection(const QuotaEntity& entity, std::string_view key, double limit);

/// The quotas of one entity.
struct EntityQuotas {
  std::optional<std::string> user;
  std::optional<std::string> client_id;
  std::optional<std::string> ip;
  std::map<QuotaKind, double> limits;  // never empty

  QuotaEntity entity() const { return {user, client_id, ip}; }
};

/// The configured quotas. Copies share their memory.
class QuotaSet {
 public:
  /// No limit removes the quota.
  void set(const QuotaEntity& entity, QuotaKind kind, std::optional<double> limit);

  /// The limit that is set for exactly this entity.
  std::optional<double> limit(const QuotaEntity& entity, QuotaKind kind) const;
  /// The most specific entity that limits `client`, in Kafka's order of precedence. Null if there is none. The client
  /// has either a user and a client id, or an IP address.
  const EntityQuotas* resolve(QuotaKind kind, const QuotaEntity& client) const;

  std::size_t size() const { return index_.size(); }
  auto begin() const { return index_.begin(); }
  auto end() const { return index_.end(); }

 private:
  struct EntityOrder {
    using Key = QuotaEntity;
    static Key key(const EntityQuotas& quotas) { return quotas.entity(); }
    static bool less(const Key& a, const Key& b) { return a < b; }
  };

  const EntityQuotas* find(QuotaKind kind, const QuotaEntity& entity) const;

  SharedIndex<EntityQuotas, EntityOrder> index_;
};

}  // namespace braid::broker
