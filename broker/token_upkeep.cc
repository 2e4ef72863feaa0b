#include "broker/token_upkeep.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/cluster/model/cluster_image.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/metadata/security_image.h"
#include "broker/metadata/token_records.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "broker/security/delegation/key_agreement.h"
#include "broker/security/delegation/limits.h"
#include "broker/security/delegation/token_rules.h"
#include "broker/security/sasl/authentication.h"
#include "broker/security/sasl/limits.h"

namespace braid::broker {
namespace {

/// Returns how many tokens it has removed. After a failure, the next check finds them again.
boost::asio::awaitable<std::size_t> remove_expired_tokens(Node& node) {
  std::size_t count = 0;
  DecideMetadata decide = [&] {
    MetadataDecision records;
    const auto security = node.metadata.state().image()->security;
    for (const std::string& id : find_expired_tokens(security->tokens, node.clock.wall_now()))
      records.push_back(record_of_token_removal(id));
    count = records.size();
    return records;
  };
  const protocol::Result<void> committed = co_await node.metadata.commit(std::move(decide));
  if (committed.has_error()) {
    log(LogLevel::kWarning, "security", "cannot remove expired delegation tokens",
        {{"error", committed.error().message()}});
    co_return 0;
  }
  if (count > 0)
    log(LogLevel::kInfo, "security", "removed expired delegation tokens", {{"count", std::to_string(count)}});
  co_return count;
}

bool has_tokens_to_remove(const Node& node) {
  const auto image = node.metadata.image();
  if (image->clustered() && image->cluster->controller != image->node_id) return false;
  return !find_expired_tokens(image->security->tokens, node.clock.wall_now()).empty();
}

boost::asio::awaitable<void> check_token_expiry(Node& node) {
  const std::chrono::milliseconds configured(node.config.integer("delegation.token.expiry.check.interval.ms"));
  const std::chrono::milliseconds interval = std::min(configured, kSecurityDurationMax);
  while (true) {
    co_await delay(interval);
    while (has_tokens_to_remove(node)) {
      const std::size_t removed = co_await remove_expired_tokens(node);
      if (removed < kTokenRemovalsPerCommitMax) break;
    }
  }
}

// The fingerprints are stored as the settings of a broker whose name is not a node id, so no request can name it.
constexpr std::string_view kTokenKeyResource = "delegation-token-keys";

/// Publishes the fingerprint of this broker's key, and logs when the live brokers begin or cease to disagree.
class TokenKeyWatch {
 public:
  explicit TokenKeyWatch(Node& node) : node_(node) {
    if (const DelegationTokenKey* const key = node.authentication.token_key()) own_ = key->fingerprint();
  }

  void update(const MetadataImage& image) {
    if (!all_brokers_support(image, FeatureLevel::kScheduling)) return;
    TokenKeyFingerprints published = published_in(image);
    if (must_publish_token_key(published, image.node_id, own_)) {
      if (!std::exchange(is_publishing_, true)) spawn(node_.lane.loop(), publish());
      return;
    }
    std::erase_if(published, [&](const auto& each) { return !image.cluster->status(each.first).alive; });
    const std::optional<std::string> conflict = describe_token_key_conflict(published);
    if (conflict == std::exchange(conflict_, conflict)) return;
    if (conflict) {
      log(LogLevel::kWarning, "security",
          "the brokers differ in delegation.token.secret.key, and each accepts only the tokens of its own key: " +
              *conflict);
    } else {
      log(LogLevel::kInfo, "security", "the live brokers have the same delegation.token.secret.key again");
    }
  }

 private:
  static TokenKeyFingerprints published_in(const MetadataImage& image) {
    TokenKeyFingerprints published;
    for (const auto& [id, fingerprint] : *image.own_configs(ConfigResource::kBroker, kTokenKeyResource))
      published[static_cast<std::int32_t>(parse_integer(id).value_or(kNoBroker))] = fingerprint;
    return published;
  }

  boost::asio::awaitable<void> publish() {
    co_await yield_to(node_.lane.loop());  // a listener must not commit
    DecideMetadata decide = [this] {
      const std::string id = std::to_string(node_.facts.node_id);
      return MetadataDecision{record_of_config(ConfigResource::kBroker, kTokenKeyResource, id, own_)};
    };
    const protocol::Result<void> committed = co_await node_.metadata.commit(std::move(decide));
    if (committed.has_error()) co_await delay(kTokenKeyRetryInterval);
    is_publishing_ = false;
    update(*node_.metadata.image());
  }

  Node& node_;
  std::string own_{kNoTokenKey};
  bool is_publishing_ = false;
  std::optional<std::string> conflict_;  // as last logged
};

}  // namespace

void start_token_upkeep(Node& node) {
  spawn(node.lane.loop(), check_token_expiry(node));
  if (!node.metadata.clustered()) return;
  const auto watch = std::make_shared<TokenKeyWatch>(node);
  node.metadata.listen([watch](const MetadataChange& change) { watch->update(change.after); });
  watch->update(*node.metadata.image());
}

}  // namespace braid::broker
