#include "broker/api/throttling.h"

#include <algorithm>
#include <chrono>
#include <ratio>

#include "broker/api/api_table.h"
#include "broker/api/node.h"
#include "broker/limits.h"
#include "broker/runtime/client_account.h"
#include "broker/security/quota/client_quotas.h"

namespace braid::broker {
namespace {

/// A count that cannot succeed is free.
double mutation_cost(std::int64_t partitions) {
  return partitions > 0 && partitions <= kPartitionsPerTopicMax ? static_cast<double>(partitions) : 0;
}

}  // namespace

QuotaMeter::QuotaMeter(const Node& node, QuotaKind kind, const ClientFacts& client, std::string_view client_id)
    : kind_(kind) {
  if (!node.quotas.any(kind)) return;
  node_ = &node;
  user_ = client.principal.substr(client.principal.find(':') + 1);
  client_id_ = client_id;
}

std::int32_t QuotaMeter::record(double amount) const {
  if (node_ == nullptr) return 0;
  return static_cast<std::int32_t>(
      node_->quotas.record(kind_, {user_, client_id_}, amount, node_->clock.now()).count());
}

std::int64_t QuotaMeter::limit_to_window(std::int64_t amount) const {
  if (node_ == nullptr) return amount;
  const auto allowance = node_->quotas.window_allowance(kind_, {user_, client_id_});
  return allowance && *allowance < static_cast<double>(amount) ? static_cast<std::int64_t>(*allowance) : amount;
}

RequestThrottle::RequestThrottle(const Node& node, ClientFacts& client, std::string_view client_id,
                                 std::int16_t api_key, std::size_t frame_bytes) {
  QuotaMeter request_time(node, QuotaKind::kRequest, client, client_id);
  delay_ms_ = request_time.delay_ms();
  if (delay_ms_ > 0) node.quotas.count_throttled_request();
  if (const SharedAccount& account = WorkScope::current_account(); account && node.quotas.any(QuotaKind::kRequest)) {
    account->set_meter([meter = std::move(request_time)](ClientAccount::Duration time) {
      meter.record(std::chrono::duration<double, std::centi>(time).count());
    });
  }
  if (api_key == static_cast<std::int16_t>(protocol::ApiKey::kProduce)) {
    const QuotaMeter produced(node, QuotaKind::kProduce, client, client_id);
    delay_ms_ = std::max(delay_ms_, produced.record(static_cast<double>(frame_bytes)));
  }
  if (delay_ms_ > 0) client.muted_until = node.clock.now() + std::chrono::milliseconds(delay_ms_);
}

RequestThrottle::~RequestThrottle() { WorkScope::flush(); }

bool RequestThrottle::applies_to(const ServedApi& served, std::int16_t version, const ClientFacts& client) {
  constexpr std::int16_t kAddPartitionsOfBrokersFrom = 4;
  if (served.access.kind == Access::Kind::kBeforeLogin) return false;
  const protocol::ApiKey key = served.api->key;
  const bool between_brokers = key == protocol::ApiKey::kWriteTxnMarkers ||
                               (key == protocol::ApiKey::kAddPartitionsToTxn && version >= kAddPartitionsOfBrokersFrom);
  return !between_brokers || !client.permissions.allows(AclOperation::kClusterAction, kClusterResource);
}

MutationThrottle::MutationThrottle(const Node& node, const ClientFacts& client, std::string_view client_id,
                                   bool rejects)
    : meter_(node, QuotaKind::kMutation, client, client_id), rejects_(rejects) {}

bool MutationThrottle::admit(std::int64_t partitions) const {
  if (rejects_ && meter_.delay_ms() > 0) return false;
  meter_.record(mutation_cost(partitions));
  return true;
}

void MutationThrottle::refund(std::int64_t partitions) const { meter_.record(-mutation_cost(partitions)); }

}  // namespace braid::broker
