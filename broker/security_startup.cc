#include "broker/security_startup.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "broker/cluster/model/cluster_image.h"
#include "broker/logging/log.h"
#include "broker/metadata/security_image.h"
#include "broker/security/delegation/token_rules.h"
#include "broker/security/sasl/broker_user.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/sasl_client.h"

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

// The secret of the SCRAM decoys and the brokers' own credentials are stored as settings of a broker whose name is not
// a node id. No request can name that broker, and releases that do not know them keep them in their snapshots.
constexpr std::string_view kScramResource = "scram";
constexpr std::string_view kDecoySecretKey = "decoy.secret";

std::optional<std::string_view> stored_scram_value(const MetadataImage& image, std::string_view key) {
  const OwnConfigs& configs = *image.own_configs(ConfigResource::kBroker, kScramResource);
  const auto found = configs.find(key);
  return found == configs.end() ? std::nullopt : std::optional<std::string_view>(found->second);
}

std::optional<std::string_view> stored_decoy_secret(const MetadataImage& image) {
  return stored_scram_value(image, kDecoySecretKey);
}

std::string broker_credential_key(std::string_view login, ScramMechanism mechanism) {
  return std::string(login).append(mechanism == ScramMechanism::kSha256 ? ".sha256" : ".sha512");
}

/// The password is random, so the login name is enough as its salt.
ScramCredential broker_credential_without_keys(std::string_view login) {
  const protocol::ByteView salt = protocol::as_bytes(login);
  return {.salt = protocol::Bytes(salt.begin(), salt.end()), .iterations = kScramIterationsMin};
}

/// Without a stored value, the credential has no keys, like that of any unknown user.
ScramCredential find_broker_credential(const MetadataImage& image, std::string_view login, ScramMechanism mechanism) {
  ScramCredential credential = broker_credential_without_keys(login);
  const auto stored = stored_scram_value(image, broker_credential_key(login, mechanism));
  if (!stored || !image.broker->boolean(kBrokerUserKey)) return credential;
  const std::size_t comma = stored->find(',');
  credential.stored_key = from_sasl_base64(stored->substr(0, comma)).value_or(protocol::Bytes());
  credential.server_key = from_sasl_base64(stored->substr(comma + 1)).value_or(protocol::Bytes());
  return credential;
}

bool offers_scram(const Authentication& authentication) {
  return std::ranges::any_of(authentication.secured_listeners(), [](const auto& named) {
    const std::optional<SaslListener>& sasl = named.second.sasl;
    return sasl &&
           std::ranges::any_of(sasl->mechanisms, [](const auto& each) { return as_scram(each.first).has_value(); });
  });
}

/// The first broker to commit its secret decides for the cluster.
DecideMetadata decide_decoy_secret(const MetadataLog& metadata, const std::string& secret) {
  return [&metadata, secret] {
    MetadataDecision records;
    if (!stored_decoy_secret(*metadata.state().image()))
      records.push_back(record_of_config(ConfigResource::kBroker, kScramResource, kDecoySecretKey, secret));
    return records;
  };
}

/// Acts only while no SCRAM credential exists, so that a restart does not undo a password change or a deletion.
boost::asio::awaitable<protocol::Result<void>> create_bootstrap_users(const Authentication& authentication,
                                                                      MetadataLog& metadata) {
  bool created = false;
  DecideMetadata decide = [&] {
    MetadataDecision records;
    created = metadata.state().image()->security->scram_credentials.size() == 0;
    if (!created) return records;
    for (const BootstrapUser& user : authentication.bootstrap_users())
      records.push_back(record_of_scram_credential(user.name, user.mechanism, &user.credential));
    return records;
  };
  const protocol::Result<void> committed = co_await metadata.commit(std::move(decide));
  if (committed.has_value())
    log(LogLevel::kInfo, "security",
        created ? "created the users in sasl.scram.bootstrap.users; remove the key from the configuration"
                : "sasl.scram.bootstrap.users is ignored because SCRAM users exist; remove it from the configuration");
  co_return committed;
}

