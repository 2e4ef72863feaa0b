#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <exception>
#include <optional>

#include "broker/broker_wiring.h"
#include "broker/logging/log.h"
#include "broker/metadata/security_image.h"
#include "broker/security/sasl/authentication.h"
#include "broker/security/sasl/crypto.h"

namespace braid::broker {
namespace {

/// Kafka's first users come from `kafka-storage.sh format`, so a configuration taken from Kafka has none.
void warn_of_missing_scram_users(const Authentication& authentication, const SecurityImage& security) {
  if (security.scram_credentials.size() > 0 || !authentication.bootstrap_users().empty()) return;
  const auto is_scram = [](const auto& enabled) { return as_scram(enabled.first).has_value(); };
  for (const auto& [name, listener] : authentication.secured_listeners())
    if (listener.sasl && std::ranges::all_of(listener.sasl->mechanisms, is_scram))
      log(LogLevel::kWarning, "security",
          "nobody can log in because no SCRAM user exists; create one with sasl.scram.bootstrap.users",
          {{"listener", name}});
}

// The secret of the SCRAM decoys is stored as a setting of a broker whose name is not a node id. No request can name
// that broker, and releases that do not know the secret keep it in their snapshots.
constexpr std::string_view kDecoyResource = "scram";
constexpr std::string_view kDecoySecretKey = "decoy.secret";

std::optional<std::string_view> stored_decoy_secret(const MetadataImage& image) {
  const OwnConfigs& configs = *image.own_configs(ConfigResource::kBroker, kDecoyResource);
  const auto found = configs.find(kDecoySecretKey);
  return found == configs.end() ? std::nullopt : std::optional<std::string_view>(found->second);
}

bool offers_scram(const Authentication& authentication) {
  return std::ranges::any_of(authentication.secured_listeners(), [](const auto& named) {
    const std::optional<SaslListener>& sasl = named.second.sasl;
    return sasl &&
           std::ranges::any_of(sasl->mechanisms, [](const auto& each) { return as_scram(each.first).has_value(); });
  });
}

/// Commits before the loop has its own thread, by running it here. Returns no error if the broker stops meanwhile.
boost::system::error_code commit_at_startup(MetadataLog& metadata, boost::asio::io_context& loop, const bool& stopping,
                                            DecideMetadata decide) {
  const auto outcome = std::make_shared<std::optional<boost::system::error_code>>();
  boost::asio::co_spawn(loop, metadata.commit(std::move(decide)),
                        [outcome](const std::exception_ptr& /*none is thrown*/, const protocol::Result<void>& result) {
                          *outcome = result.error();
                        });
  while (!*outcome && !stopping) loop.run_one();
  return outcome->value_or(boost::system::error_code());
}

/// The first broker to commit its secret decides for the cluster.
DecideMetadata decide_decoy_secret(const MetadataLog& metadata, const std::string& secret) {
  return [&metadata, secret] {
    MetadataDecision records;
    if (!stored_decoy_secret(*metadata.state().image()))
      records.push_back(record_of_config(ConfigResource::kBroker, kDecoyResource, kDecoySecretKey, secret));
    return records;
  };
}

}  // namespace

std::string Broker::Wiring::open_authentication() {
  if (std::string problem = create_bootstrap_users(); !problem.empty()) return problem;
  warn_of_missing_scram_users(authentication, *parts->metadata.image()->security);
  // OpenSSL's random generator costs 2 MiB of resident memory, which a broker without SCRAM does not need.
  const std::string secret = offers_scram(authentication) ? random_nonce() : std::string();
  if (offers_scram(authentication) && !stored_decoy_secret(*parts->metadata.image()) && !stopping) {
    if (const auto error = commit_at_startup(parts->metadata, loops.front()->context(), stopping,
                                             decide_decoy_secret(parts->metadata, secret)))
      log(LogLevel::kWarning, "security",
          "cannot store the secret for the salts of unknown SCRAM users, so they will change at the next start",
          {{"error", error.message()}});
  }
  authentication.start([&metadata = parts->metadata, secret](std::string_view user, ScramMechanism mechanism) {
    const auto image = metadata.image();
    // Computed for known users too, so that both take the same time.
    const ScramCredential decoy =
        image->security->scram_decoys.decoy(stored_decoy_secret(*image).value_or(secret), user, mechanism);
    const ScramCredential* const stored = image->security->find_scram(user, mechanism);
    return stored != nullptr ? *stored : decoy;
  });
  // Handshakes get at most half of the processors, so a storm of them leaves the rest to established connections.
  const auto has_tls = [](const ListenerSettings& each) { return each.security.tls; };
  if (authentication.http_tls() || std::ranges::any_of(settings.listeners, has_tls))
    handshake_workers = std::make_unique<Workers>((loops.size() + 1) / 2);
  return {};
}

void Broker::Wiring::apply_quotas() {
  ClientQuotas& quotas = parts->quotas;
  quotas.update(parts->metadata.image()->security->quotas);
  parts->metadata.listen([&quotas](const MetadataChange& change) { quotas.update(change.after.security->quotas); });
}

/// Acts only while no SCRAM credential exists, so that a restart does not undo a password change or a deletion.
std::string Broker::Wiring::create_bootstrap_users() {
  if (authentication.bootstrap_users().empty()) return {};
  const auto created = std::make_shared<bool>(false);
  const auto decide = [this, created] {
    MetadataDecision records;
    *created = parts->metadata.state().image()->security->scram_credentials.size() == 0;
    if (!*created) return records;
    for (const BootstrapUser& user : authentication.bootstrap_users())
      records.push_back(record_of_scram_credential(user.name, user.mechanism, &user.credential));
    return records;
  };
  const auto error = commit_at_startup(parts->metadata, loops.front()->context(), stopping, decide);
  if (stopping) return {};
  if (error) return std::string("cannot store sasl.scram.bootstrap.users: ").append(error.message());
  log(LogLevel::kInfo, "security",
      *created ? "created the users in sasl.scram.bootstrap.users; remove the key from the configuration"
               : "sasl.scram.bootstrap.users is ignored because SCRAM users exist; remove it from the configuration");
  return {};
}

}  // namespace braid::broker
