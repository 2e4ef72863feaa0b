#include "broker/transport/tls_context.h"

#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <map>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/transport/certificate_policy.h"
#include "broker/transport/distinguished_name.h"
#include "broker/transport/key_store.h"
#include "broker/transport/limits.h"
#include "broker/transport/transport_errc.h"

namespace braid::broker {
namespace {

/// In OpenSSL's notation. An empty list disables its protocol version.
struct CipherLists {
  std::string tls12 = "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20";
  std::string tls13 = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
};

Outcome<CipherLists> cipher_lists(const SecurityConfig& config) {
  const auto suites = config.list("ssl.cipher.suites");
  CipherLists lists = suites.empty() ? CipherLists{} : CipherLists{"", ""};
  for (const std::string_view suite : suites) {
    const std::string_view name = OPENSSL_cipher_name(std::string(suite).c_str());
    if (name == "(NONE)") return config.problem("ssl.cipher.suites", excerpt(suite) + " is not a known cipher suite");
    std::string& list = name.starts_with("TLS_") ? lists.tls13 : lists.tls12;
    if (!list.empty()) list += ':';
    list += name;
  }
  return lists;
}

Outcome<> set_protocols(SSL_CTX* context, const SecurityConfig& config) {
  constexpr std::string_view kKey = "ssl.enabled.protocols";
  TRY(const CipherLists ciphers, cipher_lists(config));
  auto versions = config.list(kKey);
  if (versions.empty()) versions = split_list("TLSv1.2,TLSv1.3");
  bool tls12 = false;
  bool tls13 = false;
  for (const std::string_view version : versions) {
    if (version == "TLSv1.2") {
      tls12 = !ciphers.tls12.empty();
    } else if (version == "TLSv1.3") {
      tls13 = !ciphers.tls13.empty();
    } else if (version == "TLSv1" || version == "TLSv1.1") {  // common in old files; Java disables them too
      warn_once("security", "ssl.enabled.protocols lists a version before TLSv1.2, which stays disabled");
    } else {
      return config.problem(kKey, "must list TLSv1.2, TLSv1.3 or both");
    }
  }
  if (!tls12 && !tls13) return config.problem(kKey, "must list TLSv1.2 or TLSv1.3, with a matching ssl.cipher.suites");
  SSL_CTX_set_min_proto_version(context, tls12 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(context, tls13 ? TLS1_3_VERSION : TLS1_2_VERSION);
  if ((tls12 && SSL_CTX_set_cipher_list(context, ciphers.tls12.c_str()) != 1) ||
      (tls13 && SSL_CTX_set_ciphersuites(context, ciphers.tls13.c_str()) != 1))
    return config.problem("ssl.cipher.suites", take_openssl_error().message());
  return {};
}

void free_borrowing_stack(STACK_OF(X509) * stack) { sk_X509_free(stack); }

std::tm calendar_time(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return parts;
}

std::string with_date(std::string text, const ASN1_TIME* time) {
  const std::tm parts = calendar_time(time);
  std::array<char, 32> date{};
  return text.append(date.data(), std::strftime(date.data(), date.size(), " %F %T UTC", &parts));
}

/// Returns when the certificate expires.
Outcome<protocol::WallTime> add_identity(SSL_CTX* context, const SecurityConfig& config, std::string_view key,
                                         const TlsIdentity& identity) {
  X509* const own = identity.chain.front().get();
  if (X509_cmp_current_time(X509_get0_notAfter(own)) <= 0)
    return config.problem(key, with_date("the certificate expired on", X509_get0_notAfter(own)));
  if (X509_cmp_current_time(X509_get0_notBefore(own)) >= 0)
    return config.problem(key, with_date("the certificate is not valid before", X509_get0_notBefore(own)));
  if (EVP_PKEY_is_a(identity.private_key.get(), "DSA") == 1 && config.text("ssl.cipher.suites").empty())
    return config.problem(key, "no default cipher suite works with a DSA key; use an RSA, EC or EdDSA key");
  ERR_clear_error();
  const CHandle<STACK_OF(X509), free_borrowing_stack> issuers(sk_X509_new_null());
  for (std::size_t i = 1; i < identity.chain.size(); ++i) sk_X509_push(issuers.get(), identity.chain[i].get());
  if (SSL_CTX_use_cert_and_key(context, own, identity.private_key.get(), issuers.get(), 1) != 1)
    return config.problem(key, take_openssl_error().message());
  std::tm expiry = calendar_time(X509_get0_notAfter(own));
  return protocol::WallTime{std::chrono::milliseconds(std::chrono::seconds(::timegm(&expiry))).count()};
}

/// Uses the first usable key of each type, and the handshake chooses among the types. Returns the earliest expiry.
Outcome<protocol::WallTime> set_identity(SSL_CTX* context, const SecurityConfig& config, const StoreSources& sources) {
  const std::string_view key = sources.chain.key;
  if (key.empty()) return config.problem("ssl.keystore.location", "TLS needs a certificate and its private key");
  TRY(const std::vector<TlsIdentity> identities, parse_key_store(config, sources));
  std::map<int, protocol::WallTime> expiry_by_type;
  std::vector<Failure> skipped;
  for (const TlsIdentity& identity : identities) {
    const int type = EVP_PKEY_get_base_id(identity.private_key.get());
    if (expiry_by_type.contains(type)) continue;
    const Outcome<protocol::WallTime> expiry = add_identity(context, config, key, identity);
    if (expiry.has_value()) expiry_by_type.emplace(type, *expiry);
    if (expiry.has_error()) skipped.push_back(expiry.error());
  }
  if (expiry_by_type.empty()) return skipped.front();
  for (const Failure& problem : skipped)
    log(LogLevel::kWarning, "security", "one of the private keys is not used: " + problem.message);
  const auto expiry_ms = [](const auto& entry) { return entry.second.milliseconds; };
  return std::ranges::min_element(expiry_by_type, {}, expiry_ms)->second;
}

/// The names help a client with several certificates to choose one. Without them it sends any.
bool advertise_authorities(SSL_CTX* context, const std::vector<Certificate>& authorities) {
  constexpr std::size_t kLengthBytes = 2;
  std::size_t bytes = 0;
  for (const Certificate& each : authorities)
    bytes += kLengthBytes + static_cast<std::size_t>(i2d_X509_NAME(X509_get_subject_name(each.get()), nullptr));
  const auto add = [&](const Certificate& each) { return SSL_CTX_add_client_CA(context, each.get()) == 1; };
  return bytes > kAuthorityNamesBytesMax || std::ranges::all_of(authorities, add);
}

/// Logs one line for each kind of caveat, because a store can have hundreds of entries.
void warn_of_trusted_entries(const SecurityConfig& config, std::string_view key,
                             const std::vector<Certificate>& trusted) {
  std::map<std::string_view, std::vector<const X509*>> by_caveat;
  for (const Certificate& each : trusted)
    if (const std::string_view caveat = trusted_entry_caveat(each.get()); !caveat.empty())
      by_caveat[caveat].push_back(each.get());
  for (const auto& [caveat, entries] : by_caveat)
    log(LogLevel::kWarning, "security",
        config.problem(key, std::string("a trusted certificate ").append(caveat)).message,
        {{"subject", excerpt(distinguished_name(*X509_get_subject_name(entries.front())))},
         {"certificates", std::to_string(entries.size())}});
}

Outcome<> set_trust(SSL_CTX* context, const SecurityConfig& config, const StoreSource& source, TlsRole role) {
  const bool is_server = role == TlsRole::kServer;
  const std::string client_auth = upper_case(config.text("ssl.client.auth"));
  if (is_server && client_auth == "NONE") return {};
  const bool required = is_server && client_auth == "REQUIRED";
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | (required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nullptr);
  if (source.key.empty()) {
    // With the system's authorities, anyone with a public certificate could log in.
    if (is_server) return config.problem("ssl.truststore.location", "ssl.client.auth needs a trust store");
    SSL_CTX_set_default_verify_paths(context);
    return {};
  }
  TRY(const std::vector<Certificate> trusted, parse_trust_store(config, source));
  if (is_server) warn_of_trusted_entries(config, source.key, trusted);
  ERR_clear_error();
  use_java_chain_rules(context, role);
  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  const auto add = [&](const Certificate& each) { return X509_STORE_add_cert(store, each.get()) == 1; };
  if (!std::ranges::all_of(trusted, add) || (is_server && !advertise_authorities(context, trusted)))
    return config.problem(source.key, take_openssl_error().message());
  return {};
}

Outcome<TlsContext::Loaded> build_context(const SecurityConfig& config, const StoreSources& sources, TlsRole role) {
  for (const std::string_view key : {"ssl.engine.factory.class", "ssl.provider"})
    if (const auto value = config.text(key); !value.empty() && !value.ends_with(".DefaultSslEngineFactory"))
      return config.problem(key, "is not supported: TLS is provided by OpenSSL");
  TlsContext::Loaded loaded;
  loaded.native.reset(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  loaded.verifies_host = !config.text("ssl.endpoint.identification.algorithm").empty();
  SSL_CTX* const context = loaded.native.get();
  if (context == nullptr) return Failure{take_openssl_error().message()};
  // Without session resumption, every connection's certificate is checked against the current trust store.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_dh_auto(context, 1);
  use_java_certificate_strengths(context);
  TRY_DO(set_protocols(context, config));
  if (role == TlsRole::kServer || !sources.chain.key.empty() || !sources.private_key.key.empty()) {
    TRY(loaded.expires_at, set_identity(context, config, sources));
  }
  TRY_DO(set_trust(context, config, sources.trusted, role));
  return loaded;
}

std::string digest_of(const StoreSources& sources) {
  const std::string all = sources.chain.content + sources.private_key.content + sources.trusted.content;
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  EVP_Digest(all.data(), all.size(), digest.data(), nullptr, EVP_sha256(), nullptr);
  return {digest.begin(), digest.end()};
}

}  // namespace

TlsContext::TlsContext(SecurityConfig config, TlsRole role)
    : config_(std::move(config)), role_(role), loaded_(std::make_shared<Loaded>()) {}

Outcome<std::shared_ptr<TlsContext>> TlsContext::load(SecurityConfig config, TlsRole role) {
  auto context = std::make_shared<TlsContext>(std::move(config), role);
  TRY_DO(context->reload_if_changed());
  return context;
}

Outcome<bool> TlsContext::reload_if_changed() {
  TRY(const StoreSources sources, read_stores(config_));
  std::string digest = digest_of(sources);
  if (digest == loaded_digest_) return false;
  Outcome<Loaded> built = build_context(config_, sources, role_);
  ERR_clear_error();
  if (built.has_error()) return built.error();
  loaded_.publish(std::make_shared<Loaded>(*std::move(built)));
  loaded_digest_ = std::move(digest);
  return true;
}

Outcome<std::shared_ptr<TlsContext>> load_client_tls(const Config& config, std::string_view prefix) {
  return TlsContext::load(SecurityConfig(config, {std::string(prefix)}), TlsRole::kClient);
}

}  // namespace braid::broker