void enable_delegation_tokens(Authentication& authentication, const MetadataLog& metadata) {
  const auto config = metadata.image()->broker;
  const std::string_view secret = config->text("delegation.token.secret.key");
  if (secret.empty()) return;
  if (!offers_scram(authentication))
    log(LogLevel::kWarning, "security",
        "nobody can log in with a delegation token because no listener has SCRAM in sasl.enabled.mechanisms");
  const auto key = std::make_shared<const DelegationTokenKey>(secret, metadata.state().cluster_id());
  authentication.enable_tokens(key,
                               [&metadata, key](std::string_view id, ScramMechanism mechanism, protocol::WallTime now) {
                                 return find_token_login(metadata.image()->security->tokens, *key, id, mechanism, now);
                               });
}

}  // namespace

boost::asio::awaitable<std::string> start_authentication(Authentication& authentication, MetadataLog& metadata) {
  if (!authentication.bootstrap_users().empty()) {
    const protocol::Result<void> created = co_await create_bootstrap_users(authentication, metadata);
    if (created.has_error())
      co_return std::string("cannot store sasl.scram.bootstrap.users: ").append(created.error().message());
  }
  warn_of_missing_scram_users(authentication, *metadata.image()->security);
  // OpenSSL's random generator costs 2 MiB of resident memory, which a broker without SCRAM does not need.
  const std::string secret = offers_scram(authentication) ? random_nonce() : std::string();
  if (offers_scram(authentication) && !stored_decoy_secret(*metadata.image())) {
    DecideMetadata decide = decide_decoy_secret(metadata, secret);
    const protocol::Result<void> stored = co_await metadata.commit(std::move(decide));
    if (stored.has_error())
      log(LogLevel::kWarning, "security",
          "cannot store the secret for the salts of unknown SCRAM users, so they will change at the next start",
          {{"error", stored.error().message()}});
  }
  enable_delegation_tokens(authentication, metadata);
  authentication.start([&metadata, secret](std::string_view user, ScramMechanism mechanism) {
    const auto image = metadata.image();
    if (is_broker_login(user)) return find_broker_credential(*image, user, mechanism);
    // Computed for known users too, so that both take the same time.
    const ScramCredential decoy =
        image->security->scram_decoys.decoy(stored_decoy_secret(*image).value_or(secret), user, mechanism);
    const ScramCredential* const stored = image->security->find_scram(user, mechanism);
    return stored != nullptr ? *stored : decoy;
  });
  co_return std::string();
}

BrokerCredential::BrokerCredential(const Authentication& authentication, MetadataLog& metadata) : metadata_(metadata) {
  const SaslClientCredentials* const own = authentication.inter_broker_security().sasl.get();
  const auto mechanism = own == nullptr ? std::nullopt : as_scram(own->mechanism);
  if (!mechanism || !is_broker_login(own->user)) return;
  const ScramCredential plain = broker_credential_without_keys(own->user);
  const protocol::Bytes salted = salt_password(*mechanism, own->password, plain.salt, plain.iterations);
  const ScramCredential keys = scram_credential_from_salted(*mechanism, salted, plain.salt, plain.iterations);
  key_ = broker_credential_key(own->user, *mechanism);
  value_ = sasl_base64(keys.stored_key).append(",").append(sasl_base64(keys.server_key));
}

// Peers without the key accept the JAAS user, so a rolling restart would notice only when no two brokers replicate.
std::string BrokerCredential::check_rights(Authorizer& authorizer) const {
  if (key_.empty() || !authorizer.enabled()) return {};
  const std::string principal = std::string("User:").append(kBrokerUser);
  Permissions permissions;
  authorizer.refresh(permissions, metadata_.image()->security->acls, principal, "", "startup");
  if (permissions.allows(AclOperation::kClusterAction, kClusterResource)) return {};
  return std::string(kBrokerUserKey).append(" needs ").append(principal).append(" in super.users");
}

bool BrokerCredential::is_due() const {
  if (key_.empty() || is_storing_) return false;
  const auto image = metadata_.image();
  return image->cluster->has_feature(FeatureLevel::kBrokerUser) && stored_scram_value(*image, key_) != value_;
}

boost::asio::awaitable<std::string> BrokerCredential::store() {
  if (!is_due()) co_return std::string();
  DecideMetadata decide = [this] {
    return MetadataDecision{record_of_config(ConfigResource::kBroker, kScramResource, key_, value_)};
  };
  is_storing_ = true;
  const protocol::Result<void> stored = co_await metadata_.commit(std::move(decide));
  is_storing_ = false;
  if (stored.has_value()) co_return std::string();
  co_return std::string("cannot store this broker's SCRAM credential: ").append(stored.error().message());
}

}  // namespace braid::broker
