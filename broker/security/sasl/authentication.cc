#include "broker/security/sasl/authentication.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/runtime/workers.h"
#include "broker/security/kerberos/kerberos_login.h"
#include "broker/security/sasl/broker_user.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/gssapi_settings.h"
#include "broker/security/sasl/jwt_validator.h"
#include "broker/security/sasl/login_options.h"
#include "broker/security/sasl/sasl_client.h"
#include "broker/security/sasl/token_source.h"

namespace braid::broker {
namespace {

/// As in Kafka (KIP-684), a SASL_SSL listener asks for client certificates only if its own prefixed key says so.
SecurityConfig config_of_listener(Config config, const ListenerSettings& listener) {
  constexpr std::string_view kKey = "ssl.client.auth";
  SecurityConfig view = SecurityConfig::for_listener(config, listener.name);
  const ConfigEntry* const entry = view.find(kKey);
  if (!listener.security.tls || !listener.security.sasl || entry == nullptr || entry->key != kKey) return view;
  if (!equal_ignoring_case(entry->value, "none"))
    log(LogLevel::kWarning, "config",
        "ssl.client.auth does not apply to a SASL_SSL listener; set listener.name.NAME.ssl.client.auth for it",
        {{"listener", excerpt(listener.name)}});
  config.set({std::string(kKey), "none", ConfigOrigin::kDefault, ""});
  return SecurityConfig::for_listener(config, listener.name);
}

/// Whether the listener looks for `key` under the upper-case `prefix`.
bool reads_prefix(const ListenerSettings& listener, std::string_view prefix, std::string_view key) {
  const std::string own = "LISTENER.NAME." + listener.name + ".";
  if (prefix.empty() || prefix == own) return true;
  if (!prefix.starts_with(own) || key.starts_with("ssl.")) return false;
  return find_sasl_mechanism(prefix.substr(own.size(), prefix.size() - own.size() - 1)).has_value();
}

/// A misspelled listener or mechanism in a prefix would otherwise go unnoticed.
void warn_of_unused_settings(const Config& config, std::span<const ListenerSettings> listeners) {
  std::vector<std::string_view> unused;
  for (const auto& [name, entry] : config.entries()) {
    if (name.starts_with("mirror.")) continue;
    const KnownSetting setting = find_setting(name);
    if (setting.key == nullptr || setting.key->effect != Effect::kActs || !is_listener_security_key(setting.key->name))
      continue;
    const std::string prefix = upper_case(name.substr(0, name.size() - setting.key->name.size()));
    const auto uses_it = [&](const ListenerSettings& listener) {
      if (!reads_prefix(listener, prefix, setting.key->name)) return false;
      return (listener.security.tls && !setting.key->name.starts_with("sasl.")) ||
             (listener.security.sasl && !setting.key->name.starts_with("ssl."));
    };
    if (std::ranges::none_of(listeners, uses_it)) unused.push_back(name);
  }
  if (!unused.empty())
    log(LogLevel::kWarning, "config", "these security settings apply to no listener",
        {{"keys", excerpt(join_list(unused))}});
}

bool has_scram_password(const SaslListener& sasl, ScramMechanism mechanism, std::string_view user,
                        std::string_view password) {
  const ScramCredential stored = sasl.scram_lookup(user, mechanism);
  const protocol::Bytes salted = salt_password(mechanism, password, stored.salt, stored.iterations);
  const ScramCredential given = scram_credential_from_salted(mechanism, salted, stored.salt, stored.iterations);
  return equal_secrets(given.stored_key, stored.stored_key);
}

std::shared_ptr<SaslClientCredentials> generate_broker_login(const SecurityConfig& config, SaslMechanism mechanism) {
  auto credentials = std::make_shared<SaslClientCredentials>();
  credentials->mechanism = mechanism;
  credentials->user = std::string(kBrokerLoginPrefix).append(std::to_string(config.integer("node.id")));
  credentials->password = random_nonce();
  return credentials;
}

}  // namespace

Outcome<> Authentication::load(const Config& config, std::span<const ListenerSettings> listeners) {
  warn_of_unused_settings(config, listeners);
  for (const ListenerSettings& listener : listeners) {
    if (!listener.security.tls && !listener.security.sasl) continue;
    if (const auto loaded = load_listener(config, listener); loaded.has_error())
      return Failure{std::string("listener ").append(excerpt(listener.name)) + ": " + loaded.error().message};
  }
  constexpr std::string_view kUsers = "sasl.scram.bootstrap.users";
  auto users = parse_bootstrap_users(config.text(kUsers));
  if (users.has_error()) return Failure{problem_with(config, kUsers, users.error().message)};
  bootstrap_users_ = *std::move(users);
  inter_broker_listener_ = inter_broker_listener(config);
  TRY_DO(load_http(config));
  TRY_DO(load_cluster_clients(config, listeners));
  if (config.boolean(kBrokerUserKey) && !(inter_broker_.sasl && as_scram(inter_broker_.sasl->mechanism)))
    log(LogLevel::kWarning, "config", "inter.broker.user.enable applies only to a cluster whose brokers use SCRAM");
  return {};
}

Outcome<> Authentication::load_http(const Config& config) {
  if (config.text("http.listener").empty()) return {};
  constexpr std::string_view kLogin = "http.metrics.login.enable";
  const auto gssapi = std::ranges::find_if(listeners_, [](const auto& named) {
    return named.second.sasl && named.second.sasl->kerberos && !named.second.requires_certificate;
  });
  TRY(http_kerberos_,
      load_http_acceptor(config, gssapi == listeners_.end() ? nullptr : gssapi->second.sasl->kerberos.get()));
  if (config.boolean(kLogin) && !has_passwords() && !http_kerberos_)
    return Failure{problem_with(config, kLogin,
                                "needs a listener with PLAIN or SCRAM, or with GSSAPI and a key for HTTP/HOST, that "
                                "does not require a client certificate")};
  const auto is_tls_setting = [](const auto& named) {
    return named.first.starts_with("http.ssl.") && !named.second.value.empty();
  };
  if (std::ranges::none_of(config.entries(), is_tls_setting)) {
    if (config.boolean(kLogin))
      log(LogLevel::kWarning, "http", "logins for metrics are not encrypted; set http.ssl.keystore.location");
    return {};
  }
  TRY(http_tls_, TlsContext::load(SecurityConfig(config, {"http."}), TlsRole::kServer));
  refresher_.add_tls("http.listener", http_tls_);
  return {};
}

Outcome<> Authentication::load_listener(const Config& config, const ListenerSettings& settings) {
  const SecurityConfig own = config_of_listener(config, settings);
  ListenerSecurity& listener = listeners_[settings.name];
  listener.timeout = std::chrono::milliseconds(own.integer("connections.authentication.timeout.ms"));
  listener.failure_delay = std::chrono::milliseconds(own.integer("connection.failed.authentication.delay.ms"));
  if (settings.security.tls) {
    constexpr std::string_view kRules = "ssl.principal.mapping.rules";
    auto rules = PrincipalRules::parse(own.text(kRules));
    if (rules.has_error()) return own.problem(kRules, rules.error().message);
    listener.principal_rules = *std::move(rules);
    listener.asks_for_certificate = !equal_ignoring_case(own.text("ssl.client.auth"), "none");
    if (listener.asks_for_certificate && !settings.security.sasl && listener.principal_rules.empty())
      return own.problem(kRules, "has no rule, so every certificate would be rejected; DEFAULT keeps the subject");
    listener.requires_certificate = equal_ignoring_case(own.text("ssl.client.auth"), "required");
    TRY(listener.tls, TlsContext::load(own, TlsRole::kServer));
    refresher_.add_tls("listener " + settings.name, listener.tls);
  }
  if (!settings.security.sasl) return {};
  TRY(listener.sasl, load_sasl_listener(own, settings.name, clock_.now()));
  if (const auto validator = listener.sasl->jwt_validator)
    fetch_from_provider("the JWKS of listener " + settings.name,
                        [this, validator] { return validator->refresh(clock_.now()); });
  return {};
}

void Authentication::fetch_from_provider(std::string name, CredentialRefresher::Refresh refresh) {
  const Outcome<> fetched = refresher_.add_and_fetch(std::move(name), std::move(refresh));
  if (fetched.has_error() && provider_problem_.empty()) provider_problem_ = fetched.error().message;
}

Outcome<> Authentication::load_cluster_clients(const Config& config, std::span<const ListenerSettings> listeners) {
  const ConfigEntry* const etcd = config.find("cluster.etcd.endpoints");
  if (etcd == nullptr || etcd->value.empty()) return {};
  const std::string endpoints = upper_case(etcd->value);
  if (endpoints.find("HTTP://") != std::string::npos) {
    for (const auto& [key, entry] : config.entries())
      if (key.starts_with("cluster.etcd.ssl.") && !entry.value.empty())
        return Failure{problem_text(entry, "needs https:// in every item of cluster.etcd.endpoints")};
    if (required())
      log(LogLevel::kWarning, "config",
          "cluster.etcd.endpoints does not use https: anyone who can reach etcd can change users and ACLs");
  }
  if (endpoints.find("HTTPS://") != std::string::npos) {
    TRY(etcd_tls_, load_client_tls(config, "cluster.etcd."));
    refresher_.add_tls("the etcd client", etcd_tls_);
  }

  if (std::ranges::count(listeners, inter_broker_listener_, &ListenerSettings::name) == 0) {
    const bool by_name = !config.text("inter.broker.listener.name").empty();
    return Failure{problem_with(config, by_name ? "inter.broker.listener.name" : "security.inter.broker.protocol",
                                "must be the name of one of the listeners")};
  }
  const ListenerSecurity* const listener = find(inter_broker_listener_);
  if (listener == nullptr) return {};
  const SecurityConfig own = SecurityConfig::for_listener(config, inter_broker_listener_);
  if (listener->tls) {
    TRY(const auto tls, TlsContext::load(own, TlsRole::kClient));
    refresher_.add_tls("inter-broker connections", tls);
    inter_broker_.tls = tls;
  }
  return listener->sasl ? load_inter_broker_sasl(own, *listener->sasl) : Outcome<>();
}

Outcome<> Authentication::load_inter_broker_sasl(const SecurityConfig& config, const SaslListener& sasl) {
  constexpr std::string_view kKey = "sasl.mechanism.inter.broker.protocol";
  const auto mechanism = find_sasl_mechanism(config.text(kKey));
  if (!mechanism || !sasl.mechanisms.contains(*mechanism))
    return config.problem(kKey, "must be one of the inter-broker listener's sasl.enabled.mechanisms");
  const SecurityConfig own = config.for_mechanism(config.text(kKey));
  TRY(const JaasOptions options, load_login_options(own, *mechanism, inter_broker_listener_));
  if (config.boolean(kBrokerUserKey) && as_scram(*mechanism)) {
    const auto generated = generate_broker_login(config, *mechanism);
    if (options.contains("username")) {
      TRY(generated->fallback, load_sasl_credentials(own, *mechanism, options, clock_, true));
    }
    inter_broker_.sasl = generated;
    return {};
  }
  TRY(const auto credentials, load_sasl_credentials(own, *mechanism, options, clock_, true));
  inter_broker_.sasl = credentials;
  if (credentials->kerberos) {
    credentials->kerberos_worker = std::make_shared<Workers>(1);
    if (const Outcome<> login = credentials->kerberos->await_login(); login.has_error() && provider_problem_.empty())
      provider_problem_ = "cannot obtain the Kerberos ticket for inter-broker connections: " + login.error().message;
  }
  if (const auto tokens = inter_broker_.sasl->tokens)
    fetch_from_provider("the token for inter-broker connections", [this, tokens] { return tokens->refresh(clock_); });
  return {};
}

void Authentication::enable_tokens(std::shared_ptr<const DelegationTokenKey> key, const TokenLookup& token_lookup) {
  token_key_ = std::move(key);
  for (auto& [name, listener] : listeners_)
    if (listener.sasl) listener.sasl->token_lookup = token_lookup;
}

void Authentication::start(const ScramLookup& scram_lookup) {
  for (auto& [name, listener] : listeners_)
    if (listener.sasl) listener.sasl->scram_lookup = scram_lookup;
  refresher_.start();
}

const ListenerSecurity* Authentication::find(std::string_view listener) const {
  const auto found = listeners_.find(listener);
  return found == listeners_.end() ? nullptr : &found->second;
}

bool Authentication::required() const {
  return std::ranges::any_of(listeners_,
                             [](const auto& named) { return named.second.sasl || named.second.asks_for_certificate; });
}

bool Authentication::has_passwords() const {
  return std::ranges::any_of(listeners_, [](const auto& named) {
    const std::optional<SaslListener>& sasl = named.second.sasl;
    const auto has_password = [](const auto& each) {
      return each.first == SaslMechanism::kPlain || as_scram(each.first);
    };
    return sasl && !named.second.requires_certificate && std::ranges::any_of(sasl->mechanisms, has_password);
  });
}

std::optional<std::string> Authentication::check_password(std::string_view user, std::string_view password) const {
  std::set<ScramMechanism> tried;  // all listeners share the SCRAM credentials
  for (const auto& [name, listener] : listeners_) {
    if (!listener.sasl || listener.requires_certificate) continue;
    bool accepted = listener.sasl->has_plain_password(user, password);
    for (const auto& [mechanism, session_max] : listener.sasl->mechanisms)
      if (const auto scram = as_scram(mechanism); !accepted && scram && tried.insert(*scram).second)
        accepted = has_scram_password(*listener.sasl, *scram, user, password);
    if (accepted) return std::string("User:").append(user);
  }
  return std::nullopt;
}

}  // namespace braid::broker
